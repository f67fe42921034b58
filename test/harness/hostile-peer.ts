/**
 * An attacking peer for tests of meshes and daemons. It has the key of a member or a stranger, opens real connections, and
 * sends frames that no honest peer sends.
 */
import { connect as connectSocket, type Socket } from 'node:net'
import type { Connection, Ed25519PrivateKey, MessageStream, Stream, StreamHandler } from '@libp2p/interface'
import type { Registrar } from '@libp2p/interface-internal'
import { multiaddr } from '@multiformats/multiaddr'
import { decode, encode } from 'it-length-prefixed'
import { type Envelope, encodeAnnouncement, signEnvelope } from '../../src/gossip/announcement.ts'
import { chunkAt, chunkCount, hashPayload, payloadDigest } from '../../src/gossip/chunks.ts'
import { decodeRequest, encodeAnswer, type PullRequest } from '../../src/gossip/pull-frames.ts'
import { type ProtocolName, protocolId, topicOf } from '../../src/gossip/wire.ts'
import type { PeerId, Tag } from '../../src/messaging/mesh.ts'
import { socketOf } from '../../src/peer/base/internals.ts'
import { writeAll } from '../../src/peer/base/stream-io.ts'
import { createHost, type Host } from '../../src/peer/host/host.ts'
import { seededRandom } from '../../src/util/prng.ts'
import { copyBytes } from '../../src/util/typed-array.ts'

/** Limits under which a host never pauses a socket. */
export const unlimitedWork = { workPerSecondMs: 1e6 }

export interface HostileOptions {
  readonly key: Ed25519PrivateKey
  readonly rosterDigest: Uint8Array
  /** The victim's multiaddrs. */
  readonly victim: readonly string[]
}

/** False values for an announcement. */
export interface Forgery {
  readonly rosterDigest?: Uint8Array
  readonly digest?: Uint8Array
  readonly byteLength?: number
  /** The bytes to send instead of the payload; undefined sends none. */
  readonly inline?: Uint8Array | undefined
}

/** Returns the bytes to send for a chunk, or `stall` to stop sending. */
export type Tamper = (chunk: Uint8Array, index: number) => Uint8Array | 'stall'

export class HostilePeer {
  readonly self: PeerId
  readonly #host: Host
  readonly #rosterDigest: Uint8Array
  readonly #victim: readonly string[]
  readonly #sockets: Socket[] = []

  private constructor(host: Host, { rosterDigest, victim }: HostileOptions) {
    this.self = host.self
    this.#host = host
    this.#rosterDigest = rosterDigest
    this.#victim = victim
  }

  /** Starts a hostile peer and connects it to its victim. */
  static async connect(options: HostileOptions): Promise<HostilePeer> {
    const host = await createHost({ key: options.key, listen: [], limits: unlimitedWork })
    host.setMembers(() => true)
    const hostile = new HostilePeer(host, options)
    await hostile.dial().catch(async (error: unknown) => {
      await host.close()
      throw error
    })
    return hostile
  }

