/** What `medoid status` prints of a peer. */
import type { LatestSpending } from '../../results/dashboard/latest-spending.ts'
import type { WatchedPeer } from '../../results/status/run-content.ts'
import type { DaemonStatus } from '../../results/status/status.ts'

export interface ShownStatus
  extends DaemonStatus,
    Pick<LatestSpending, 'isSpendingUnconfirmed'>,
    Pick<WatchedPeer, 'choice' | 'models'> {
  /** Present for a member of a rehearsal or a demo. */
  readonly isRehearsed?: true
  /** Present if the peer does not answer. `failed` has taken all steps. An `unknown` peer may run out of reach. */
  readonly ended?: 'finished' | 'failed' | 'stopped' | 'unknown'
  readonly verdictText?: string | undefined
}

export type Shown = readonly [data: string, status: ShownStatus]
