/** The fields of the status that say for whom a round waits, and for how long at most. */

import type { Patience } from '../../messaging/deadlines/patience.ts'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { causes, type Wait } from '../../messaging/waiting/round-wait.ts'
import type { WorkTimer } from '../../messaging/waiting/work-timer.ts'
import type { DaemonStatus } from '../../results/status/status.ts'

/** The waiting of rounds with a timetable. */
export interface WaitSource {
  readonly wait: Wait | undefined
  readonly limit: DaemonStatus['roundLimit']
  readonly work: Pick<WorkTimer, 'longestMs'>
  /** How long the rounds have waited for each member in all. */
  readonly waitedMs: ReadonlyMap<PeerId, Milliseconds>
}

type MemberFields = Pick<
  DaemonStatus['members'][number],
  'patienceLeftMs' | 'patienceVoteMs' | 'roundLimitVoteMs' | 'waitedMs'
>

const leftUntil = (time: Milliseconds) => Math.max(0, Math.round(time - performance.now()))

export class WaitStatus {
  readonly #patience: Patience
  readonly #rounds: WaitSource

  constructor(patience: Patience, rounds: WaitSource) {
    this.#patience = patience
    this.#rounds = rounds
  }

  ofSwarm(): Pick<DaemonStatus, 'patience' | 'roundLimit' | 'longestTrainingMs' | 'wait'> {
    const { leastMs, mostMs } = this.#patience.voted
    const { wait, limit, work } = this.#rounds
    return {
      ...(leastMs > 0 && { patience: { leastMs } }),
      ...(Number.isFinite(mostMs) && { patience: { leastMs, mostMs } }),
      ...(work.longestMs !== undefined && { longestTrainingMs: Math.round(work.longestMs) }),
      ...(limit && { roundLimit: limit }),
      ...(wait && {
        wait: { why: wait.why, ...(Number.isFinite(wait.endsBy) && { leftMs: leftUntil(wait.endsBy) }) },
      }),
    }
  }

  ofMember(peer: PeerId, isConnected: boolean): MemberFields {
    const { wait } = this.#rounds
    const isTraining =
      isConnected && wait?.why === causes.training && !wait.isStalled && wait.peers.includes(peer)
    const limit = isTraining ? wait.endsBy : this.#patience.limits.get(peer)
    const waitedMs = this.#rounds.waitedMs.get(peer) ?? this.#patience.waitedMs.get(peer)
    const { voteMs = null, limitVoteMs } = this.#patience.claimOf(peer) ?? {}
    return {
      ...(limit !== undefined && { patienceLeftMs: leftUntil(limit) }),
      ...(waitedMs !== undefined && { waitedMs: Math.round(waitedMs) }),
      ...(voteMs !== null && { patienceVoteMs: voteMs }),
      ...(limitVoteMs !== undefined && { roundLimitVoteMs: limitVoteMs }),
    }
  }
}
