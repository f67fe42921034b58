/**
 * Frames of the pull protocol. A client opens a stream and sends one request, and the server answers the request. Each
 * frame starts with its length, as a varint.
 *
 * A "pull" requests a payload that was announced. An "ask" requests a message by its tag, without an earlier
 * announcement. The protocol `mirror` has only pulls, and its server waits for chunks that it lacks.
 * The protocol `early-pull` has only asks, which get the answer to a pull once the message exists.
 * Below, each field is listed with its size in bytes.
 *
 *     request  1      kind: 1 pull, 2 ask
 *              1 + s  one byte with the length s, then the peer id of the message's sender
 *              1 + t  one byte with the length t, then the tag
 *              32     only for pull: digest of the payload
 *              4      only for pull: the first chunk to send, u32
 *
 *     answer to a pull, first frame
 *              1      status: 0 here, 1 absent, 2 busy (the client has too many requests open)
 *              ...    only for status 0: a 32-byte hash for each chunk of the payload
 *     answer to a pull, further frames
 *              one chunk each, from the requested chunk to the last chunk. Under `packed-pull`, see packing.ts
 *
 *     answer to an ask, one frame
 *              1      status, as above. If the message does not exist yet, the server waits for it
 *              ...    only for status 0: an announcement (announcement.ts)
 */
import type { PeerId, Tag } from '../messaging/mesh.ts'
import { formatTag, maxTagLength, parseTag } from '../messaging/tag.ts'
import { sha256Bytes } from '../util/digest.ts'
import { concat, decodeWith, encodeText, encodeU8, encodeU32, MalformedFrameError } from './byte-fields.ts'
import { chunkBytes } from './chunks.ts'
import { maxPeerIdLength } from './wire.ts'

/** Asks for a payload that was announced. Any member that has the payload can answer. */
export interface PullRequest {
  readonly kind: 'pull'
  readonly origin: PeerId
  readonly tag: Tag
  readonly digest: Uint8Array
  readonly firstChunk: number
}

/** Asks a member for its own message with a given tag. Unlike a pull, this needs no earlier announcement. */
export interface AskRequest {
  readonly kind: 'ask'
  readonly origin: PeerId
  readonly tag: Tag
}

export type RequestFrame = PullRequest | AskRequest

export type AnswerStatus = 'here' | 'absent' | 'busy'

export interface AnswerFrame {
  readonly status: AnswerStatus
  /** Chunk hashes or an announcement; empty unless the status is `here`. */
  readonly body: Uint8Array
}

/** The size of the largest request in bytes. */
export const maxRequestBytes = 1 + 1 + maxPeerIdLength + 1 + maxTagLength + sha256Bytes + 4

/** The maximum size of an answer frame in bytes: one status byte, plus at most `chunkBytes` of content. */
export const maxAnswerBytes = 1 + chunkBytes

const statuses: readonly AnswerStatus[] = ['here', 'absent', 'busy']
const pullKind = 1
const askKind = 2

export function encodeRequest(request: RequestFrame): Uint8Array {
  const address = concat(encodeText(request.origin), encodeText(formatTag(request.tag)))
  return request.kind === 'ask'
    ? concat(encodeU8(askKind), address)
    : concat(encodeU8(pullKind), address, request.digest, encodeU32(request.firstChunk))
}

/** Decodes a request. Undefined if `bytes` are not a request. */
export function decodeRequest(bytes: Uint8Array): RequestFrame | undefined {
  return decodeWith(bytes, (reader) => {
    const kind = reader.u8()
    const origin = reader.text(maxPeerIdLength) as PeerId
    const tag = parseTag(reader.text(maxTagLength))
    if (tag === undefined || (kind !== pullKind && kind !== askKind)) throw new MalformedFrameError()
    const request: RequestFrame =
      kind === askKind
        ? { kind: 'ask', origin, tag }
        : { kind: 'pull', origin, tag, digest: reader.bytes(sha256Bytes), firstChunk: reader.u32() }
    reader.end()
    return request
  })
}

export function encodeAnswer(status: AnswerStatus, body: Uint8Array = new Uint8Array(0)): Uint8Array {
  return concat(encodeU8(statuses.indexOf(status)), body)
}

/** Decodes the first frame of an answer. Undefined if `bytes` are not such a frame. */
export function decodeAnswer(bytes: Uint8Array): AnswerFrame | undefined {
  return decodeWith(bytes, (reader) => {
    const status = statuses[reader.u8()]
    const body = reader.rest()
    if (status === undefined || (status !== 'here' && body.byteLength > 0)) throw new MalformedFrameError()
    return { status, body }
  })
}
