/** Trains one built-in or ONNX model on the data of all members together, as a reference for a rehearsed swarm. */
import type { Evaluation } from '../../model/learner.ts'
import { casesForGroups } from '../../results/scores/group-scores.ts'
import { type BaselineOptions, openLoneMember, trainRounds, withLearner } from './lone-learner.ts'
import type { TrainedMember } from './stored-learner.ts'

/**
 * Starts from the swarm's first model, and takes as many gradients in a round as these members did together. Returns the
 * result on each member's own test samples, with that member's calibration, as for the global model.
 *
 * @throws MODEL_*, DATA_*, and the reason of `signal`
 */
export async function measureReference(
  trained: readonly TrainedMember[],
  options: BaselineOptions,
): Promise<Evaluation[]> {
  const members = await Promise.all(
    trained.map((member) => openLoneMember(member, options, (steps) => steps)),
  )
  const [first, ...others] = members
  if (first === undefined) return []

  const data = { ...first.options.data, pooledWith: others.map(({ options }) => options.data.source) }
  const pooled = { ...first, options: { ...first.options, data }, sites: members.length }
  const model = await withLearner(pooled, { from: 'first' }, async (learner) => {
    await trainRounds(pooled, learner, pooled.rounds.first)
    return learner.parameters()
  })

  const results: Evaluation[] = []
  for (const member of members)
    results.push(
      await withLearner(member, { from: 'first' }, async (learner) => {
        await learner.load(model.slice())
        return learner.evaluate(casesForGroups)
      }),
    )
  return results
}
