/** One pass over a script's model, a block at a time, so that a large one is not copied. */
import { blockMemory } from '../../gar/kernels/block-memory.ts'
import type { Slot } from '../flatten.ts'
import { untrainedLength } from '../learner.ts'
import type { ConstraintWatch } from './constraint-watch.ts'
import { watchedLength } from './discard-watch.ts'
import type { ScriptTensors } from './script-tensors.ts'

const blockLength = 2 ** 18

/** The names of a running variance in PyTorch, in Keras and TensorFlow.js, and in Flax. */
const variancePattern = /\b(?:running_var|moving_variance|var)$/

export interface ModelScan {
  /** The name of the first tensor with a value that is not finite. The pass ends there. */
  notFinite?: string
  /** Whether a parameter differs from the model `before`. */
  hasMoved: boolean
  /** Whether a running variance does. */
  hasMovedStatistics: boolean
  /** A sample of the parameters of `before`, and the same of the script's model. */
  start: number[]
  result: number[]
}

export function modelScanner(read: (from: number, into: Float32Array) => Promise<Float32Array>) {
  let memory: Float32Array | undefined
  return async (
    { dimension, layout, script }: ScriptTensors,
    before?: Float32Array,
    constraints?: ConstraintWatch,
  ): Promise<ModelScan> => {
    const parameters = dimension - untrainedLength(script) || dimension
    const found: ModelScan = { hasMoved: false, hasMovedStatistics: false, start: [], result: [] }
    const variances = layout.filter(({ name, start }) => start >= parameters && variancePattern.test(name))
    // An even stride would stay in a few columns of most matrices.
    const stride = Math.ceil(parameters / watchedLength) | 1
    memory ??= new Float32Array(Math.min(dimension, blockLength))
    for (let from = 0; from < dimension; from += blockLength) {
      const block = await read(from, memory.subarray(0, dimension - from))
      if (!blockMemory().allFinite(block)) {
        const at = from + block.findIndex((x) => !Number.isFinite(x))
        return { ...found, notFinite: layout.find(({ end }) => at < end)?.name ?? '' }
      }
      constraints?.send(from, block)
      const end = before === undefined ? 0 : Math.min(block.length, parameters - from)
      for (let k = 0; k < end && !found.hasMoved; k++) found.hasMoved = block[k] !== before?.[from + k]
      found.hasMovedStatistics ||=
        before !== undefined && variances.some((slot) => differsIn(slot, before, block, from))
      for (let k = found.start.length * stride - from; k < end; k += stride) {
        found.start.push(before?.[from + k] as number)
        found.result.push(block[k] as number)
      }
    }
    return found
  }
}

/** Whether `block`, which begins at the coordinate `from`, differs from `model` within a tensor. */
function differsIn({ start, end }: Slot, model: Float32Array, block: Float32Array, from: number): boolean {
  for (let k = Math.max(start, from); k < Math.min(end, from + block.length); k++)
    if (block[k - from] !== model[k]) return true
  return false
}
