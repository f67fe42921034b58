/**
 * Keeps an upload from filling the socket of a slow link.
 *
 * This peer's own requests and window updates wait in that socket behind the upload. If they wait long, its downloads
 * stall, and it asks a second member for a payload that the first is about to send.
 *
 * The receiver grants what the link carries in a few round trips, plus `pieceBytes` (line.ts). It cannot grant less,
 * because every yamux stream begins with that credit. On a slow link, those bytes alone take most of a second. So the
 * sender leaves most of them unused, and sends smaller pieces, which the receiver confirms sooner.
 */
import type { Stream } from '@libp2p/interface'
import type { Uint8ArrayList } from 'uint8arraylist'
import { onWindowUpdate, sendCreditOf } from '../base/internals.ts'
import { pieceBytes } from '../limits/pulls.ts'

/** Smaller pieces would cost more CPU time than they save in waiting. */
export const minPieceBytes = 32 * 1024

/** Even the smallest window leaves room for two pieces, so that one travels while the other is confirmed. */
const unusedCreditBytes = pieceBytes - 2 * minPieceBytes

const piecesPerWindow = 4

export class UploadWindow {
  readonly #stream: Stream
  #largestCredit = 0
  #wake = () => {}

  constructor(stream: Stream) {
    this.#stream = stream
    onWindowUpdate(stream, () => this.#wake())
    stream.addEventListener('close', () => this.#wake(), { once: true })
  }

  /** Yields `frame` in pieces, each when the window has room. The caller must send a piece before it takes the next. */
  async *split(frame: Uint8ArrayList): AsyncGenerator<Uint8ArrayList, void> {
    for (let start = 0; start < frame.byteLength; ) {
      while (this.#stream.status === 'open' && this.#credit() < minPieceBytes)
        await new Promise<void>((resolve) => (this.#wake = resolve))
      const end = start + this.#nextLength(frame.byteLength - start)
      yield frame.sublist(start, end)
      start = end
    }
  }

  #nextLength(remainingBytes: number): number {
    this.#largestCredit = Math.max(this.#largestCredit, this.#credit())
    const longest = Math.min(remainingBytes, pieceBytes)
    // If the rest needs no further credit, early confirmations would only cost CPU time.
    if (remainingBytes <= this.#credit()) return longest
    return Math.min(longest, Math.max(minPieceBytes, Math.floor(this.#largestCredit / piecesPerWindow)))
  }

  #credit(): number {
    return sendCreditOf(this.#stream) - unusedCreditBytes
  }
}
