/**
 * Announcements. A member announces each message with a signed envelope, which contains the sender, the tag, and the
 * length and digest of the payload. A small payload follows the envelope in the same announcement. Other members pull a
 * larger payload separately (pull-frames.ts).
 *
 *     offset  bytes  field
 *     0       1      wire version
 *     1       32     digest of the roster
 *     33      32     digest of the payload (chunks.ts)
 *     65      8      length of the payload in bytes, u64
 *     73      1      s, length of the sender's peer id: 1 to 64
 *     74      s      the sender's peer id
 *     74+s    1      t, length of the tag: 1 to 160
 *     75+s    t      the tag, as text (messaging/tag.ts)
 *     75+s+t  64     Ed25519 signature of "medoid/announcement/2\n" and all fields above
 *     ------------   end of the signed part
 *     139+s+t 1      flags: bit 0 is set if the payload follows; the other bits are 0
 *     140+s+t        the payload, if it follows
 *
 * Integers are little-endian. The flags are not signed, so a relay may leave the payload out.
 *
 * The signed part is evidence: two different signed parts under one tag prove to anyone that their sender equivocated.
 */
import type { MessageClaim } from '../messaging/inbox.ts'
import type { PeerId, Tag } from '../messaging/mesh.ts'
import { formatTag, maxTagLength, parseTag } from '../messaging/tag.ts'
import { sha256Bytes, toHex } from '../util/digest.ts'
import { copyBytes } from '../util/typed-array.ts'
import { concat, decodeWith, encodeText, encodeU8, encodeU64, MalformedFrameError } from './byte-fields.ts'
import { maxPayloadBytes } from './chunks.ts'
import { maxPeerIdLength, prefixes, signatureBytes, signedVersion } from './wire.ts'

export interface Envelope {
  readonly rosterDigest: Uint8Array
  readonly from: PeerId
  readonly tag: Tag
  /** The digest of the payload. */
  readonly digest: Uint8Array
  readonly byteLength: number
}

export interface Announcement {
  readonly envelope: Envelope
  /** The signed part, copied from the received bytes. This peer keeps the signed part as evidence, and relays it. */
  readonly signed: Uint8Array
  /** The payload, if it was sent inside the announcement. A view of the received bytes, not a copy. */
  readonly inline?: Uint8Array
}

/** Makes an Ed25519 signature with this peer's key. */
export type Sign = (message: Uint8Array) => Uint8Array

/** The maximum size of an announcement's signed part (its envelope and signature), in bytes. */
export const maxSignedBytes =
  1 + 2 * sha256Bytes + 8 + 1 + maxPeerIdLength + 1 + maxTagLength + signatureBytes

/** The size in bytes of the largest announcement that contains a payload of `inlineLimit` bytes. */
export function maxAnnouncementBytes(inlineLimit: number): number {
  return maxSignedBytes + 1 + inlineLimit
}

const prefix = Buffer.from(prefixes.announcement, 'latin1')
const payloadFollows = 1
const peerIdGrammar = /^[A-Za-z0-9]+$/

/** Returns the "signed part" of an announcement: the encoded `envelope`, followed by its signature. */
export function signEnvelope(envelope: Envelope, sign: Sign): Uint8Array {
  const { rosterDigest, from, tag, digest, byteLength } = envelope
  const length = encodeU64(byteLength)
  const fields = concat(
    encodeU8(signedVersion),
    rosterDigest,
    digest,
    length,
    encodeText(from),
    encodeText(formatTag(tag)),
  )
  return concat(fields, sign(concat(prefix, fields)))
}

/** Encodes an announcement from its signed part. If `inline` is given, the announcement contains this payload. */
export function encodeAnnouncement(signed: Uint8Array, inline?: Uint8Array): Uint8Array {
  return inline === undefined ? concat(signed, encodeU8(0)) : concat(signed, encodeU8(payloadFollows), inline)
}

/**
 * Decodes an announcement. Undefined if `bytes` are not an announcement. Does not check the signature or the payload's
 * digest.
 */
export function decodeAnnouncement(bytes: Uint8Array): Announcement | undefined {
  return decodeWith(bytes, (reader) => {
    if (reader.u8() !== signedVersion) throw new MalformedFrameError()
    const rosterDigest = copyBytes(reader.bytes(sha256Bytes))
    const digest = copyBytes(reader.bytes(sha256Bytes))
    const byteLength = reader.u64()
    const from = reader.text(maxPeerIdLength)
    const tag = parseTag(reader.text(maxTagLength))
    reader.bytes(signatureBytes)
    const signed = copyBytes(bytes.subarray(0, reader.offset))
    const flags = reader.u8()
    const inline = reader.rest()
    if (tag === undefined || !peerIdGrammar.test(from)) throw new MalformedFrameError()
    if (byteLength > maxPayloadBytes || flags > payloadFollows) throw new MalformedFrameError()
    if (inline.byteLength !== (flags === payloadFollows ? byteLength : 0)) throw new MalformedFrameError()
    const envelope: Envelope = { rosterDigest, from, tag, digest, byteLength }
    return flags === payloadFollows ? { envelope, signed, inline } : { envelope, signed }
  })
}

/** Converts an announcement to a `MessageClaim`, the form in which the inbox stores it. */
export function claimOf({ envelope, signed }: Announcement): MessageClaim {
  const { from, tag, digest, byteLength } = envelope
  return { from, tag, identity: toHex(digest), byteLength, proof: signed }
}

/** Splits the signed part of an announcement into the signature and the `message` that was signed. */
export function signatureOf(signed: Uint8Array): { message: Uint8Array; signature: Uint8Array } {
  const end = signed.byteLength - signatureBytes
  return { message: concat(prefix, signed.subarray(0, end)), signature: signed.subarray(end) }
}
