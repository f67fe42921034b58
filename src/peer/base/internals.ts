/**
 * All uses of private fields of libp2p, yamux, Noise and gossipsub. Their versions are pinned. Each function throws if
 * its field is missing, and test/unit/peer/base/internals.test.ts calls them all.
 */

import type { KeyObject } from 'node:crypto'
import { Socket } from 'node:net'
import { Writable } from 'node:stream'
import type {
  ComponentLogger,
  Connection,
  ConnectionEncrypter,
  Libp2p,
  MessageStream,
  MultiaddrConnection,
  Stream,
  StreamMuxer,
  Upgrader,
} from '@libp2p/interface'
import type { AddressManager, TransportManager } from '@libp2p/interface-internal'
import type { SendResult } from '@libp2p/utils'
import type { Uint8ArrayList } from 'uint8arraylist'

/** Returns the field at the end of `path`. */
function fieldOf<T>(owner: object, ...path: readonly string[]): T {
  let value = owner
  for (const name of path) {
    value = Reflect.get(value, name)
    if (value === undefined || value === null)
      throw new Error(
        `libp2p has no field ${path.join('.')}. Install the versions that medoid's package.json names.`,
      )
  }
  return value as T
}

/** Replaces a field that must exist. */
function replaceField<T>(owner: object, name: string, replace: (before: T) => T): void {
  Reflect.set(owner, name, replace(fieldOf(owner, name)))
}

/** The components that libp2p passes to its services. */
export interface Components {
  readonly upgrader: Upgrader
  readonly transportManager: TransportManager
  readonly addressManager: AddressManager
  readonly logger: ComponentLogger
}

export function componentsOf(node: Libp2p): Components {
  return fieldOf(node, 'components')
}

/** Returns the raw transport that carries `connection`: a TCP socket, a WebSocket or a relay circuit. */
export function transportOf(connection: Connection): MultiaddrConnection {
  return fieldOf(connection, 'maConn')
}

export function muxerOf(connection: Connection): StreamMuxer {
  return fieldOf(connection, 'muxer')
}

/** The socket of a connection. libp2p's TCP transport keeps the socket in the field `socket`. A circuit has none. */
export function socketOf(connection: MessageStream): Socket | undefined {
  const socket: unknown = Reflect.get(connection, 'socket')
  return socket instanceof Socket ? socket : undefined
}

/** The queue in which a connection's bytes wait for the operating system. A circuit has none. */
export function sendQueueOf(connection: Connection): Writable | undefined {
  const socket: unknown = Reflect.get(transportOf(connection), 'socket')
  return socket instanceof Writable ? socket : undefined
}

/**
 * Returns the number of bytes waiting to be sent on a connection. Counts both the plaintext buffer and the encrypted
 * buffer.
 */
export function unsentBytes(connection: Connection): number {
  return (
    fieldOf<number>(connection, 'maConn', 'writeBufferLength') +
    fieldOf<number>(connection, 'muxer', 'maConn', 'writeBufferLength')
  )
}

/** Sends a yamux ping, which needs no stream. Resolves when the answer arrives; there is no timeout. */
export async function ping(connection: Connection): Promise<void> {
  const muxer = muxerOf(connection)
  await fieldOf<() => Promise<number>>(muxer, 'ping').call(muxer)
}

/** Limits how many bytes the other side may still send after this peer has paused `stream`. */
export function limitWindow(stream: Stream, maxBytes: number): void {
  replaceField(stream, 'maxStreamWindowSize', () => maxBytes)
}

/** Keeps `stream`, which the other side has opened, from counting towards the limit on the streams of `connection`. */
export function exemptFromStreamLimit(connection: Connection, stream: Stream): void {
  if (stream.status !== 'open') return
  const add = (count: number) =>
    replaceField<number>(muxerOf(connection), 'maxInboundStreams', (max) => max + count)
  add(1)
  stream.addEventListener('close', () => add(-1), { once: true })
}

/** Lets `windowAfter` choose the window of a stream that this peer has opened: at once, and after each frame. */
export function controlWindow(stream: Stream, windowAfter: (frameBytes: number) => number): void {
  replaceField<(frame: { data: Uint8ArrayList }) => void>(stream, 'handleData', (handleData) => (frame) => {
    resizeWindow(stream, windowAfter(frame.data.byteLength))
    handleData.call(stream, frame)
  })
  grantWindow(stream, windowAfter(0))
}