  /** Opens another connection. */
  async dial(): Promise<void> {
    await this.#host.node.dial(
      this.#victim.map((address) => multiaddr(address)),
      { force: true },
    )
  }

  /** Resets all connections and stops, without waiting for the victim to read. */
  async vanish(): Promise<void> {
    for (const connection of this.#host.node.getConnections()) connection.abort(new Error('vanished'))
    await this.close()
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy()
    await this.#host.close()
  }

  /** Opens a TCP connection and sends nothing. Resolves when the victim has closed it. */
  async silentSocket(): Promise<void> {
    const socket = openSocket(this.#victim[0])
    this.#sockets.push(socket)
    await new Promise((resolve) => socket.once('close', resolve))
  }

  /** Sends any bytes to the victim's yamux. Returns false if the connection is closed. */
  muxed(bytes: Uint8Array): boolean {
    const connection = this.#toVictim()
    if (connection?.status !== 'open') return false
    const { maConn } = Reflect.get(connection, 'muxer') as { readonly maConn: MessageStream }
    maConn.send(bytes)
    return true
  }

  /** The latest connection to the victim. */
  get connection(): Connection {
    const connection = this.#toVictim()
    if (connection === undefined) throw new Error('the victim has hung up')
    return connection
  }

  /** Other members may connect too, with the victim as their relay. */
  #toVictim(): Connection | undefined {
    return this.#host.node
      .getConnections()
      .findLast(({ remoteAddr }) => !`${remoteAddr}`.includes('/p2p-circuit'))
  }

  /** Leaves everything that the victim sends in the socket. */
  stopReading(): void {
    socketOf(Reflect.get(this.connection, 'maConn'))?.pause()
  }

  /** Opens a stream without negotiating a protocol. */
  async bareStream(): Promise<Stream> {
    const muxer = Reflect.get(this.connection, 'muxer') as { createStream(): Promise<Stream> }
    return muxer.createStream()
  }

  /** Opens a stream and sends only the first byte of a frame. */
  async halfOpenStream(protocol: ProtocolName): Promise<Stream> {
    const stream = await this.open(protocol)
    stream.send(Uint8Array.of(64))
    return stream
  }

  /** Sends a frame of random bytes. */
  async randomFrame(protocol: ProtocolName, seed: number, length = 200): Promise<void> {
    await this.frame(protocol, seededRandom(seed, 'hostile').bytes(length))
  }

  /** Sends random bytes that are not a frame. */
  async randomBytes(protocol: ProtocolName, seed: number): Promise<void> {
    // Ten bytes with continuation bits: no valid varint is so long.
    await this.bytes(protocol, new Uint8Array(10).fill(0xff), seededRandom(seed, 'hostile').bytes(500))
  }

  /** Sends the first 4 MiB of a frame with a length of 1 GiB. */
  async oversizedFrame(protocol: ProtocolName): Promise<void> {
    const oneGiB = Uint8Array.of(0x80, 0x80, 0x80, 0x80, 0x04)
    const piece = new Uint8Array(64 * 1024)
    await this.bytes(protocol, oneGiB, ...Array.from({ length: 64 }, () => piece))
  }

  /** Sends an announcement over a direct stream. */
  async announce(tag: Tag, payload: Uint8Array, forgery: Forgery = {}): Promise<void> {
    await this.frame('direct', this.announcement(tag, payload, forgery))
  }

  /** Publishes any bytes by gossip, as soon as the victim is subscribed and there is a stream to it. */
  async gossip(message: Uint8Array): Promise<void> {
    const topic = topicOf(this.#rosterDigest)
    const { gossip } = this.#host.node.services
    const streams = () => this.#host.node.getConnections().flatMap((connection) => connection.streams)
    const isReady = () =>
      gossip.getSubscribers(topic).length > 0 &&
      streams().some(({ direction, protocol }) => direction === 'outbound' && protocol.startsWith('/meshsub'))
    while (!isReady()) await new Promise((resolve) => setTimeout(resolve, 5))
    const { recipients } = await gossip.publish(topic, message)
    if (recipients.length === 0) throw new Error('gossip reached nobody')
  }

  announcement(tag: Tag, payload: Uint8Array, forgery: Forgery = {}): Uint8Array {
    const truth: Envelope = {
      rosterDigest: this.#rosterDigest,
      from: this.self,
      tag,
      digest: payloadDigest(hashPayload(payload), payload.byteLength),
      byteLength: payload.byteLength,
    }
    const { inline = 'inline' in forgery ? undefined : payload, rosterDigest = truth.rosterDigest } = forgery
    const { digest = truth.digest, byteLength = truth.byteLength } = forgery
    const signed = signEnvelope({ ...truth, rosterDigest, digest, byteLength }, this.#host.sign)
    return encodeAnnouncement(signed, inline)
  }

  /** Answers all pulls with `payload`, changed by `tamper`. */
  async serve(payload: Uint8Array, tamper: Tamper = (chunk) => chunk): Promise<void> {
    // A chunk of full length is valid under both protocols.
    const protocols = [protocolId('pull'), protocolId('packed-pull')]
    await this.#host.node.handle(protocols, lyingServer(payload, tamper), { force: true })
  }

  async open(protocol: ProtocolName): Promise<Stream> {
    return this.connection.newStream(protocolId(protocol), { maxOutboundStreams: 1_000 })
  }

  /** Sends one frame and closes this side of the stream. */
  async frame(protocol: ProtocolName, frame: Uint8Array): Promise<void> {
    await this.bytes(protocol, encode.single(frame).subarray())
  }

  async bytes(protocol: ProtocolName, ...pieces: readonly Uint8Array[]): Promise<void> {
    const stream = await this.open(protocol)
    await writeAll(stream, pieces, 60_000).catch(() => {})
    await stream.close().catch(() => {})
  }
}

/** Opens a TCP connection to a multiaddr, from `localAddress` if given, and ignores what it receives. */
export function openSocket(address = '', localAddress?: string): Socket {
  const [, host, port] = /^\/ip4\/([^/]+)\/tcp\/(\d+)/.exec(address) ?? []
  const socket = connectSocket({
    host: host ?? '',
    port: Number(port),
    ...(localAddress && { localAddress }),
  })
  return socket.resume().on('error', () => {})
}

/** The header of a yamux frame. */
export function yamuxHeader(type: number, flags: number, streamId: number, length = 0): Uint8Array {
  const header = new DataView(new ArrayBuffer(12))
  header.setUint8(1, type)
  header.setUint16(2, flags)
  header.setUint32(4, streamId)
  header.setUint32(8, length)
  return new Uint8Array(header.buffer)
}

/** Returns a handler that answers all pulls with `payload`, changed by `tamper`. */
export function lyingServer(payload: Uint8Array, tamper: Tamper): StreamHandler {
  const hashes = hashPayload(payload)
  return async (stream) => {
    const request = await requestOf(stream)
    if (request === undefined) return stream.abort(new Error('no pull'))
    await writeAll(stream, encode(answer(payload, hashes, request, tamper)), 60_000).catch(() => {})
  }
}

/** The ways in which a relay can fail as a mirror. Each gets the requested payload. */
export const mirrorLies = {
  refuses: () => (stream) => stream.abort(new Error('a lie')),
  withholds: () => () => {},
  stalls: (payload) => lyingServer(payload, () => 'stall'),
  corrupts: (payload) => lyingServer(payload, flipped),
  trickles: (payload) => async (stream) => {
    const frames = encode([encodeAnswer('here', hashPayload(payload)), chunkAt(payload, 0)])
    const bytes = Buffer.concat([...frames])
    for (let at = 0; at < bytes.length && stream.writeStatus === 'writable'; at += 100) {
      stream.send(bytes.subarray(at, at + 100))
      await new Promise((resolve) => setTimeout(resolve, 100))
    }
  },
} satisfies Record<string, (payload: Uint8Array) => StreamHandler>

/** Makes a member a hostile relay. It stays an honest mirror for the members for which `lieTo` returns undefined. */
export async function lieAsMirror(
  host: Host,
  lieTo: (peer: PeerId) => StreamHandler | undefined,
): Promise<void> {
  const { registrar } = Reflect.get(host.node, 'components') as { readonly registrar: Registrar }
  const honest = registrar.getHandler(protocolId('mirror')).handler
  const handler: StreamHandler = (stream, connection) =>
    (lieTo(connection.remotePeer.toString()) ?? honest)(stream, connection)
  await host.node.handle(protocolId('mirror'), handler, { force: true })
}

/** Ends early if `tamper` returns `stall`. The stream then stays open. */
function* answer(
  payload: Uint8Array,
  hashes: Uint8Array,
  { firstChunk }: PullRequest,
  tamper: Tamper,
): Generator<Uint8Array, void> {
  yield encodeAnswer('here', hashes)
  for (let i = firstChunk; i < chunkCount(payload.byteLength); i++) {
    const chunk = tamper(chunkAt(payload, i), i)
    if (chunk === 'stall') return
    yield chunk
  }
}

async function requestOf(stream: Stream): Promise<PullRequest | undefined> {
  for await (const frame of decode(stream)) {
    const request = decodeRequest(frame.subarray())
    return request?.kind === 'pull' ? request : undefined
  }
  return undefined
}

/** Returns a copy of `bytes` with one bit changed. */
export function flipped(bytes: Uint8Array): Uint8Array {
  const wrong = copyBytes(bytes)
  wrong[0] = (wrong[0] ?? 0) ^ 1
  return wrong
}
