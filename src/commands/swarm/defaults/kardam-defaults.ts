/** The training settings of `medoid init` for Kardam. */
import { hasBehaviour } from '../../../util/behaviours.ts'
import type { GivenValue } from './given-value.ts'

const sgdRate = 0.1

/** Stale gradients lag behind the model. Momentum adds to that lag, and a large learning rate makes it count. */
export function kardamDefaults(edition: number, given: GivenValue): string[] {
  if (!hasBehaviour({ edition }, 'kardamTraining')) return []
  const isSgd = (given('training.optimiser.kind') ?? 'sgd') === 'sgd'
  return ['training.momentum=0', ...(isSgd ? [`training.learningRate.rate=${sgdRate}`] : [])]
}
