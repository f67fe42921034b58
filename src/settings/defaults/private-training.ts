/** Chooses how a private swarm trains. */
import { calibrateNoise } from '../../privacy/accountant.ts'
import type { Configuration } from '../effects.ts'
import { type ChosenValues, type CommonSettings, type Draft, hasBuiltInLearner, samplesOf } from './draft.ts'

export const defaultEpsilon = 3

/**
 * It has no clamp. Noise makes the honest range wide, and attackers that the rule ignores would still decide where the
 * clamp cuts. bench/privacy/README.md has the measurements.
 */
export const privateRule = 'history'

/**
 * Noise grows with the square root of the number of parameters, so this model is linear. On MNIST, a hidden layer of 16
 * units lets the attack `alie` hide enough in the noise to cost three points of accuracy. The tables of a hospital are
 * rarely large enough for more parameters.
 */
export const linearModel = 'table:layers=0'

/** The records of a member for which the learning rate is chosen, unless their number is known. */
export const assumedRecords = 1000

const mnistImages = 60_000

/** Returns the choices for a private swarm's built-in learner, apart from the learning rate of SGD. */
export function privateModel({ settings, isStated }: Draft): ChosenValues {
  const { kind } = settings.data
  return {
    'training.momentum': 0.6,
    'training.learningRate.kind': 'cosine',
    ...(samplesOf(settings) === 'mnist' && { model: linearModel }),
    ...(kind === 'table' && !isStated('model') && { model: linearModel, 'data.encoding': 'one-hot' }),
    ...(kind === 'text' && { 'data.tokens': 'bytes' }),
  }
}

/** Returns the mean number of a member's records, if the swarm trains on MNIST. */
export function shareOfMnist({ settings }: { readonly settings: CommonSettings }): number | undefined {
  const { n, task, model } = settings
  if (samplesOf(settings) !== 'mnist' || typeof model === 'number') return undefined
  return Math.round(mnistImages / (task.split === 'own' ? 1 : n))
}

/** Returns the learning rate of SGD for members with `records` records. Less noise allows a higher rate. */
export function privateRate(
  swarm: Configuration<CommonSettings>,
  records = shareOfMnist(swarm) ?? assumedRecords,
): number | undefined {
  const { privacy, training } = swarm.settings
  if (privacy === undefined || training.optimiser.kind !== 'sgd') return undefined
  const { epsilon, delta, sampling } = privacy
  const steps = training.steps * (swarm.protocol.localSteps ?? 1)
  const { noise } = calibrateNoise({ epsilon, delta, sampling, steps })
  return Number(Math.min(10, (0.05 * sampling * records) / noise).toPrecision(3))
}

export function privateRateDefault(draft: Draft): ChosenValues {
  const path = 'training.learningRate.rate'
  // The accountant takes a while.
  const rate = hasBuiltInLearner(draft) && !draft.isStated(path) ? privateRate(draft) : undefined
  return rate === undefined ? {} : { [path]: rate }
}
