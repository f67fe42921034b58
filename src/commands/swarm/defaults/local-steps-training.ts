/** Tested training settings for the protocol `local-steps`. The demo and `medoid init` use these settings. */
import { usualRates } from '../../../settings/rate-for-optimiser.ts'
import type { ModelName } from '../../../settings/training.ts'

/** For each model, the largest learning rate that still worked in experiments with attackers. */
const rates: Readonly<Record<ModelName, number>> = { mlp: 4, cnn: 1 }

/** The number of rounds after which `mlp` has learned MNIST. */
export const defaultRounds = 28

/**
 * Returns the `training` settings for the protocol `local-steps`. With momentum 0.9 and a constant learning rate, the
 * accuracy would never settle. So the learning rate drops for the last 30 % of the steps.
 */
export function localStepsTraining(model: ModelName, steps: number) {
  const everySteps = Math.ceil(0.7 * steps)
  return { steps, learningRate: { kind: 'step', rate: rates[model], factor: 0.3, everySteps } } as const
}

/** Returns default `training` settings for models and data that have no tuned settings. */
export function untunedTraining(isSgd: boolean) {
  return {
    steps: 40,
    learningRate: { kind: 'cosine', rate: isSgd ? usualRates.sgd : usualRates.adam },
  } as const
}