/** Sets the window of a stream that this peer has opened, and tells the other side. */
export function grantWindow(stream: Stream, bytes: number): void {
  resizeWindow(stream, bytes)
  fieldOf<() => void>(stream, 'sendWindowUpdate').call(stream)
}

function resizeWindow(stream: Stream, bytes: number): void {
  limitWindow(stream, bytes)
  replaceField(stream, 'recvWindow', () => bytes)
}

/** Returns how many more bytes the other side allows this peer to send on `stream`. */
export function sendCreditOf(stream: Stream): number {
  return fieldOf(stream, 'sendWindowCapacity')
}

/** Calls `listener` whenever the other side has granted credit on `stream`. */
export function onWindowUpdate(stream: Stream, listener: () => void): void {
  replaceField<(frame: object) => void>(stream, 'handleWindowUpdate', (handle) => (frame) => {
    handle.call(stream, frame)
    listener()
  })
}

/** Keeps the first bytes of `stream` from its reader. Aborts the stream if they differ from `expected`. */
export function skipFirstBytes(stream: Stream, expected: Buffer): void {
  let rest = expected
  replaceField<(data: Uint8ArrayList) => void>(stream, 'onData', (onData) => (data) => {
    const count = Math.min(rest.length, data.byteLength)
    if (!rest.subarray(0, count).equals(data.subarray(0, count)))
      return stream.abort(new Error('the stream begins with other bytes'))
    rest = rest.subarray(count)
    if (rest.length === 0) onData.call(stream, data.sublist(count))
  })
}

/**
 * Passes each piece of data that arrives on `connection` to `accept` before libp2p sees it, until `accept` returns
 * `done`. If `accept` returns `refused`, the data are dropped.
 */
export function inspectFirstBytes(
  connection: MultiaddrConnection,
  accept: (piece: Uint8Array) => 'more' | 'done' | 'refused',
): void {
  replaceField<(data: Uint8Array | Iterable<Uint8Array>) => void>(
    connection,
    'onData',
    (onData) => (data) => {
      for (const piece of data instanceof Uint8Array ? [data] : data) {
        const verdict = accept(piece)
        if (verdict === 'refused') return
        if (verdict === 'done') replaceField(connection, 'onData', () => onData)
      }
      onData.call(connection, data)
    },
  )
}

/** Replaces the function with which libp2p writes encrypted bytes to the transport of `connection`. */
export function replaceSendData(
  connection: Connection,
  sendData: (data: Uint8ArrayList) => SendResult,
): void {
  replaceField(transportOf(connection), 'sendData', () => sendData)
}

export type NoiseCipher = (
  data: Uint8Array | Uint8ArrayList,
  nonce: Uint8Array,
  ad: Uint8Array,
  key: Uint8Array | KeyObject,
  to?: Uint8Array,
) => Uint8Array | Uint8ArrayList

/** Wraps the functions with which Noise encrypts and decrypts. */
export function wrapCiphers(noise: ConnectionEncrypter, wrap: (cipher: NoiseCipher) => NoiseCipher): void {
  for (const name of ['encrypt', 'decrypt']) replaceField(fieldOf(noise, 'crypto'), name, wrap)
}

/** Replaces the function that reads the length of the next Noise message from the received bytes. */
export function replaceLengthDecoder(
  secured: MessageStream,
  decode: (received: Uint8ArrayList) => number,
): void {
  replaceField(fieldOf(secured, 'decoder'), 'lengthDecoder', () => decode)
}

/**
 * Passes Noise messages of at least `minBytes` straight to the cipher. Noise would first copy each one into a buffer
 * for the plaintext, which only its cipher for short messages uses.
 */
export function decryptWithoutCopy(secured: MessageStream, minBytes: number): void {
  type Decrypt = (message: Uint8ArrayList) => Uint8Array | Uint8ArrayList
  const directly = fieldOf<Decrypt>(secured, 'handshake', 'decrypt')
  replaceField<Decrypt>(
    secured,
    'decrypt',
    (decrypt) => (message) =>
      message.byteLength < minBytes ? decrypt.call(secured, message) : directly(message),
  )
}

