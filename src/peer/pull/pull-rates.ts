/**
 * Decides whether a slow download is the fault of the sending member or of this peer. If downloads from other members
 * are about as slow, the bottleneck is this peer's own link or processor. Asking a second member would then only
 * duplicate the traffic.
 */
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import type { Line } from '../base/line.ts'
import { defaultWireLimits, pieceBytes } from '../limits/pulls.ts'

/**
 * A download counts as slow if its speed is below this fraction of the median speed from other members. The fraction is
 * low, because TCP does not divide bandwidth evenly among connections.
 */
const minShare = 1 / 3

/**
 * The reference until enough members are measured, as after a restart: 8 Mbit/s, and a first byte within a second. A state
 * transfer gives its first sender as long. With a stricter one, an ordinary link would get one copy from each member.
 */
const assumed = { rate: 1000, waitMs: 500 }

/** Measures the download speed of one pull. */
export interface PullMeter {
  add(bytes: number): void
  stop(): void
  /** In bytes per millisecond; 0 after `stop`, and while the line is silent. */
  rate(): number
  /**
   * Whether this pull is still running and fast enough. The reference is the median speed of this peer's pulls from
   * other members. `share` of that speed is enough, by default a third.
   */
  keepsPace(share?: number): boolean
}

/** A pull that its server has begun to answer. */
interface Answer {
  readonly server: PeerId
  /** The time until its first byte. */
  readonly waitMs: Milliseconds
  readonly rate: () => number
}

/** What an early pull (early-pulls.ts) has gained before it is measured. Ordinary pulls must not look slow beside it. */
interface Lead {
  readonly bytes: number
  readonly ms: Milliseconds
}

export class PullRates {
  readonly #running = new Set<Answer>()
  readonly #lastEnded = new Map<PeerId, Answer>()
  readonly #medianRank: number
  /** Shorter transfers say nothing about a member's speed. */
  readonly #minMeasuredBytes: number
  readonly #now: () => Milliseconds

  constructor(members: number, now: () => Milliseconds, { inlineLimit } = defaultWireLimits) {
    // Even the shortest payload that is pulled must count, and it may be packed.
    this.#minMeasuredBytes = Math.min(16 * 1024, inlineLimit / 4)
    // This peer and the server do not count. With n >= 2f+1, the server's f - 1 colluders cannot reach this rank.
    this.#medianRank = Math.ceil((members - 2) / 2) - 1
    this.#now = now
  }

  /** @param line shows the progress of a piece, which reaches `add` only as a whole and can take seconds */
  start(
    server: PeerId,
    line: Pick<Line, 'receivedBytes' | 'receivedAt'>,
    missingBytes: number,
    lead: Lead = { bytes: 0, ms: 0 },
  ): PullMeter {
    const startedAt = this.#now() - lead.ms
    let [received, lineBytes] = [0, line.receivedBytes]
    let answer: Answer | undefined
    let finalRate: number | undefined
    const elapsedMs = () => Math.max(1, this.#now() - startedAt)
    // The line also carries other traffic, which must not count for more than the piece that is due.
    const dueBytes = () => (answer ? Math.min(pieceBytes, Math.max(0, missingBytes - received)) : 0)
    const measuredBytes = () => Math.max(0, received - lead.bytes)
    const rate = () =>
      finalRate ?? (measuredBytes() + Math.min(dueBytes(), line.receivedBytes - lineBytes)) / elapsedMs()
    const isSilent = () => this.#now() - line.receivedAt > defaultWireLimits.stallTimeoutMs
    const liveRate = () => (finalRate !== undefined || isSilent() ? 0 : rate())
    return {
      add: (bytes) => {
        received += bytes
        lineBytes = line.receivedBytes
        answer ??= { server, waitMs: elapsedMs(), rate }
        if (finalRate === undefined) this.#running.add(answer)
      },
      stop: () => {
        finalRate = rate()
        if (answer === undefined) return
        this.#running.delete(answer)
        if (measuredBytes() >= this.#minMeasuredBytes) this.#lastEnded.set(server, answer)
      },
      rate: liveRate,
      keepsPace: (share = minShare) => {
        const usual = this.#medianWithout(server)
        return finalRate === undefined && (elapsedMs() < 2 * usual.waitMs || liveRate() >= share * usual.rate)
      },
    }
  }

  /** Returns the medians over the latest answers of the members other than `server`. */
  #medianWithout(server: PeerId): { rate: number; waitMs: Milliseconds } {
    const latest = new Map(this.#lastEnded)
    for (const answer of this.#running) latest.set(answer.server, answer)
    latest.delete(server)
    const rates = Array.from(latest.values(), ({ rate }) => rate()).sort((a, b) => a - b)
    const waits = Array.from(latest.values(), ({ waitMs }) => waitMs).sort((a, b) => b - a)
    return {
      rate: rates[this.#medianRank] ?? assumed.rate,
      waitMs: waits[this.#medianRank] ?? assumed.waitMs,
    }
  }
}
