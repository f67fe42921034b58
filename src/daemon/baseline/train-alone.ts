/** Trains a built-in or ONNX model without the swarm, from the first model, for comparison. */
import type { Baseline } from './compare-with-swarm.ts'
import {
  type BaselineOptions,
  openLoneMember,
  testLearner,
  trainCheckpoints,
  trainRounds,
  withLearner,
} from './lone-learner.ts'
import { personaliseLearner } from './personalise-learner.ts'
import { type OwnModel, ownRounds } from './personalised-model.ts'
import type { TrainedMember } from './stored-learner.ts'

export interface BaselineResult extends Baseline {
  readonly ownModel?: OwnModel
}

/**
 * Trains the swarm's first model on the member's data alone. The settings, the batches and the number of gradients are
 * the member's in the swarm, and so are the test samples. With `own`, also chooses and saves the member's own model.
 *
 * @throws MODEL_*, DATA_*, and the reason of `signal`
 */
export async function measureBaseline(
  trained: TrainedMember,
  options: BaselineOptions,
): Promise<BaselineResult> {
  const { own } = options
  const member = await openLoneMember(trained, options, ownRounds)
  const { checkpoints, ...baseline } = await withLearner(member, { from: 'first' }, async (learner) => {
    const checkpoints = own ? await trainCheckpoints(member, learner, 'first') : undefined
    if (!own) await trainRounds(member, learner, member.rounds.first)
    const alone = await testLearner(learner)
    const { histogram } = learner.summary
    const largest = histogram.indexOf(histogram.reduce((a, b) => Math.max(a, b), 0))
    const mostFrequent = alone.byClass?.[largest]
    return {
      alone: alone.hasDiverged ? null : alone,
      mostFrequent: mostFrequent ? { name: mostFrequent.name, samples: mostFrequent.samples } : null,
      checkpoints,
    }
  })
  if (own) return { ...baseline, ...(await personaliseLearner(member, { checkpoints })) }
  return {
    ...baseline,
    together: await withLearner(member, { from: 'swarm' }, (learner) => testLearner(learner)),
  }
}
