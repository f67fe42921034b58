/**
 * Decides when a mirror (mirror-choice.ts) is overdue. A mirror that withholds a payload looks like one that waits for a
 * slow origin. So the time limit follows two measurements that a faulty mirror cannot raise:
 *
 * - the shortest recent download from the same origin, because successive downloads take different mirrors;
 * - the median download through other mirrors, which shows the present load.
 *
 * Durations are kept per byte, and count from the request.
 */
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'

/** A mirror may take this many times as long as expected. The deadline of a round allows about the same. */
const tolerance = 1.5

/** The load counts for at most this many times an origin's usual time, so that trickling attackers cannot stop the clock. */
const maxStretch = 4

const keptDurations = 6

/** The least and the usual time for the first payload of an origin. The usual one allows for a link of 8 Mbit/s. */
const firstMs: Milliseconds = 1_000
const firstMsPerByte = 1 / 1_000

/** A download through a mirror. */
export interface TimedDownload {
  readonly origin: PeerId
  /** The member that was asked first. */
  readonly server: PeerId
  readonly byteLength: number
  /** The time from the request to the latest byte from `server`. Undefined until it sends one. */
  activeMs?: Milliseconds
}

export class MirrorTimes {
  readonly #headStartMs: Milliseconds
  readonly #msPerByte = new Map<PeerId, readonly number[]>()
  /** By origin, the latest download that has received bytes. */
  readonly #latest = new Map<PeerId, TimedDownload>()

  constructor(headStartMs: Milliseconds) {
    this.#headStartMs = headStartMs
  }

  onBytes(download: TimedDownload, elapsedMs: Milliseconds): void {
    download.activeMs = elapsedMs
    this.#latest.set(download.origin, download)
  }

  /** Records the time that the first mirror has needed for the whole payload. */
  onMirrored({ origin, byteLength }: TimedDownload, ms: Milliseconds): void {
    const durations = [...(this.#msPerByte.get(origin) ?? []), ms / byteLength]
    this.#msPerByte.set(origin, durations.slice(-keptDurations))
  }

  /** Records the time that the origin has needed in place of the mirrors. Its link may have become slower. */
  onReplaced({ origin, byteLength }: TimedDownload, ms: Milliseconds): void {
    if (ms > (this.#usualMs(origin, byteLength) ?? firstMs)) this.#msPerByte.set(origin, [ms / byteLength])
  }

  /** The time after which the server of `download` is overdue. It changes while other downloads run. */
  patienceMs({ origin, server, byteLength }: TimedDownload): Milliseconds {
    const usualMs = this.#usualMs(origin, byteLength)
    const limitMs = maxStretch * (this.#headStartMs + (usualMs ?? firstMs + firstMsPerByte * byteLength))
    const loadMs = Math.min(limitMs, this.#medianMsPerByte(origin, server) * byteLength)
    return this.#headStartMs + tolerance * Math.max(usualMs ?? firstMs, loadMs)
  }

  #usualMs(origin: PeerId, byteLength: number): Milliseconds | undefined {
    const durations = this.#msPerByte.get(origin)
    return durations && Math.min(...durations) * byteLength
  }

  /** Without another server, the downloads of other origins from `server` must do. */
  #medianMsPerByte(origin: PeerId, server: PeerId): number {
    const all = [...this.#latest.values()].filter((one) => one.origin !== origin)
    const independent = all.filter((one) => one.server !== server)
    const sorted = (independent.length > 0 ? independent : all)
      .map(({ activeMs = 0, byteLength }) => activeMs / byteLength)
      .sort((a, b) => a - b)
    return sorted[(sorted.length - 1) >> 1] ?? 0
  }
}
