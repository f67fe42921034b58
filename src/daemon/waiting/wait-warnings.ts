/**
 * Names the members that make rounds wait. A delay counts only from the time until which attackers can hold up an honest
 * member, and only while a quorum has answered. So neither their victims are named, nor the peers of a bad own link.
 */
import { delayBudgetMs } from '../../messaging/deadlines/adaptive-deadline.ts'
import {
  hugeRatio,
  type Patience,
  type PatienceOptions,
  tolerance,
} from '../../messaging/deadlines/patience.ts'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { never } from '../../messaging/waiting/member-table.ts'
import { causes, type Wait } from '../../messaging/waiting/round-wait.ts'
import { peerError } from '../../peer/errors.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'

/** A member that has used this share of its time is named, so an attacker cannot hide by being just in time. */
const nearlyAll = 0.75

/** Below 1, because members whose limit runs out a moment earlier end the wait for all. */
const wholeLimit = 0.98

const largeMemberText = 'rounds wait for a member that claims far more records than others'

export interface WarningOutlet {
  /** Returns the number of votes that lower the limit. */
  readonly votes: () => number
  /** Gets the warnings that the status and the report keep. */
  readonly keep: (warning: CodedError) => void
  readonly log: Log
}

export interface WaitWarningsOptions extends WarningOutlet {
  readonly sizes: Pick<Patience, 'claimOf' | 'sizeOf' | 'sizeRatioOf'>
}

type PatienceWarnings = Required<Pick<PatienceOptions, 'onLargeMember' | 'onLongWait' | 'onSlowMember'>>

/** Returns the warnings for rounds without a timetable. There, `Patience` decides when they are due. */
export function patienceWarnings({ votes, keep, log }: WarningOutlet): PatienceWarnings {
  return {
    onLargeMember: (peer, records) => log.info(largeMemberText, { peer, records }),
    onLongWait(peer, size) {
      const warning = peerError({ code: 'PEER_LONG_WAIT', peer, size, votes: votes() })
      keep(warning)
      log.warn(...logLineOf(warning))
    },
    onSlowMember: (wait) =>
      log.warn(...logLineOf(peerError({ code: 'PEER_SLOW_MEMBER', ...wait, votes: votes() }))),
  }
}

export class WaitWarnings {
  readonly #options: WaitWarningsOptions
  readonly #logged = new Set<string>()
  #isOverdue = false

  constructor(options: WaitWarningsOptions) {
    this.#options = options
  }

  /**
   * @param peer a connected member for which `wait` waits
   * @param othersMs the training time of an honest member
   */
  review(peer: PeerId, wait: Wait, othersMs: Milliseconds, now: Milliseconds): void {
    const { sizes, log } = this.#options
    const { why, hasQuorum, lateSince, dueAt } = wait
    if (!hasQuorum || lateSince === never) return
    const limitMs = dueAt - lateSince
    const isNearLimit = now - lateSince >= nearlyAll * limitMs
    if (why !== causes.training) {
      if (isNearLimit) this.#warn(peer, peerError({ code: 'PEER_SLOW_TRANSFER', peer, limitMs }))
      return
    }
    // An honest member that is slow says so itself.
    const ms = Math.max(now - lateSince, sizes.claimOf(peer)?.trainingMs ?? 0)
    if (ms < delayBudgetMs && !isNearLimit) return
    const [size, ratio, votes] = [sizes.sizeOf(peer), sizes.sizeRatioOf(peer), this.#options.votes()]
    const isLarge = ratio >= hugeRatio
    if (isLarge && size !== null && this.#isNew(peer, 'large'))
      log.info(largeMemberText, { peer, records: size })
    if (isNearLimit || ms > tolerance * ratio * othersMs)
      this.#warn(
        peer,
        peerError({ code: 'PEER_SLOW_MEMBER', peer, size: size ?? 0, ms, othersMs, votes, limitMs }),
      )
    if (isLarge && now - lateSince >= wholeLimit * limitMs) {
      const warning = peerError({ code: 'PEER_LONG_WAIT', peer, size, votes, limitMs })
      if (this.#warn(peer, warning)) this.#options.keep(warning)
    }
  }

  /** Warns once for each of this member's trainings that the others have given up. `afterMs` is undefined for any other. */
  reviewOwn(afterMs: Milliseconds | undefined): void {
    if (afterMs !== undefined && !this.#isOverdue)
      this.#options.log.warn(...logLineOf(daemonError({ code: 'DAEMON_OVERDUE', ms: afterMs })))
    this.#isOverdue = afterMs !== undefined
  }

  /** Returns false if the member has had this warning already. */
  #warn(peer: PeerId, warning: CodedError): boolean {
    const isNew = this.#isNew(peer, warning.code)
    if (isNew) this.#options.log.warn(...logLineOf(warning))
    return isNew
  }

  #isNew(peer: PeerId, topic: string): boolean {
    const key = `${peer} ${topic}`
    const isNew = !this.#logged.has(key)
    this.#logged.add(key)
    return isNew
  }
}