/** Returns the messages that `gossip` keeps for requests (IWANT), oldest first. */
export function cachedMessagesOf(gossip: object): { data: Uint8Array }[] {
  const entries = fieldOf<Map<string, object>>(gossip, 'mcache', 'msgs')
  return Array.from(entries.values(), (entry) => fieldOf(entry, 'message'))
}

/** A peer's list of the ids of its new messages in one topic (IHAVE). */
export interface ListedIds {
  readonly topicID?: string
  readonly messageIDs: readonly Uint8Array[]
}

/**
 * Passes the lists of ids that `gossip` receives to `onListed` instead. Returns the function by which `gossip` requests
 * those of the listed messages that it lacks.
 */
export function interceptListedIds(
  gossip: object,
  onListed: (peer: string, lists: readonly ListedIds[]) => void,
): (peer: string, lists: readonly ListedIds[]) => Promise<void> {
  type Handle = (peer: string, control: { readonly ihave: readonly ListedIds[] }) => Promise<void>
  const handle = fieldOf<Handle>(gossip, 'handleControlMessage').bind(gossip)
  replaceField<Handle>(gossip, 'handleControlMessage', () => (peer, control) => {
    onListed(peer, fieldOf(control, 'ihave'))
    return handle(peer, { ...control, ihave: [] })
  })
  return (peer, ihave) => handle(peer, { ihave })
}

/** Makes `gossip` leave out each heartbeat for which `isSkipped` returns true. */
export function skipHeartbeats(gossip: object, isSkipped: () => boolean): void {
  replaceField<() => Promise<void>>(gossip, 'heartbeat', (heartbeat) => async () => {
    if (!isSkipped()) await heartbeat.call(gossip)
  })
}

/** Sends a message to one peer only. `gossip` does not keep the message, and so never lists it to other peers. */
export function gossipToOne(gossip: object, peer: string, topic: string, data: Uint8Array): void {
  const send = fieldOf<(peer: string, rpc: object) => boolean>(gossip, 'sendRpc')
  send.call(gossip, peer, { subscriptions: [], messages: [{ topic, data }] })
}

/** Lets `gossip` list a message to other peers and answer their requests for it, but sends it to nobody. */
export function cacheForListing(
  gossip: object,
  topic: string,
  data: Uint8Array,
  id: Uint8Array,
  key: string,
): void {
  const cache = fieldOf<object>(gossip, 'mcache')
  type Put = (ids: object, message: object, isValidated: boolean) => boolean
  fieldOf<Put>(cache, 'put').call(cache, { msgId: id, msgIdStr: key }, { topic, data }, true)
}

/** Whether `gossip` has recently seen the message `id`. */
export function hasSeen(gossip: object, id: string): boolean {
  return fieldOf<Map<string, unknown>>(gossip, 'seenCache', 'entries').has(id)
}

/** Keeps `gossip` from requesting and validating the message `id`. */
export function markSeen(gossip: object, id: string): void {
  const cache = fieldOf<object>(gossip, 'seenCache')
  fieldOf<(id: string) => boolean>(cache, 'put').call(cache, id)
}

/**
 * Lets `gossip` open its streams to different peers at the same time. By itself it opens one after another, so each slow
 * peer delays all later ones.
 */
export function openStreamsInParallel(gossip: object): void {
  type Open = (peer: { toString(): string }, connection: Connection) => Promise<void>
  const lastOpenings = new Map<string, Promise<void>>()
  replaceField<Open>(gossip, 'createOutboundStream', (open) => async (peer, connection) => {
    const id = peer.toString()
    // `open` never rejects, and does nothing if the peer has a stream by then.
    const opening = Promise.resolve(lastOpenings.get(id)).then(async () => {
      await open.call(gossip, peer, connection)
      if (lastOpenings.get(id) === opening) lastOpenings.delete(id)
    })
    lastOpenings.set(id, opening)
  })
}

/** Makes `gossip` forget that it has seen the message `id`, so that it requests and validates the message again. */
export function forgetSeen(gossip: object, id: string): void {
  fieldOf<Map<string, unknown>>(gossip, 'seenCache', 'entries').delete(id)
}
