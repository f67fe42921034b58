import type { Learner } from '../learner.ts'
import type { MechanismSettings } from './options.ts'

/**
 * Your own learner for a private swarm. The daemon charges its ledger before it calls `gradient`, but cannot see what
 * the learner computes.
 */
export interface PrivateLearner extends Learner {
  /**
   * Called once, before the first gradient. From then on, each `gradient` must be one step of the mechanism in
   * docs/PRIVACY.md, and nothing else about the records may reach the parameters.
   *
   * @returns `settings.counts` if they are given, and otherwise the noised number of records in each class
   */
  startPrivate(settings: MechanismSettings): Promise<readonly number[]>
}

export function isPrivateLearner(learner: Learner): learner is PrivateLearner {
  return 'startPrivate' in learner
}
