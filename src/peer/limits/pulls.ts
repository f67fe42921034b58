/** Limits on payloads, and on the pulls that download the large ones. */
import { maxAnnouncementBytes } from '../../gossip/announcement.ts'
import { chunkBytes } from '../../gossip/chunks.ts'
import { defaultInlineBytes, type Milliseconds } from '../../messaging/mesh.ts'
import { peerError } from '../errors.ts'

/**
 * Limits on the exchange of messages. Only `inlineLimit` can be set in a swarm file, where it is called
 * `limits.inlineBytes`.
 */
export interface WireLimits {
  /**
   * The size of the largest payload that travels inside its announcement. Larger payloads are pulled separately.
   *
   * A pull costs a stream and a round trip. But it can resume at another member, and can write to disk.
   * @default 65,536 bytes
   */
  readonly inlineLimit: number
  /**
   * How long this peer waits for a payload from one member before it also asks the next. The wait doubles after each
   * slow member, to avoid many parallel downloads of one payload.
   *
   * By default, three slow attackers in a row delay a payload by
   * 250 + 500 + 1,000 ms. In general, k attackers delay it by (2^k - 1) * `headStartMs`.
   * @default 250 ms
   */
  readonly headStartMs: Milliseconds
  /**
   * If a member sends no byte of a requested payload for this long, this peer asks another member. Nobody is blamed.
   * @default 2,000 ms
   */
  readonly stallTimeoutMs: Milliseconds
  /**
   * Initial timeout for one chunk of a pull, so that a deliberately slow member cannot delay this peer for long. A
   * timeout ends the pull without blaming anyone. If no member delivers the payload, this peer retries with twice the
   * timeout, so pulls over slow connections eventually succeed.
   * @default 4,000 ms
   */
  readonly chunkTimeoutMs: Milliseconds
  /**
   * The time limit for another peer to do any one of these:
   * - send a complete request;
   * - send the next frame on a stream of announcements;
   * - accept the next piece of data from this peer.
   * @default 10,000 ms
   */
  readonly frameTimeoutMs: Milliseconds
}

export const defaultWireLimits: WireLimits = {
  inlineLimit: defaultInlineBytes,
  headStartMs: 250,
  stallTimeoutMs: 2_000,
  chunkTimeoutMs: 4_000,
  frameTimeoutMs: 10_000,
}

/**
 * The factor by which `stallTimeoutMs` and `chunkTimeoutMs` grow while no other member sends faster.
 *
 * Other members are asked meanwhile. On a slow link, ending the fastest pull would only discard the bytes on their way,
 * and ask for them again. For the same reason, a server waits this many times `frameTimeoutMs` for room for its next
 * piece.
 */
export const maxPullTimeouts = 15

/** Throws PEER_BAD_LIMITS if the limits contradict each other. */
export function checkLimits(limits: WireLimits): void {
  const { inlineLimit, headStartMs, stallTimeoutMs, chunkTimeoutMs, frameTimeoutMs } = limits
  const error = (reason: string) => peerError({ code: 'PEER_BAD_LIMITS', reason })
  if (!Number.isInteger(inlineLimit) || inlineLimit < 0) throw error('inlineLimit must be a number of bytes')
  if (maxAnnouncementBytes(inlineLimit) > chunkBytes)
    throw error(`an announcement with ${inlineLimit} inline bytes is larger than a chunk`)
  if (!(headStartMs > 0)) throw error('headStartMs must be positive')
  if (!(stallTimeoutMs > 0)) throw error('stallTimeoutMs must be positive')
  if (!(chunkTimeoutMs >= stallTimeoutMs)) throw error('chunkTimeoutMs must be at least stallTimeoutMs')
  if (!(frameTimeoutMs > 0)) throw error('frameTimeoutMs must be positive')
}

/**
 * The largest window for the downloads on one connection (line.ts). It allows 670 Mbit/s at a round trip of 200 ms.
 * A whole window can wait at the sender, so it must stay well below `maxUnsentBytes`.
 */
export const maxDownloadWindowBytes = 16 << 20

/**
 * The backpressure threshold for payloads. This peer pauses sending a payload while its connection has more unsent
 * bytes than this.
 */
export const maxPayloadBacklogBytes = 8 << 20

/**
 * Maximum number of pull requests that one member may have open at this peer. Requests from `Mesh.ask` have a separate
 * limit of the same size.
 */
export const maxServedRequests = 64

/**
 * A payload is written to a stream in pieces of this many bytes. Flow control lets a stream send this much without
 * waiting for the receiver.
 */
export const pieceBytes = 256 * 1024

/**
 * Maximum number of unanswered pull requests from this peer to one member. It is half of what the member accepts. The
 * other half is a margin for finished requests whose streams are still closing.
 *
 * Requests from `Mesh.ask` have a separate limit of the same size.
 */
export const maxOpenRequests = maxServedRequests / 2

/**
 * Maximum number of requests that one member may have open at a mirror for the payloads of one origin. It sends one at
 * a time, but the previous stream may still be closing.
 */
export const maxMirrorRequests = 2

/** Like `maxMirrorRequests`, for a member's requests for an update that is not published yet (early-pulls.ts). */
export const maxEarlyRequests = 2

/** If a member sends more bytes of its update before the announcement, this peer discards them. */
export const maxEarlyBytes = 2 << 20
