/**
 * What this peer learns about the line to another peer, and the flow-control window that follows from it.
 *
 * A window below the bandwidth-delay product leaves the line idle. A much larger one fills the sender's socket, where
 * pings, announcements and requests then wait. yamux's own tuning always ends at its maximum, and starts anew with each
 * stream. So the connection keeps the window, and its downloads share it.
 */
import type { Stream, StreamMuxer } from '@libp2p/interface'
import type { Milliseconds } from '../../messaging/mesh.ts'
import { maxDownloadWindowBytes, pieceBytes } from '../limits/pulls.ts'
import { controlWindow, grantWindow } from './internals.ts'
import { systemClock } from './system.ts'

/** A shorter horizon would not cover the pauses of busy event loops. */
const minHorizonMs: Milliseconds = 80
const maxHorizonMs: Milliseconds = 3_000

/**
 * The window holds the bytes of this time. Three round trips let it grow while it limits the rate.
 *
 * The window is from 256 KiB to 16 MiB. A relayed connection has at most 1 MiB, which allows 42 Mbit/s at a round
 * trip of 200 ms.
 */
function horizonMs(roundTripMs: Milliseconds): Milliseconds {
  return Math.min(Math.max(3 * roundTripMs, minHorizonMs), maxHorizonMs)
}

export class Line {
  /** All bytes that have arrived, also those of unfinished frames. */
  receivedBytes = 0
  receivedAt: Milliseconds = 0
  /** The shortest round trip so far. Longer ones include queues, which a larger window would only lengthen. */
  #roundTripMs = Number.POSITIVE_INFINITY
  /** The downloaded bytes, decaying exponentially: the rate times `horizonMs`. */
  #recentBytes = pieceBytes
  #downloadedAt: Milliseconds = 0
  #downloads = 0

  /** @param roundTripMs that of the latest ping; negative before the first */
  onReceived(bytes: number, roundTripMs: Milliseconds): void {
    this.receivedBytes += bytes
    this.receivedAt = systemClock.now()
    if (roundTripMs >= 0) this.#roundTripMs = Math.min(this.#roundTripMs, roundTripMs)
  }

  /** 0 before the first ping. */
  get roundTripMs(): Milliseconds {
    return Number.isFinite(this.#roundTripMs) ? this.#roundTripMs : 0
  }

  /** Counts a frame of a download, and returns that download's new window. */
  windowAfter(bytes: number, now: Milliseconds): number {
    const decay = Math.exp((this.#downloadedAt - now) / horizonMs(this.#roundTripMs))
    // The floor keeps the window over the pause between rounds. It also earns each frame a window update, from which
    // the sender knows that this peer is alive.
    const recentBytes = Math.max((this.#recentBytes + bytes) * decay, this.#recentBytes - bytes / 2)
    this.#recentBytes = Math.min(recentBytes, maxDownloadWindowBytes - pieceBytes)
    this.#downloadedAt = now
    // yamux confirms only whole frames, so one more piece is always on its way.
    return pieceBytes + Math.floor(this.#recentBytes / Math.max(1, this.#downloads))
  }

  /** Lets a later download on `stream` begin at full speed. It takes nothing from running ones until `addDownload`. */
  expectDownload(stream: Stream): void {
    grantWindow(stream, pieceBytes + Math.floor(this.#recentBytes / (this.#downloads + 1)))
  }

  /** Gives `stream` its share of the window, from now until it closes. */
  addDownload(stream: Stream): void {
    if (stream.status !== 'open') return
    this.#downloads += 1
    stream.addEventListener('close', () => this.#downloads--, { once: true })
    controlWindow(stream, (bytes) => this.windowAfter(bytes, systemClock.now()))
  }
}

const lines = new WeakMap<StreamMuxer | Stream, Line>()

export function setLine(owner: StreamMuxer | Stream, line: Line): void {
  lines.set(owner, line)
}

/** The line under a connection's multiplexer, or under a stream that this peer has opened. */
export function lineOf(owner: StreamMuxer | Stream): Line {
  const line = lines.get(owner)
  if (line === undefined) throw new Error('the connection has no guard')
  return line
}
