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

/**
 * A `tf.LayersModel`, or a list or an object of models, built layers, their weights, `tf.Variable`s of float32 and typed
 * arrays. It is changed in place.
 *
 * Tensors are named by keys and positions, because automatic layer names can differ between sites: `2.kernel` is the
 * kernel of `model.layers[2]`. A branching model inside `timeDistributed` has names such as `0.layer.kernel_1`, in the
 * order of its layers.
 *
 * Moving statistics are exchanged as buffers, also in a frozen layer, because TensorFlow.js updates them there too.
 * Other tensors that are not trainable at `join` count as frozen. `model.trainableWeights` omits both kinds. A layer's
 * integer weights are ignored.
 */
export type Model = TfLayersModel | readonly ModelPart[] | { readonly [name: string]: ModelPart }

/** A `Model`, or a `Given` type with the same kinds of fields, such as an interface. */
export type ModelInput<Given> = Model | (Given & FieldsOf<Given, ModelPart>)
