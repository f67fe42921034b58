/** Shared types for translating the operations of an ONNX file into medoid's own computation graph. */
import type { Builder } from '../builder.ts'
import { graphError } from '../errors.ts'
import type { Call, Value } from '../shapes.ts'

/** Everything needed to add one ONNX operation to medoid's graph: the operation, settings, and the builder `b`. */
export interface Layer extends Call {
  readonly b: Builder
  /** The ONNX opset of the model file. */
  readonly opset: number
  /** Whether Dropout is active. */
  readonly training: boolean
  /**
   * Whether batch normalisation uses the statistics of the batch instead of stored statistics. If undefined, the ONNX
   * attribute `training_mode` decides.
   */
  readonly batchStatistics: boolean | undefined
  /** The seed of Dropout's random numbers. */
  readonly seed: number
  /**
   * Batch normalisation calls this with its updated running statistics. `input` says which of the operation's inputs is
   * updated: 3 for the mean, 4 for the variance.
   */
  readonly keepStatistics: (input: number, after: Value) => void
}

/**
 * Adds an operation to the graph, and returns its outputs. The arguments after `layer` are the operation's required
 * inputs. Optional inputs are only in `layer.inputs`.
 */
export type Translation = (layer: Layer, ...inputs: Value[]) => Value | readonly Value[]

/** Throws MODEL_ONNX_UNSUPPORTED for a variant of an operation that is not supported. */
export function refuse({ operation, layer }: Call, form: string): never {
  throw graphError({ code: 'MODEL_ONNX_UNSUPPORTED', reason: `${operation} in layer ${layer} with ${form}` })
}
