/**
 * Datagrams: encrypted UDP packets for messages that are allowed to get lost. Each datagram carries one message.
 *
 * Each connection between two members has one key for each direction. To set up a key:
 * 1. The receiver of the datagrams opens a stream and sends an invitation.
 * 2. The sender of the datagrams answers with a new random key.
 * 3. The receiver closes the stream. The sender may then start to send datagrams.
 *
 * Each frame on the stream starts with its length, as a varint. All other integers are little-endian.
 *
 *     frame       bytes  field
 *     invitation  32     digest of the roster
 *                 8      key id. The receiver chooses it, so no two senders have the same key id
 *                 2      UDP port of the receiver for IPv4, u16; 0 if there is no port
 *                 2      UDP port of the receiver for IPv6, u16; 0 if there is no port
 *     answer      32     key
 *
 *     offset  bytes  field of a datagram
 *     0       8      key id. It tells which key to use, and so who sent the datagram
 *     8       8      counter, u64: 0 for the first datagram under the key, then 1 more each time
 *     ------------   from here: encrypted with AES-256-GCM
 *     16      1      t, length of the message's tag: 1 to 160
 *     17      t      the message's tag, as text (messaging/tag.ts)
 *     17+t    p      the payload, p bytes long
 *     ------------   end of the encrypted part
 *     17+t+p  16     GCM's authentication code over all fields above
 *
 * The nonce of the encryption consists of four zero bytes and the counter. GCM is insecure if a nonce is used twice
 * with one key. Two things prevent that:
 * - The counter can go up to 2^53, which takes 285 years at a million datagrams a second.
 * - The sender chooses the key. If the receiver chose, it could hand out an old key, and the counter would restart at
 *   0.
 *
 * Datagrams are not signed. The receiver knows the sender from the key, but cannot prove to others which message the
 * sender sent.
 */
import { createCipheriv, createDecipheriv, type KeyObject } from 'node:crypto'
import type { Tag } from '../messaging/mesh.ts'
import { formatTag, maxTagLength, parseTag } from '../messaging/tag.ts'
import { sha256Bytes } from '../util/digest.ts'
import { concat, decodeWith, encodeText, encodeU16, encodeU64, MalformedFrameError } from './byte-fields.ts'

/**
 * The size of the largest datagram that UDP allows: 65,535 bytes less 20 for the IPv4 header and 8 for the UDP header.
 *
 * Large datagrams get lost more often. The network splits them into several packets, and losing one packet loses the
 * whole datagram. A payload of 1,200 bytes is small enough to avoid the split.
 */
export const maxDatagramBytes = 65_507

export const keyIdBytes = 8
const headerBytes = keyIdBytes + 8
const authenticationTagBytes = 16
const algorithm = 'aes-256-gcm'

/** The part of a datagram that is not encrypted. */
export interface DatagramHeader {
  readonly keyId: Uint8Array
  readonly counter: number
}

/** The part of a datagram that is encrypted. */
export interface DatagramContent {
  readonly tag: Tag
  readonly payload: Uint8Array
}

/** Whether a payload of `byteLength` bytes fits into one datagram under this tag. */
export function fitsDatagram(tag: Tag, byteLength: number): boolean {
  return headerBytes + 1 + formatTag(tag).length + byteLength + authenticationTagBytes <= maxDatagramBytes
}

/** Returns the encrypted datagram. Never call this function twice with the same key and counter. */
export function sealDatagram(
  key: KeyObject,
  { keyId, counter }: DatagramHeader,
  { tag, payload }: DatagramContent,
): Uint8Array {
  const header = concat(keyId, encodeU64(counter))
  const cipher = createCipheriv(algorithm, key, nonceOf(header), { authTagLength: authenticationTagBytes })
  cipher.setAAD(header)
  const parts = [header, cipher.update(encodeText(formatTag(tag))), cipher.update(payload), cipher.final()]
  return concat(...parts, cipher.getAuthTag())
}

/** Decodes the header of a datagram. Undefined if `bytes` are too short, or if the counter is above 2^53 - 1. */
export function decodeDatagramHeader(bytes: Uint8Array): DatagramHeader | undefined {
  if (bytes.byteLength < headerBytes + authenticationTagBytes) return undefined
  return decodeWith(bytes, (reader) => ({ keyId: reader.bytes(keyIdBytes), counter: reader.u64() }))
}

/**
 * Decrypts a datagram. Returns the decrypted bytes, which `decodeDatagramContent` decodes. Undefined if the datagram
 * was encrypted with another key, or changed on its way.
 */
