/**
 * Answers the two kinds of requests of the pull protocol (`gossip/pull-frames.ts`):
 * - `pull` downloads a payload that has been announced. Under the protocol `mirror`, it waits for missing chunks;
 * - `ask` requests this peer's own message with a given tag. Under `early-pull`, it downloads the payload.
 */

import { setImmediate, setTimeout } from 'node:timers/promises'
import type { Connection, Stream } from '@libp2p/interface'
import { encode } from 'it-length-prefixed'
import { pipe } from 'it-pipe'
import { chunkLoader, hashAt } from '../../gossip/chunks.ts'
import {
  type AskRequest,
  decodeRequest,
  encodeAnswer,
  maxRequestBytes,
  type PullRequest,
  type RequestFrame,
} from '../../gossip/pull-frames.ts'
import { protocolId } from '../../gossip/wire.ts'
import type { DescribeTag, Fault, Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { sha256Bytes } from '../../util/digest.ts'
import { joinInto } from '../../util/typed-array.ts'
import { BackgroundUpload } from '../base/background-upload.ts'
import { exemptFromStreamLimit, unsentBytes } from '../base/internals.ts'
import { IdleTimer } from '../base/own-time.ts'
import {
  type Bytes,
  closeSignal,
  closeWithin,
  endReading,
  framePieces,
  isInvalidFrame,
  receiveFrames,
  sendFrames,
  writeAll,
} from '../base/stream-io.ts'
import type { UploadShares } from '../base/upload-shares.ts'
import type { WorkBudget } from '../base/work-budget.ts'
import {
  maxEarlyRequests,
  maxMirrorRequests,
  maxPayloadBacklogBytes,
  maxPullTimeouts,
  maxServedRequests,
  pieceBytes,
} from '../limits/pulls.ts'
import type { PackedChunks } from './packed-chunks.ts'
import type { Payload } from './payload.ts'
import { UploadWindow } from './upload-window.ts'

export interface OwnMessage {
  readonly announcement: Uint8Array
  readonly payload: Payload | undefined
}

/** Where `PullServer` looks up the payloads and announcements that other members request. */
export interface PayloadSource {
  /**
   * The requested payload. Undefined if this peer does not have the complete payload, or if `asker` may not read it.
   */
  find(request: PullRequest, asker: PeerId): Payload | undefined
  /**
   * Waits until this peer has a message for `asker` under the requested tag. Resolves to undefined if there will never be
   * such a message. Rejects when `signal` aborts.
   */
  waitForOwn(request: AskRequest, asker: PeerId, signal: AbortSignal): Promise<OwnMessage | undefined>
  /**
   * Waits until this peer has verified the first `chunks` chunks of a payload for all members. Resolves to undefined if
   * they will not come. Rejects when `signal` aborts.
   */
  follow(request: PullRequest, chunks: number, signal: AbortSignal): Promise<Payload | undefined>
  isMember(peer: PeerId): boolean
  readonly describe: DescribeTag
  /** Whether this is the newest update of this peer. */
  isUrgent(payload: Payload): boolean
}

/** The payload of one answer. */
interface Upload {
  /** Returns the payload once it has `chunks` chunks. Undefined ends the answer. */
  readonly payloadWith: (chunks: number) => Promise<Payload | undefined>
  readonly firstChunk: number
  readonly isPacked: boolean
}

const isMirrorStream = ({ protocol }: Stream) => protocol === protocolId('mirror')
const isEarlyStream = ({ protocol }: Stream) => protocol === protocolId('early-pull')

const isAllowedOn = (stream: Stream, { kind }: RequestFrame) =>
  kind === 'ask' ? !isMirrorStream(stream) : !isEarlyStream(stream)

/** Returns the key under which a member's open requests are counted, and their limit. */
function quotaOf(stream: Stream, request: RequestFrame, peer: PeerId): [string, number] {
  if (isMirrorStream(stream)) return [`mirror ${peer} ${request.origin}`, maxMirrorRequests]
  if (isEarlyStream(stream)) return [`early ${peer}`, maxEarlyRequests]
  return [`${request.kind} ${peer}`, maxServedRequests]
}

export interface PullServerOptions {
  readonly frameTimeoutMs: Milliseconds
  readonly source: PayloadSource
  readonly packed: PackedChunks
  readonly work: WorkBudget
  readonly uploads: UploadShares
  readonly blame: (fault: Fault) => void
  /** Called when a request is refused because its sender has too many requests open. */
  readonly onBusy: (refused: Fault) => void
  /** Wraps a transfer to record its duration. Passes its result through. */
  readonly time: <T>(transfer: Promise<T>) => Promise<T>
}

/** How long to wait before checking again whether a connection still has too many unsent bytes. */
const backlogPauseMs: Milliseconds = 10

export class PullServer {
  readonly #options: PullServerOptions
  /** The number of open requests, by the keys of `quotaOf`. */
  readonly #running = new Map<string, number>()
  /**
   * How many bytes of each payload this peer has sent to each member. The count reveals repeated downloads.
   *
   * A member may download a payload twice, for example because it has restarted. Further downloads are penalised: this
   * peer reduces the processor time that it allows for the member's traffic (work-budget.ts), which throttles the
   * member.
   */
  readonly #sent = new WeakMap<Payload, Map<PeerId, number>>()

  constructor(options: PullServerOptions) {
    this.#options = options
  }

  /** Handles one stream. Never rejects. */
  readonly serve = async (stream: Stream, connection: Connection): Promise<void> => {
    const peer: PeerId = connection.remotePeer.toString()
    const { frameTimeoutMs, blame, onBusy } = this.#options
    try {
      const request = await this.#receive(stream, peer)
      // A closed stream emits no further `close` event, so its ask would count as open for ever.
      if (request === undefined || stream.status !== 'open') return
      endReading(stream, () => blame({ peer, kind: 'PULL_BAD_FRAME', tag: request.tag }))
      const [key, limit] = quotaOf(stream, request, peer)
      await this.#count(key, limit, async (isAllowed) => {
        if (isAllowed) return this.#answer(stream, request, connection)
        onBusy({ peer, kind: 'PULL_TOO_MANY', tag: request.tag })
        return this.#send(stream, [encodeAnswer('busy')])
      })
      await closeWithin(stream, maxPullTimeouts * frameTimeoutMs, frameTimeoutMs)
    } catch (error) {
      // The client left or its connection broke. The client will ask again, or ask another member.
      stream.abort(error instanceof Error ? error : new Error('the stream broke'))
    }
  }

  /**
   * Reads the request. If it is invalid or late, aborts the stream and returns undefined. Blames `peer` for an invalid
   * request, but not for a late one: its machine may just be busy.
   */
  async #receive(stream: Stream, peer: PeerId): Promise<RequestFrame | undefined> {
    const timer = new IdleTimer(this.#options.frameTimeoutMs, () =>
      stream.abort(new Error('the request took too long')),
    )
    try {
      for await (const frame of receiveFrames(stream, maxRequestBytes)) {
        const request = decodeRequest(frame.subarray())
        if (request !== undefined && isAllowedOn(stream, request)) return request
        this.#options.blame({ peer, kind: 'PULL_BAD_FRAME' })
        break
      }
    } catch (error) {
      if (isInvalidFrame(error)) this.#options.blame({ peer, kind: 'PULL_BAD_FRAME' })
    } finally {
      timer.stop()
    }
    stream.abort(new Error('no valid request'))
    return undefined
  }

  async #count(key: string, limit: number, work: (isAllowed: boolean) => Promise<void>): Promise<void> {
    const before = this.#running.get(key) ?? 0
    this.#running.set(key, before + 1)
    try {
      await work(before < limit)
    } finally {
      const now = (this.#running.get(key) ?? 1) - 1
      if (now === 0) this.#running.delete(key)
      else this.#running.set(key, now)
    }
  }

  async #answer(stream: Stream, request: RequestFrame, connection: Connection): Promise<void> {
    const peer: PeerId = connection.remotePeer.toString()
    const { source, time, uploads } = this.#options
    if (request.kind === 'ask' && !isEarlyStream(stream)) return this.#answerAsk(stream, request, peer)
    uploads.add(stream, connection)
    const upload =
      request.kind === 'ask'
        ? await this.#earlyUploadFor(stream, request, peer)
        : this.#uploadFor(stream, request, connection)
    const payload = await upload.payloadWith(0)
    if (payload === undefined) return this.#send(stream, [encodeAnswer('absent')])
    if (source.isUrgent(payload)) uploads.priority.addUrgent(peer, stream)
    const givesWay = source.describe(request.tag)?.priority === 'background' || this.#isSurplus(payload, peer)
    const background = givesWay ? new BackgroundUpload(stream, connection, uploads.priority) : undefined
    await pipe(
      this.#pieces(payload, upload, peer, stream),
      (pieces) => paced(pieces, stream, connection, background),
      (pieces) => time(writeAll(stream, pieces, maxPullTimeouts * this.#options.frameTimeoutMs)),
    )
  }

  /** Waits until this peer has published the message. After a refusal, the client pulls as usual. */
  async #earlyUploadFor(stream: Stream, request: AskRequest, peer: PeerId): Promise<Upload> {
    const { source } = this.#options
    const { priority, isPackable = false } = source.describe(request.tag) ?? {}
    const message = priority === 'urgent' && (await source.waitForOwn(request, peer, closeSignal(stream)))
    if (!message) throw new Error('the early pull is refused')
    // The announcement must not queue behind the payload.
    await setImmediate()
    return { firstChunk: 0, isPacked: isPackable, payloadWith: async () => message.payload }
  }

  #uploadFor(stream: Stream, request: PullRequest, connection: Connection): Upload {
    const { source } = this.#options
    const { origin, tag, firstChunk } = request
    if (!isMirrorStream(stream)) {
      const payload = source.find(request, connection.remotePeer.toString())
      return {
        firstChunk,
        isPacked: stream.protocol === protocolId('packed-pull'),
        payloadWith: async () => payload,
      }
    }
    const signal = closeSignal(stream)
    const isKnown = source.isMember(origin)
    if (isKnown) exemptFromStreamLimit(connection, stream)
    const payloadWith = async (chunks: number) =>
      isKnown ? source.follow(request, chunks, signal) : undefined
    return { firstChunk, isPacked: source.describe(tag)?.isPackable ?? false, payloadWith }
  }

  /**
   * Yields the answer to a pull: first the hashes of the payload's chunks, then the chunks. Works on one chunk at a time,
   * so that a slow client ties up little memory. Stops early if this peer discards the payload, because the payload's
   * memory may then be reused.
   */
  async *#pieces(
    start: Payload,
    { payloadWith, firstChunk, isPacked }: Upload,
    peer: PeerId,
    stream: Stream,
  ) {
    const window = new UploadWindow(stream)
    const { hashes } = start
    const loadChunk = chunkLoader()
    this.#account(start, peer, hashes.length)
    yield* framePieces(encodeAnswer('here', hashes), pieceBytes)
    for (let i = firstChunk; i < hashes.length / sha256Bytes; i++) {
      const payload = await payloadWith(i + 1)
      if (payload === undefined) return
      const { bytes, isForgotten = () => false } = payload
      const chunk = await loadChunk(bytes, i)
      if (isForgotten()) return
      this.#account(payload, peer, chunk.length)
      const frame = isPacked ? this.#options.packed.pack(chunk, hashAt(hashes, i)) : chunk
      for await (const piece of window.split(encode.single(frame))) {
        if (isForgotten()) return
        // A plain chunk lies in memory that is reused, and that may be shared.
        yield isPacked ? piece : joinInto(Buffer.allocUnsafe(piece.byteLength), piece)
      }
    }
  }

  /** An honest member can need a payload again after a restart, but no third copy. */
  #isSurplus(payload: Payload, peer: PeerId): boolean {
    return (this.#sent.get(payload)?.get(peer) ?? 0) >= 2 * payload.bytes.byteLength
  }

  #account(payload: Payload, peer: PeerId, bytes: number): void {
    const sent = this.#sent.get(payload) ?? new Map<PeerId, number>()
    this.#options.work.reward(peer, this.#isSurplus(payload, peer) ? -bytes : bytes)
    this.#sent.set(payload, sent.set(peer, (sent.get(peer) ?? 0) + bytes))
  }

  async #answerAsk(stream: Stream, request: AskRequest, peer: PeerId): Promise<void> {
    const message = await this.#options.source.waitForOwn(request, peer, closeSignal(stream))
    const answer = message ? encodeAnswer('here', message.announcement) : encodeAnswer('absent')
    await this.#send(stream, [answer])
  }

  #send(stream: Stream, frames: Iterable<Uint8Array>): Promise<void> {
    return sendFrames(stream, frames, this.#options.frameTimeoutMs)
  }
}

/**
 * Yields the pieces of an answer, and pauses whenever the connection has too many unsent bytes. The stream's own flow
 * control is not enough: a malicious client can grant a huge receive window, or reset the stream while pieces are
 * still queued.
 */
async function* paced(
  pieces: AsyncIterable<Bytes>,
  stream: Stream,
  connection: Connection,
  background?: BackgroundUpload,
) {
  for await (const piece of pieces) {
    while (stream.status === 'open' && unsentBytes(connection) > maxPayloadBacklogBytes)
      await setTimeout(backlogPauseMs)
    if (background) yield* background.split(piece)
    else yield piece
  }
}
