/** Trains one model on the data of all honest members together, as a reference for a simulated swarm. */
import { createLearner } from '../../model/create/create-learner.ts'
import type { LearnerData } from '../../model/learner-options.ts'
import { takeRounds } from '../../model/training/train-rounds.ts'
import { casesForGroups } from '../../results/scores/group-scores.ts'
import type { ReferenceMeasurement } from '../results.ts'
import type { ResolvedArm } from '../scenarios/resolve-arm.ts'
import { isSiteMeasured } from '../scenarios/same-sites.ts'
import { type ModelScore, modelOptions, testScoreOf, wholeDataOf } from './arm-learners.ts'
import { meanScore } from './learning-curve.ts'
import { memberData } from './member-datasets.ts'
import { poolSimulatedScores } from './simulated-scores.ts'

/**
 * Starts from the swarm's first model, and takes as many gradients in a round as the honest members together. It adds no
 * noise. It is measured on the same test samples as the swarm's model.
 *
 * @throws MODEL_*, DATA_*
 */
export async function simulateReference({
  settings,
  protocol,
  honest,
}: ResolvedArm): Promise<ReferenceMeasurement> {
  const { training, agreement, f } = settings
  const sites = honest.map((position) => position - protocol.servers.length).filter((index) => index >= 0)
  const own = await memberData(settings)
  const [first = wholeDataOf(settings), ...others] = sites.flatMap((index) => own[index] ?? [])
  const open = (data: LearnerData) =>
    createLearner({ ...modelOptions(settings), momentumAt: protocol.momentum, minClassSamples: 1, data })

  const learner = await open({ ...first, pooledWith: others.map(({ source }) => source) })
  let model: Float32Array
  try {
    await takeRounds(learner, {
      rounds: training.steps,
      stepsPerRound: sites.length * (protocol.localSteps ?? 1),
      growingBatch: agreement.growingBatch ? training.batch : undefined,
    })
    if (own.length === 0) return meanScore([await testScoreOf(learner, undefined)])
    model = await learner.parameters()
  } finally {
    await learner.close()
  }

  const scores = new Map<number, ModelScore>()
  for (const index of sites.filter((one) => isSiteMeasured(settings, one))) {
    const tester = await open(own[index] as LearnerData)
    try {
      await tester.load(model.slice())
      scores.set(index + 1, await testScoreOf(tester, undefined, casesForGroups))
    } finally {
      await tester.close()
    }
  }
  const pooledScores = poolSimulatedScores(scores, f)
  return { ...meanScore([...scores.values()]), ...(pooledScores && { pooledScores }) }
}
