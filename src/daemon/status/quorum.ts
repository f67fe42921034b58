/**
 * Monitors whether enough members are connected for the swarm's guarantee against attackers to hold.
 *
 * An absent member counts like an attacker, and each role is counted separately. For example, a swarm that tolerates
 * two attacking workers loses its quorum when three workers are absent.
 */
import type { Member, PeerId } from '../../messaging/mesh.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'

export interface QuorumOptions {
  readonly members: readonly Member[]
  /** Returns how many members with the given role may be absent. */
  readonly maxAbsent: (role: string) => number
  /** A sentence that says what is proven for this swarm. */
  readonly standing: string
  readonly log: Log
  /** How often the quorum was lost under earlier rosters. @default 0 */
  readonly lapses?: number | undefined
}

export class QuorumMonitor {
  readonly #options: QuorumOptions
  #isMet = true
  #lapses: number

  constructor(options: QuorumOptions) {
    this.#options = options
    this.#lapses = options.lapses ?? 0
  }

  /** Updates the set of connected members. Logs when the quorum is lost or restored. */
  update(present: ReadonlySet<PeerId>): void {
    const { standing, log } = this.#options
    const shortage = this.#shortageAmong(present)
    const isMet = shortage === undefined
    if (isMet === this.#isMet) return
    this.#isMet = isMet
    if (isMet) {
      log.info('enough members are connected again for the guarantee')
      return
    }
    this.#lapses += 1
    log.warn(...logLineOf(daemonError({ code: 'DAEMON_TOO_FEW_PRESENT', ...shortage, standing })))
  }

  status(): DaemonStatus['quorum'] {
    return { met: this.#isMet, lapses: this.#lapses }
  }

  /** Returns the first role with too many absent members; undefined if there is none. */
  #shortageAmong(present: ReadonlySet<PeerId>) {
    const { members, maxAbsent } = this.#options
    for (const [role, ofRole] of Map.groupBy(members, ({ role }) => role)) {
      const away = ofRole.filter(({ peer }) => !present.has(peer)).length
      const tolerated = maxAbsent(role)
      if (away > tolerated) return { role, members: ofRole.length, away, tolerated }
    }
    return undefined
  }
}
