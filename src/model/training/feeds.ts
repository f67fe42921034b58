/** Turns a batch of samples into the inputs of a compiled graph. */
import { castTensor, type BatchTensor as DataTensor, type Samples } from '../../data/samples.ts'
import type { NamedTensors } from '../engines/engine.ts'
import { graphError } from '../graph/errors.ts'
import { type Graph, type Signature, sizeOf, type Tensor } from '../graph/graph.ts'
import type { Loss } from '../graph/losses.ts'

/** A large negative logit. Adding it to the output of a class makes the probability of this class 0. */
export const excludedLogit = -10_000

export type Signatures = Pick<Graph, 'inputs' | 'outputs'>

/** The samples of one run, with further inputs of that run. */
export interface Batch {
  readonly samples: Samples
  /** See `GraphNetwork.gradient`. */
  readonly offsets?: Float32Array | undefined
  readonly numbers?: NamedTensors
}

/**
 * Returns the samples' tensors, keyed by the model's input names. If the model and the samples each have a single
 * input, the two are paired even if their names differ.
 */
export function inputsOf(model: Graph, { inputs, target }: Samples): ReadonlyMap<string, DataTensor> {
  const data = new Map([...inputs, ...(target ? [target] : [])].map((tensor) => [tensor.name, tensor]))
  const [own, ...others] = model.inputs
  const [only, ...rest] = inputs
  if (own && only && others.length === 0 && rest.length === 0) data.set(own.name, only)
  return data
}

interface FedBatch extends Batch {
  /** The result of `inputsOf`. */
  readonly data: ReadonlyMap<string, DataTensor>
  readonly loss: Loss
}

/**
 * Returns a tensor for each input of a graph that is not in `shared`.
 *
 * @throws MODEL_INPUT_MISSING, MODEL_LOSS_MISMATCH, MODEL_ONNX_UNSUPPORTED
 */
export function batchFeeds(signatures: Signatures, shared: NamedTensors, batch: FedBatch): NamedTensors {
  const { inputs } = signatures
  const { data, offsets, numbers } = batch
  const feeds = new Map(numbers)
  const offsetsInput = inputs.find(({ name }) => name === 'offsets')
  if (offsets && offsetsInput) feeds.set('offsets', offsetsFor(offsets, Number(offsetsInput.shape?.[0])))
  for (const input of inputs.filter(({ name }) => !feeds.has(name) && !shared.has(name))) {
    const name = input.name.slice('input/'.length)
    const own = input.name === 'target' ? targetOf(batch, input, signatures) : data.get(name)
    if (own === undefined)
      throw graphError({ code: 'MODEL_INPUT_MISSING', input: name, known: [...data.keys()].join(', ') })
    feeds.set(input.name, fit(own, input))
  }
  return feeds
}

/** Returns the targets of the samples, if there are as many as the loss needs. */
function targetOf(
  { samples: { target }, loss }: FedBatch,
  { shape = [] }: Signature,
  graph: Signatures,
): DataTensor {
  if (target?.data.length === sizeOf(shape.map(Number))) return target
  throw graphError({
    code: 'MODEL_LOSS_MISMATCH',
    loss: loss.kind,
    shape: outputShapeOf(graph),
    remedy: target
      ? `The loss needs targets of the shape [${shape}], and the data have [${target.shape}]. Choose a loss or a model that fits them`
      : 'The data have no targets. Add them, or choose the loss output',
  })
}

export function outputShapeOf({ outputs }: Signatures): number[] {
  return outputs.find(({ name }) => name === 'output')?.shape?.map(Number) ?? []
}

/** Converts one tensor of a batch to the type and shape that the compiled graph expects. */
function fit(tensor: DataTensor, { type, shape = [] }: Signature): Tensor {
  if (type !== 'float32' && type !== 'int32' && type !== 'int64')
    throw graphError({ code: 'MODEL_ONNX_UNSUPPORTED', reason: `an input of the type ${type}` })
  return { ...castTensor(tensor, type), shape: shape.map(Number) }
}

/**
 * Pads `offsets`, which are added to the logits, to the length `outputs`. If the model has more outputs than there are
 * classes, the padding gives the extra outputs the probability 0.
 */
function offsetsFor(offsets: Float32Array, outputs: number): Tensor {
  if (offsets.length > outputs)
    throw graphError({
      code: 'MODEL_LOSS_MISMATCH',
      loss: 'cross-entropy',
      shape: [outputs],
      remedy: `The data have ${offsets.length} classes. Give the model one output for each class`,
    })
  const data = new Float32Array(outputs).fill(excludedLogit)
  data.set(offsets)
  return { type: 'float32', shape: [outputs], data }
}

export function requireFloat32(tensor: Tensor | undefined, what: string): Float32Array {
  if (tensor?.type === 'float32') return tensor.data
  throw graphError({ code: 'MODEL_ONNX_UNSUPPORTED', reason: `${what} of the type ${tensor?.type}` })
}
