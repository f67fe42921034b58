/**
 * The keys that encrypt datagrams, and the protocol by which two members agree on a key (`gossip/datagram.ts`). Each
 * connection with a member has one key for each direction. The keys are valid until the connection closes.
 */
import { createSecretKey, type KeyObject, randomBytes } from 'node:crypto'
import type { Connection, Stream } from '@libp2p/interface'
import type { Uint8ArrayList } from 'uint8arraylist'
import { sameBytes } from '../../gossip/chunks.ts'
import {
  datagramKeyBytes,
  decodeDatagramKey,
  decodeKeyInvitation,
  encodeKeyInvitation,
  type KeyInvitation,
  maxKeyFrameBytes,
  ReplayWindow,
  type UdpPorts,
} from '../../gossip/datagram.ts'
import type { FaultKind } from '../../messaging/fault.ts'
import type { Fault, Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { socketOf, transportOf } from '../base/internals.ts'
import { IdleTimer } from '../base/own-time.ts'
import { isInvalidFrame, receiveFrames, sendFrame } from '../base/stream-io.ts'
import { transportFor } from '../network/addresses.ts'
import { isPunched } from '../network/hole-punch.ts'
import { endpointAt, type UdpEndpoint } from './datagram-sockets.ts'

/** The key that decrypts the datagrams from one member. */
export interface ReceivingKey {
  /** The key id, as Latin-1 text. */
  readonly id: string
  readonly peer: PeerId
  readonly key: KeyObject
  readonly window: ReplayWindow
  /** The number of faults that the member committed in datagrams under this key. */
  faults: number
}

/** The key with which this peer encrypts datagrams to a member. */
export interface SendingKey {
  readonly keyId: Uint8Array
  readonly key: KeyObject
  readonly to: UdpEndpoint
  /** The sequence number of the next datagram. It is part of the encryption's nonce, so it must never repeat. */
  counter: number
}

export class DatagramKeys {
  readonly #receiving = new Map<string, ReceivingKey>()
  readonly #receivingIds = new Map<Connection, string>()
  /**
   * The encryption keys for outgoing datagrams: for each member, one per connection. Each inner map is ordered from the
   * oldest entry to the newest.
   */
  readonly #sending = new Map<PeerId, Map<Connection, SendingKey>>()

  /**
   * Stores the key that decrypts datagrams from the member at the other end of `connection`. Replaces the connection's
   * earlier key. `bytes` is the raw key.
   */
  addReceivingKey(connection: Connection, keyId: Uint8Array, bytes: Uint8Array): void {
    // `forget` deletes a key when its connection closes. If the connection is closed already, the key would stay for
    // ever.
    if (connection.status !== 'open') return
    this.#receiving.delete(this.#receivingIds.get(connection) ?? '')
    const id = textOf(keyId)
    const peer: PeerId = connection.remotePeer.toString()
    this.#receivingIds.set(connection, id)
    this.#receiving.set(id, { id, peer, key: createSecretKey(bytes), window: new ReplayWindow(), faults: 0 })
  }

  /**
   * Stores the key that encrypts datagrams to a member. `connection` identifies the member, `bytes` is the raw key, and
   * `to` is the member's UDP endpoint.
   */
  addSendingKey(connection: Connection, keyId: Uint8Array, bytes: Uint8Array, to: UdpEndpoint): void {
    if (connection.status !== 'open') return
    const peer: PeerId = connection.remotePeer.toString()
    const ofPeer = this.#sending.get(peer) ?? new Map<Connection, SendingKey>()
    this.#sending.set(peer, ofPeer)
    // The old key is deleted first, so that the new key becomes the last in the map.
    ofPeer.delete(connection)
    ofPeer.set(connection, { keyId, key: createSecretKey(bytes), to, counter: 0 })
  }

  receivingKey(keyId: Uint8Array): ReceivingKey | undefined {
    return this.#receiving.get(textOf(keyId))
  }

  /** The newest key for datagrams to `peer`. */
  sendingKey(peer: PeerId): SendingKey | undefined {
    let newest: SendingKey | undefined
    for (const key of this.#sending.get(peer)?.values() ?? []) newest = key
    return newest
  }

  /** Accepts no more datagrams under this key. */
  revoke({ id }: ReceivingKey): void {
    this.#receiving.delete(id)
  }

  /** Deletes the keys of a closed connection. */
  forget(connection: Connection): void {
    this.#receiving.delete(this.#receivingIds.get(connection) ?? '')
    this.#receivingIds.delete(connection)
    const peer: PeerId = connection.remotePeer.toString()
    const ofPeer = this.#sending.get(peer)
    ofPeer?.delete(connection)
    if (ofPeer?.size === 0) this.#sending.delete(peer)
  }

  clear(): void {
    this.#receiving.clear()
    this.#receivingIds.clear()
    this.#sending.clear()
  }
}

function textOf(keyId: Uint8Array): string {
  return Buffer.from(keyId.buffer, keyId.byteOffset, keyId.byteLength).toString('latin1')
}

/**
 * The result of inviting a member to send datagrams to this peer.
 * - `agreed`: both sides have the key.
 * - `declined`: the member cannot send datagrams to this peer.
 * - `gone`: the member left, or has not opened its mesh yet.
 * - Any other value is a fault of the member.
 */
export type InvitationOutcome = 'agreed' | 'declined' | 'gone' | FaultKind

/**
 * Invites the member at the other end of `stream` to send datagrams to this peer, and returns the outcome. To accept,
 * the member answers with an encryption key. `onKey` receives this key before the first datagram is sent.
 */
export async function invite(
  stream: Stream,
  invitation: KeyInvitation,
  { timeoutMs, onKey }: { readonly timeoutMs: Milliseconds; readonly onKey: (key: Uint8Array) => void },
): Promise<InvitationOutcome> {
  const timer = new IdleTimer(timeoutMs, () => stream.abort(new Error('no answer to the invitation')))
  const frames = framesOf(stream)
  try {
    sendFrame(stream, encodeKeyInvitation(invitation))
    const key = await nextFrame(frames)
    if (key !== undefined && decodeDatagramKey(key) === undefined)
      return giveUp(stream, 'GOSSIP_BAD_ENVELOPE')
    if (key !== undefined) onKey(key)
    await stream.close()
    return key === undefined ? 'declined' : 'agreed'
  } catch (error) {
    return giveUp(stream, isInvalidFrame(error) ? 'GOSSIP_BAD_ENVELOPE' : 'gone')
  } finally {
    timer.stop()
    await frames.return?.()
  }
}

export interface InvitationHandlerOptions {
  readonly rosterDigest: Uint8Array
  /** The UDP ports from which this peer sends datagrams. */
  readonly ports: UdpPorts
  readonly timeoutMs: Milliseconds
  /** Called when this peer may start to send datagrams to the endpoint `to`, encrypted with `key`. */
  readonly onKey: (connection: Connection, keyId: Uint8Array, key: Uint8Array, to: UdpEndpoint) => void
  readonly blame: (fault: Fault) => void
}

/** Returns the stream handler that answers when a member invites this peer to send datagrams (see `invite`). */
export function invitationHandler({
  rosterDigest,
  ports,
  timeoutMs,
  onKey,
  blame,
}: InvitationHandlerOptions) {
  return async (stream: Stream, connection: Connection): Promise<void> => {
    const peer: PeerId = connection.remotePeer.toString()
    const reject = (kind: FaultKind) => {
      blame({ peer, kind })
      stream.abort(new Error('invalid invitation'))
    }
    const timer = new IdleTimer(timeoutMs, () => stream.abort(new Error('the invitation took too long')))
    const frames = framesOf(stream)
    try {
      const frame = await nextFrame(frames)
      if (frame === undefined) return stream.abort(new Error('the member left before its invitation'))
      const invitation = decodeKeyInvitation(frame)
      if (invitation === undefined) return reject('GOSSIP_BAD_ENVELOPE')
      if (!sameBytes(invitation.rosterDigest, rosterDigest)) return reject('GOSSIP_WRONG_ROSTER')
      // A network that needs a relay, a punched hole or a WebSocket would drop the datagrams.
      const isOpen = transportFor(connection.remoteAddr) === 'tcp' && !isPunched(connection)
      // A DNS name is not resolved again, because its owner could now point it at another machine.
      const ip = socketOf(transportOf(connection))?.remoteAddress
      const to = isOpen && ip !== undefined ? endpointAt(ip, invitation.ports, ports) : undefined
      if (to !== undefined) {
        const key = randomBytes(datagramKeyBytes)
        sendFrame(stream, key)
        // The member closes its side of the stream when it is ready for datagrams under the key.
        if ((await nextFrame(frames)) !== undefined) return reject('GOSSIP_BAD_ENVELOPE')
        onKey(connection, invitation.keyId, key, to)
      }
      await stream.close()
    } catch (error) {
      if (isInvalidFrame(error)) return reject('GOSSIP_BAD_ENVELOPE')
      // The stream broke. The member will send a new invitation.
      stream.abort(error instanceof Error ? error : new Error('the stream broke'))
    } finally {
      timer.stop()
      await frames.return?.()
    }
  }
}

type Frames = AsyncIterator<Uint8ArrayList>

/**
 * The frames that arrive on a stream. Read all frames with one iterator: a second iterator could miss the end of the
 * stream.
 */
function framesOf(stream: Stream): Frames {
  return receiveFrames(stream, maxKeyFrameBytes)[Symbol.asyncIterator]()
}

/** Returns the next frame, or undefined if the other side has closed its side of the stream. */
async function nextFrame(frames: Frames): Promise<Uint8Array | undefined> {
  const { value, done } = await frames.next()
  return done ? undefined : value.subarray()
}

function giveUp(stream: Stream, outcome: InvitationOutcome): InvitationOutcome {
  stream.abort(new Error('given up'))
  return outcome
}
