/** Answers `Learner.probe` for a neural network: an objective and its gradient on some of a member's training samples. */
import { type Dataset, readClasses } from '../../data/samples.ts'
import {
  type BatchKey,
  type DrawKind,
  drawBalancedBatch,
  drawFullBatch,
  findOwnClasses,
  isBalanced,
  type OwnClasses,
} from '../../data/sampling/batches.ts'
import { requireLength } from '../flatten.ts'
import { type ProbeFunction, probedSamples } from '../learner.ts'
import type { GraphNetwork } from './graph-network.ts'

/** See `GraphLearnerOptions`. */
interface ProbeSource extends Omit<BatchKey, 'step'> {
  readonly network: GraphNetwork
  readonly train: Dataset
  readonly batch: number
  readonly batches?: DrawKind | undefined
}

/** Training draws the steps from 1 on, and the statistics of batch normalisation a few steps from 0 down. */
const firstStep = -1000

/**
 * Returns the probe of a member. It runs whole batches of the training size, for which the model may have been exported.
 * No class is masked, and Dropout is off.
 */
export function networkProbe({ network, train, seed, member, batch, batches }: ProbeSource): ProbeFunction {
  let classes: Promise<OwnClasses> | undefined
  const indicesAt = async (step: number, count: number) => {
    const key = { seed, member, step }
    if (!isBalanced(batches, train)) return drawFullBatch(key, train.size, count)
    classes ??= readClasses(train).then((labels) => findOwnClasses(labels))
    return drawBalancedBatch(key, await classes, count)
  }
  return async ({ model, objective, mode, draw = 0, samples = probedSamples }) => {
    requireLength(model, network.dimension)
    if (train.size === 0) return undefined
    const count = Math.max(1, Math.round(samples / batch))
    const indices = await indicesAt(firstStep - draw, count * batch)
    const gradient = new Float32Array(network.dimension)
    const part = new Float32Array(network.dimension)
    let loss = 0
    for (let from = 0; from < indices.length; from += batch) {
      const read = await train.read(indices.slice(from, from + batch))
      loss += (await network.differentiate(objective, model, read, part)) / count
      addScaled(gradient, part, 1 / count)
    }
    return { loss, gradient, ...(mode === 'train' && { ignoresMode: true }) }
  }
}

function addScaled(sum: Float32Array, part: Float32Array, factor: number): void {
  for (let k = 0; k < sum.length; k++) sum[k] = (sum[k] as number) + factor * (part[k] as number)
}
