/**
 * Checks bytes before they reach the decoders of libp2p. Each frame starts with its length, as a varint. libp2p limits
 * neither the number of frames nor the number of protocol proposals, so a peer could waste CPU time with either.
 */

import { maxLengthBytes, maxProposals } from '../limits/streams.ts'
import type { Bytes } from './stream-io.ts'

/**
 * The first bytes that each of two peers sends on a new connection: the protocol names of multistream-select and Noise.
 */
const greeting = Buffer.from('\x13/multistream/1.0.0\n\x07/noise\n', 'latin1')

/** Checks that a new connection begins with the expected libp2p handshake bytes, `greeting`. */
export class GreetingCheck {
  #received = 0
  #isWrong = false

  /** Whether the other side has sent the whole greeting. */
  get isComplete(): boolean {
    return !this.#isWrong && this.#received === greeting.byteLength
  }

  /** Checks the next bytes from the socket. Returns false if the connection does not begin with `greeting`. */
  accept(data: Uint8Array): boolean {
    const expected = greeting.subarray(this.#received, this.#received + data.byteLength)
    this.#received += expected.byteLength
    this.#isWrong ||= !expected.equals(data.subarray(0, expected.byteLength))
    return !this.#isWrong
  }
}

const newline = 0x0a

/** Detects abuse on a stream of length-prefixed frames: overlong prefixes, and endless protocol negotiation. */
export class FrameCheck {
  /** How many bytes of the current frame's length prefix have been read so far. */
  #lengthBytes = 0
  #length = 0
  /** The number of bytes of the current frame that are still to come. */
  #remaining = 0
  #proposals = 0
  /** The number of frames so far, for rate limiting. A frame counts once its length prefix has been read. */
  frames = 0
  /**
   * Whether to limit the number of protocol proposals on this stream.
   *
   * A libp2p stream starts with a negotiation: the opener proposes protocol names, such as `/ipfs/id/1.0.0`, until the
   * other side accepts one. Each proposal is a frame that ends in a line break, so this class counts all frames that
   * end in a line break.
   *
   * Set this field to false on gossip streams. Gossip frames are binary and can end in a line break by chance.
   */
  countsProposals = true

  /**
   * Checks `data`, the next bytes of the stream. Returns false if:
   * - the length prefix of a frame is longer than `maxLengthBytes` bytes, or
   * - the sender has proposed a protocol for this stream more than `maxProposals` times.
   */
  accept(data: Bytes): boolean {
    for (const piece of data instanceof Uint8Array ? [data] : data)
      if (!this.#acceptPiece(piece)) return false
    return true
  }

  #acceptPiece(piece: Uint8Array): boolean {
    for (let i = 0; i < piece.byteLength; ) {
      if (this.#remaining === 0) {
        if (!this.#acceptLengthByte(piece[i++] ?? 0)) return false
        continue
      }
      const taken = Math.min(this.#remaining, piece.byteLength - i)
      i += taken
      this.#remaining -= taken
      const isProposal = this.countsProposals && this.#remaining === 0 && piece[i - 1] === newline
      if (isProposal && ++this.#proposals > maxProposals) return false
    }
    return true
  }

  #acceptLengthByte(byte: number): boolean {
    this.#length += (byte & 0x7f) * 2 ** (7 * this.#lengthBytes)
    this.#lengthBytes += 1
    if (byte >= 0x80) return this.#lengthBytes < maxLengthBytes
    this.frames += 1
    this.#remaining = this.#length
    this.#length = 0
    this.#lengthBytes = 0
    return true
  }
}
