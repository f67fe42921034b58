import { isExternal, type Learner } from '../learner.ts'
import { Mechanism } from './mechanism.ts'
import type { MechanismSettings, PrivateTraining } from './options.ts'
import { recordsOf } from './records.ts'

/**
 * Your own learner for a private swarm. The daemon charges its ledger before it calls `gradient`, but cannot see what
 * the learner computes.
 */
export interface PrivateLearner extends Learner {
  /**
   * Called once, before the first gradient. From then on, each `gradient` must be one step of the mechanism in
   * docs/guides/privacy.md, and nothing else about the records may reach the parameters.
   *
   * @returns `settings.counts` if they are given, and otherwise the noised number of records in each class
   */
  startPrivate(settings: MechanismSettings): Promise<readonly number[]>
}

const hasStart = (learner: Learner): learner is PrivateLearner =>
  typeof Reflect.get(learner, 'startPrivate') === 'function'

/** Whether a user's learner or script declares that it keeps the mechanism. */
export function isPrivateLearner(learner: Learner): boolean {
  return hasStart(learner) || (isExternal(learner) && learner.isPrivate === true)
}

/**
 * Tells a user's learner or script how to train, and returns its noised counts. A script's count is drawn here, so
 * that it is drawn once in a run, however often the script starts.
 */
export async function startPrivate(
  learner: Learner,
  settings: PrivateTraining,
): Promise<readonly number[] | undefined> {
  if (hasStart(learner)) return learner.startPrivate(settings)
  if (!isExternal(learner) || !learner.isPrivate) return undefined
  const { sampling, noise, clip } = settings
  let counts: readonly number[] | undefined
  await learner.keepPrivate?.((records) => {
    const mechanism = new Mechanism(settings, { records: recordsOf(records) })
    counts = mechanism.counts
    return { sampling, noise, clip, records: mechanism.size, steps: 1 }
  })
  return counts
}
