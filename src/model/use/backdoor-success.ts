/** Measures how often a backdoor works in a trained model. */
import { triggeredSamples } from '../../data/sampling/poison.ts'
import type { LearnerOptions } from '../learner-options.ts'
import { plainSgd } from '../optimisers.ts'
import { GraphLearner } from '../training/graph-learner.ts'
import { openNetworkFor, openSamples } from '../training/open-training.ts'

/**
 * Returns the share of the test samples of other classes that the model gives the attacker's class once they carry the
 * trigger. Returns null if the samples have no classes, or if no test sample has another class.
 *
 * @param parameters the trained parameters. Without them, the weights of `options.model` are measured
 * @throws MODEL_*, DATA_*
 */
export async function measureBackdoor(
  options: LearnerOptions,
  parameters?: Float32Array,
): Promise<number | null> {
  const { seed, batch, schedule } = options
  const samples = await openSamples(options.data)
  try {
    const test = await triggeredSamples(samples.test)
    if (test === undefined) return null
    const { network } = await openNetworkFor(options, samples)
    try {
      const learner = new GraphLearner({
        ...{ network, train: samples.train, test, seed, batch, schedule },
        ...{ member: 0, optimiser: plainSgd },
      })
      if (parameters !== undefined) await learner.load(parameters)
      const { accuracy } = await learner.evaluate()
      return Number.isNaN(accuracy) ? null : accuracy
    } finally {
      await network.close()
    }
  } finally {
    await samples.close()
  }
}
