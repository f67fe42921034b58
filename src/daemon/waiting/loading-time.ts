/** Counts the time for which the limit on training stands still, because restarted members load their scripts. */
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { maxLoadingMs } from '../../messaging/waiting/wait-times.ts'
import { type DefenceSettings, hasLearnTimetable } from '../../settings/defences.ts'

/** Returns how much of that time each member may cause in all. An agreed limit covers loading too. */
export function loadingAllowanceMs(settings: DefenceSettings): Milliseconds {
  return hasLearnTimetable(settings) && settings.synchrony.roundLimitMs === undefined ? maxLoadingMs : 0
}

export class LoadingTime {
  readonly #allowanceMs: Milliseconds
  readonly #usedMs = new Map<PeerId, Milliseconds>()
  #totalMs: Milliseconds = 0

  constructor(allowanceMs: Milliseconds) {
    this.#allowanceMs = allowanceMs
  }

  get totalMs(): Milliseconds {
    return this.#totalMs
  }

  usedBy(peer: PeerId): Milliseconds {
    return this.#usedMs.get(peer) ?? 0
  }

  /** Records that `peers` have all been loading during the last `ms`. */
  add(peers: readonly PeerId[], ms: Milliseconds): void {
    let longestMs = 0
    for (const peer of peers) {
      const grantedMs = Math.min(ms, this.#allowanceMs - this.usedBy(peer))
      this.#usedMs.set(peer, this.usedBy(peer) + grantedMs)
      longestMs = Math.max(longestMs, grantedMs)
    }
    this.#totalMs += longestMs
  }
}