export function openDatagram(key: KeyObject, bytes: Uint8Array): Uint8Array | undefined {
  const header = bytes.subarray(0, headerBytes)
  const end = bytes.byteLength - authenticationTagBytes
  const decipher = createDecipheriv(algorithm, key, nonceOf(header), {
    authTagLength: authenticationTagBytes,
  })
  decipher.setAAD(header)
  decipher.setAuthTag(bytes.subarray(end))
  const opened = decipher.update(bytes.subarray(headerBytes, end))
  try {
    decipher.final()
    return opened
  } catch {
    // The authentication tag is wrong.
    return undefined
  }
}

/**
 * Decodes the content of a decrypted datagram. Undefined if `opened` does not start with a valid tag. The payload is a
 * view of `opened`.
 */
export function decodeDatagramContent(opened: Uint8Array): DatagramContent | undefined {
  return decodeWith(opened, (reader) => {
    const tag = parseTag(reader.text(maxTagLength))
    if (tag === undefined) throw new MalformedFrameError()
    return { tag, payload: reader.rest() }
  })
}

function nonceOf(header: Uint8Array): Uint8Array {
  return concat(new Uint8Array(4), header.subarray(keyIdBytes))
}

/** The UDP port of a peer for each address family. 0 means that the peer has no port for this family. */
export interface UdpPorts {
  readonly ip4: number
  readonly ip6: number
}

export interface KeyInvitation {
  readonly rosterDigest: Uint8Array
  readonly keyId: Uint8Array
  readonly ports: UdpPorts
}

/** The length of an AES-256 key in bytes. */
export const datagramKeyBytes = 32

/** The size in bytes of a `KeyInvitation`, the largest frame that peers send to set up a datagram key. */
export const maxKeyFrameBytes = sha256Bytes + keyIdBytes + 2 + 2

export function encodeKeyInvitation({ rosterDigest, keyId, ports }: KeyInvitation): Uint8Array {
  return concat(rosterDigest, keyId, encodeU16(ports.ip4), encodeU16(ports.ip6))
}

/**
 * Decodes an invitation to send datagrams. Undefined if `bytes` are malformed, or if the invitation names no UDP port
 * to send to.
 */
export function decodeKeyInvitation(bytes: Uint8Array): KeyInvitation | undefined {
  return decodeWith(bytes, (reader) => {
    const rosterDigest = reader.bytes(sha256Bytes)
    const keyId = reader.bytes(keyIdBytes)
    const ports: UdpPorts = { ip4: reader.u16(), ip6: reader.u16() }
    reader.end()
    if (ports.ip4 === 0 && ports.ip6 === 0) throw new MalformedFrameError()
    return { rosterDigest, keyId, ports }
  })
}

/**
 * Decodes the AES key with which a member will encrypt its datagrams. Undefined if `bytes` have the wrong length.
 */
export function decodeDatagramKey(bytes: Uint8Array): Uint8Array | undefined {
  return bytes.byteLength === datagramKeyBytes ? bytes : undefined
}

/**
 * How many of the latest datagram counters a `ReplayWindow` tracks, at one bit each. Older datagrams are dropped. This
 * is ample, because networks reorder datagrams by only a few dozen places.
 */
export const replayWindow = 4_096

const wordBits = 32

/**
 * Detects replayed datagrams by their counters (sequence numbers). It tracks the latest `replayWindow` counters of one
 * key, and treats all older counters as replays.
 */
export class ReplayWindow {
  /** A ring of bits. Bit `counter % replayWindow` is 1 if the datagram with that counter has been received. */
  readonly #received = new Uint32Array(replayWindow / wordBits)
  #highest = -1

  /** Whether `counter` is new: not yet received, and not too old for the replay window. */
  isFresh(counter: number): boolean {
    if (counter > this.#highest) return true
    if (counter <= this.#highest - replayWindow) return false
    const { word, bit } = positionOf(counter)
    return ((this.#received[word] ?? 0) & bit) === 0
  }

  /**
   * Marks `counter` as received. Authenticate the datagram first: a forged high counter would make all genuine
   * datagrams look too old.
   */
  add(counter: number): void {
    if (counter >= this.#highest + replayWindow) this.#received.fill(0)
    else for (let passed = this.#highest + 1; passed <= counter; passed++) this.#set(passed, false)
    this.#highest = Math.max(this.#highest, counter)
    this.#set(counter, true)
  }

  #set(counter: number, isReceived: boolean): void {
    const { word, bit } = positionOf(counter)
    const before = this.#received[word] ?? 0
    this.#received[word] = isReceived ? before | bit : before & ~bit
  }
}

function positionOf(counter: number): { readonly word: number; readonly bit: number } {
  const index = counter % replayWindow
  return { word: Math.floor(index / wordBits), bit: 1 << (index % wordBits) }
}
