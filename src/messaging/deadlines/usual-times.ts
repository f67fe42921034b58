/**
 * Remembers how long each member needs for an exchange (`synchrony.waitForSlow`).
 *
 * The usual deadline starts with the quorum, so attackers that answer early can make it too short for a slow member.
 * A member's own time does not depend on the quorum, and patience.ts extends the deadline by it. That time is the
 * longest ever measured, because attackers can shorten single measurements by holding this peer up.
 *
 * In the terms of patience.ts, and with a pacemaker, a working member's extension is at least min(128 t, 4 (U - c)). U
 * is its longest time in this kind of exchange, counted like t, and is infinite before the first measurement. After a
 * miss, this extension pauses for a while. The bound of 128 T still holds, but `membership.sizes` does not lower it,
 * and an attacker can use it in every exchange by answering just in time.
 *
 * Early answers shut out no member with c_i + d <= min(U, 128 c). The extension follows the usual deadline, so it
 * covers the part of c_i + d that exceeds c, however early the quorum comes. Attackers cannot lower t below c, and U
 * never falls. They can shorten the first measurement, but at the start of a run all members begin together.
 *
 * A member that this one still waits for does not overtake it. Otherwise a member with a slow link would, together with
 * f attackers, end the wait for its own vector. Claim 2 still holds, because the earlier vectors of the f+1 honest
 * members reach member i within d too. Claim 1 then limits only how much later a vector may reach this member than
 * another honest one. A member whose downloads are slow still needs d <= g + o.
 */

import type { Milliseconds, PeerId, Tag } from '../mesh.ts'
import { exchangeKind } from './adaptive-deadline.ts'

/** The part of `UsualTimes` in one exchange. Durations count from the end of this peer's previous exchange or stage. */
export interface TimedExchange {
  /** How long `peer` may be expected to need. Infinite before its first exchange, and 0 after a wait in vain. */
  expectedMs(peer: PeerId): Milliseconds
  arrived(peer: PeerId, afterMs: Milliseconds): void
  /** Records that the exchange has given up on `peer`, although it claimed to be working. */
  missed(peer: PeerId, afterMs: Milliseconds): void
}

export class UsualTimes {
  /** By the kind of exchange and of message. */
  readonly #longest = new Map<string, Map<PeerId, Milliseconds>>()
  /** A member that was waited for in vain counts as quick until `endsAt`. Otherwise a hung one would cost every round. */
  readonly #pauses = new Map<
    PeerId,
    { readonly misses: number; readonly endsAt: Milliseconds; readonly kind: string }
  >()

  /** @param since the time from which the durations count */
  begin(tag: Tag, since: Milliseconds): TimedExchange {
    const kind = `${exchangeKind(tag)}/${tag.kind}`
    const longest = this.#longest.get(kind) ?? new Map<PeerId, Milliseconds>()
    this.#longest.set(kind, longest)
    const measure = (peer: PeerId, ms: Milliseconds) =>
      longest.set(peer, Math.max(ms, longest.get(peer) ?? 0))
    const isPaused = (peer: PeerId) => since < (this.#pauses.get(peer)?.endsAt ?? 0)
    return {
      expectedMs: (peer) => (isPaused(peer) ? 0 : (longest.get(peer) ?? Number.POSITIVE_INFINITY)),
      arrived: (peer, afterMs) => {
        measure(peer, afterMs)
        // A commitment does not make up for a missing update.
        if (this.#pauses.get(peer)?.kind === kind) this.#pauses.delete(peer)
      },
      missed: (peer, afterMs) => {
        if (isPaused(peer)) return
        // It needs at least this long, so a member that has become slower gets more time at the next attempt.
        measure(peer, afterMs)
        const misses = (this.#pauses.get(peer)?.misses ?? 0) + 1
        this.#pauses.set(peer, { misses, endsAt: since + afterMs + 2 ** misses * afterMs, kind })
      },
    }
  }
}
