/** What a member has measured after the swarm's run, for its second report. */
import type { ScoredCases } from '../../data/cases.ts'
import type { PooledStatus } from './comparisons.ts'
import type { SiteGain } from './site-gain.ts'

export interface OwnResults {
  readonly gain: SiteGain | undefined
  /** The scores of the personalised model on the test cases, or of the global one if the member has made none. */
  readonly cases: ScoredCases | undefined
  /** What those scores are of. `unchanged` is a personalised model that equals the global one. */
  readonly model: 'personalised' | 'unchanged' | 'global'
}

/** Publishes the results if the member consents, and returns the pooled ones. `measure` is called only if they are due. */
export type PublishOwn = (measure: () => Promise<OwnResults>) => Promise<PooledStatus>
