/** What a script may train. The types are structural, so they need no installation of TensorFlow.js. */
import type { FieldsOf } from './plain-object.ts'

/** A `tf.Variable`. */
export interface TfVariable {
  readonly name: string
  readonly shape: readonly number[]
  readonly dtype: string
  readonly trainable: boolean
  /** Changes with each assignment. */
  readonly dataId: object
  dataSync(): ArrayLike<number>
  assign(value: unknown): void
}

/** A `tf.LayerVariable`. */
export interface TfWeight {
  /** Grows with each weight that a program creates. */
  readonly id: number
  readonly originalName: string
  read(): unknown
}

/** A layer of TensorFlow.js. */
export interface TfLayer {
  readonly name: string
  readonly weights: readonly TfWeight[]
}

/** A `tf.LayersModel`, such as a `tf.Sequential`. */
export interface TfLayersModel extends TfLayer {
  readonly layers: readonly TfLayer[]
  readonly trainableWeights: readonly TfWeight[]
}

/** A typed array with a shape, in row-major order. */
export interface ShapedArray {
  readonly data: Float32Array | Float64Array
  readonly shape: readonly number[]
}

type ModelPart = Model | TfLayer | TfWeight | TfVariable | Float32Array | Float64Array | ShapedArray

/** A `tf.LayersModel`, or a list or an object of models, layers, their weights, `tf.Variable`s and typed arrays. It is changed in place. */
export type Model = TfLayersModel | readonly ModelPart[] | { readonly [name: string]: ModelPart }

/** A `Model`, or a `Given` type with the same kinds of fields, such as an interface. */
export type ModelInput<Given> = Model | (Given & FieldsOf<Given, ModelPart>)
