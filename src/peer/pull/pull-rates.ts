/**
 * Decides whether a slow download is the fault of the sending member or of this peer. If downloads from other members
 * are about as slow, the bottleneck is this peer's own link or processor. Asking a second member would then only
 * duplicate the traffic.
 */
import type { Milliseconds, PeerId } from '../../mesh/mesh.ts'

/**
 * A download counts as slow if its speed is below this fraction of the median speed from other members. The fraction is
 * low, because TCP does not divide bandwidth evenly among connections.
 */
const minShare = 1 / 3

/** The minimum number of bytes for measuring a member's speed. Shorter transfers say nothing about speed. */
const minMeasuredBytes = 16 * 1024

/** Measures the download speed of one pull. */
export interface PullMeter {
  add(bytes: number): void
  stop(): void
  /**
   * Whether this pull is still running and fast enough. The reference is the median speed of this peer's pulls from
   * other members. `share` of that speed is enough, by default a third.
   */
  keepsPace(share?: number): boolean
}

export class PullRates {
  /** For each member, a function that returns the speed of the latest download from it, in bytes per millisecond. */
  readonly #rates = new Map<PeerId, () => number>()
  readonly #medianRank: number
  readonly #now: () => Milliseconds

  constructor(members: number, now: () => Milliseconds) {
    // This peer and the server do not count. With n >= 2f+1, the server's f - 1 colluders cannot reach this rank.
    this.#medianRank = Math.ceil((members - 2) / 2) - 1
    this.#now = now
  }

  start(server: PeerId): PullMeter {
    const startedAt = this.#now()
    let stoppedAt: Milliseconds | undefined
    let received = 0
    const rate = () => received / Math.max(1, (stoppedAt ?? this.#now()) - startedAt)
    return {
      add: (bytes) => {
        received += bytes
        if (received >= minMeasuredBytes) this.#rates.set(server, rate)
      },
      stop: () => {
        stoppedAt = this.#now()
      },
      keepsPace: (share = minShare) =>
        stoppedAt === undefined && rate() >= share * this.#medianWithout(server),
    }
  }

  /**
   * Returns the median transfer rate of the members other than `server`. A member that was never measured counts as
   * infinitely fast.
   */
  #medianWithout(server: PeerId): number {
    const rates = [...this.#rates].flatMap(([peer, rate]) => (peer === server ? [] : [rate()]))
    return rates.sort((a, b) => a - b)[this.#medianRank] ?? Number.POSITIVE_INFINITY
  }
}
