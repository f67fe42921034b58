/**
 * Protects this peer from floods of small frames, which are cheap to send but costly for libp2p to handle. For example,
 * opening and resetting a stream takes an attacker 24 bytes, but costs this peer half a millisecond. Each ping also
 * costs an answer.
 *
 * `ConnectionGuard` reads each frame's header before the stream multiplexer (yamux) does, and disconnects a peer that
 * sends too many frames. It also wraps the encryption layer (Noise), to learn which peer is at the other end.
 */
import { noise } from '@chainsafe/libp2p-noise'
import type {
  ConnectionEncrypter,
  MessageStream,
  SecuredConnection,
  StreamMuxerFactory,
} from '@libp2p/interface'
import { yamux } from '@libp2p/yamux'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { FrameCheck } from '../base/frame-check.ts'
import { socketOf } from '../base/internals.ts'
import { LeakyBucket } from '../base/leaky-bucket.ts'
import { Line, lineOf, setLine } from '../base/line.ts'
import type { Bytes } from '../base/stream-io.ts'
import { systemClock } from '../base/system.ts'
import type { WorkBudget } from '../base/work-budget.ts'
import type { ConnectionRefusal } from '../errors.ts'
import {
  allStrangersAllowance,
  maxUnsentBytes,
  memberAllowance,
  type PeerAllowance,
  strangerAllowance,
} from '../limits/connections.ts'
import { gossipFrameAllowance } from '../limits/gossip.ts'
import { maxStreamsPerConnection, maxStreamWindowBytes, maxYamuxFrameBytes } from '../limits/streams.ts'
import { relayOf } from '../network/addresses.ts'
import { CircuitEnd } from '../network/circuit.ts'
import { reuseKeyObjects, speedUpDecryption } from './libp2p-tuning.ts'

/** The protocol by which libp2p peers describe themselves. Its frames must be checked before libp2p decodes them. */
const identifyProtocol = '/ipfs/id/1.0.0'

export interface ConnectionGuardOptions {
  readonly isMember: (peer: PeerId) => boolean
  readonly work: WorkBudget
  readonly onRefused: (refusal: ConnectionRefusal) => void
}

type Muxer = ReturnType<ReturnType<ReturnType<typeof yamux>>['createStreamMuxer']>
type MuxedStream = Muxer['streams'][number]

export class ConnectionGuard {
  readonly #options: ConnectionGuardOptions
  /** The peer at the other end of each connection. Needed because members and strangers have different rate limits. */
  readonly #peers = new WeakMap<MessageStream, PeerId>()
  /** The socket or circuit under each encrypted connection. */
  readonly #transports = new WeakMap<MessageStream, MessageStream>()
  /** Limits how fast all strangers together may open streams. */
  readonly #strangers = new LeakyBucket()

  constructor(options: ConnectionGuardOptions) {
    this.#options = options
  }

  /**
   * The Noise encrypter for `createLibp2p`. The other side must select the stream multiplexer yamux during the Noise
   * handshake, as medoid always does. Otherwise the connection is closed.
   */
  readonly encrypter = (components: Parameters<ReturnType<typeof noise>>[0]): ConnectionEncrypter => {
    const inner = noise()(components)
    reuseKeyObjects(inner)
    const guard = async (connection: MessageStream, handshake: () => Promise<SecuredConnection>) => {
      let peer: PeerId | undefined
      const socket = socketOf(connection)
      if (socket !== undefined) this.#options.work.watch(socket, () => peer)
      if (connection instanceof CircuitEnd)
        this.#options.work.watch(connection.input, () => peer ?? relayOf(connection))
      const secured = await handshake()
      peer = secured.remotePeer.toString()
      speedUpDecryption(secured.connection)
      connection.maxWriteBufferLength = maxUnsentBytes
      secured.connection.maxWriteBufferLength = maxUnsentBytes
      if (secured.streamMuxer === undefined) {
        secured.connection.abort(new Error('the peer did not choose yamux'))
        throw new Error('the peer did not choose yamux in its handshake')
      }
      this.#peers.set(secured.connection, peer)
      this.#transports.set(secured.connection, connection)
      return secured
    }
    return {
      protocol: inner.protocol,
      secureInbound: (connection, options) =>
        guard(connection, () => inner.secureInbound(connection, options)),
      secureOutbound: (connection, options) =>
        guard(connection, () => inner.secureOutbound(connection, options)),
    }
  }

  /** The stream multiplexer for `createLibp2p`: yamux, with rate limits and checks of incoming frames. */
  readonly muxer = (): StreamMuxerFactory => {
    const inner = yamux({
      // links.ts pings every connection.
      enableKeepAlive: false,
      maxInboundStreams: maxStreamsPerConnection,
      maxEarlyStreams: maxStreamsPerConnection,
      streamOptions: { maxStreamWindowSize: maxStreamWindowBytes },
    })()
    return {
      protocol: inner.protocol,
      createStreamMuxer: (connection) => {
        // This listener runs before the muxer's own listener, so it can keep bytes from the muxer.
        this.#limit(connection)
        const muxer = inner.createStreamMuxer(connection)
        const line = new Line()
        setLine(muxer, line)
        const transport = this.#transports.get(connection)
        transport?.addEventListener('message', ({ data }) => line.onReceived(data.byteLength, muxer.getRTT()))
        checkStreams(muxer)
        abortOnFailedWrite(muxer)
        return muxer
      },
    }
  }

  /** Watches `connection`, and closes it if the other peer exceeds a rate limit on streams, pings or bytes. */
  #limit(connection: MessageStream): void {
    const { isMember, onRefused } = this.#options
    const peer = this.#peers.get(connection) ?? ''
    const usage = new FrameUsage()
    connection.addEventListener('message', (event) => {
      const now = systemClock.now()
      const isStranger = !isMember(peer)
      let excess: string | undefined = usage.add(
        event.data,
        isStranger ? strangerAllowance : memberAllowance,
        now,
      )
      if (isStranger && !this.#strangers.take(usage.streams, allStrangersAllowance, now))
        excess ??= 'streams together with other strangers'
      if (excess === undefined) return
      event.stopImmediatePropagation()
      onRefused({ code: 'PEER_FLOOD', peer, what: excess })
      connection.abort(new Error(`too many ${excess}`))
    })
  }
}

/** A resource that `PeerAllowance` limits. */
type Resource = keyof PeerAllowance

const resources = ['streams', 'pings', 'bytes'] as const satisfies readonly Resource[]

/** Counts the resources that the frames of one yamux connection use. */
export class FrameUsage {
  readonly #usage: Record<Resource, LeakyBucket> = {
    streams: new LeakyBucket(),
    pings: new LeakyBucket(),
    bytes: new LeakyBucket(),
  }
  readonly #header = new Uint8Array(headerBytes)
  #headerLength = 0
  /** The number of data bytes before the next header. */
  #dataRemaining = 0
  /** The number of frames that open a stream, counted during the latest call of `add`. Each call starts from 0. */
  #streams = 0
  /** The number of ping frames, counted during the latest call of `add`. */
  #pings = 0

  /** How many of the frames in the latest call of `add` ask to open a new stream. */
  get streams(): number {
    return this.#streams
  }

  /**
   * Counts newly received bytes against the sender's limits on bytes, streams and pings. Returns the name of the limit
   * that is exceeded, if any.
   */
  add(data: Bytes, allowance: PeerAllowance, now: Milliseconds): Resource | undefined {
    this.#streams = 0
    this.#pings = 0
    for (const piece of data instanceof Uint8Array ? [data] : data) this.#read(piece)
    if (this.#dataRemaining > maxYamuxFrameBytes) return 'bytes'
    const amounts = { streams: this.#streams, pings: this.#pings, bytes: data.byteLength }
    return resources.find(
      (resource) => !this.#usage[resource].take(amounts[resource], allowance[resource], now),
    )
  }

  #read(piece: Uint8Array): void {
    for (let i = 0; i < piece.byteLength; ) {
      if (this.#dataRemaining > 0) {
        const taken = Math.min(this.#dataRemaining, piece.byteLength - i)
        this.#dataRemaining -= taken
        i += taken
        continue
      }
      this.#header[this.#headerLength++] = piece[i++] ?? 0
      if (this.#headerLength === headerBytes) this.#count()
    }
  }

  /** Counts the frame whose header has just been read. */
  #count(): void {
    this.#headerLength = 0
    const view = new DataView(this.#header.buffer)
    const type = view.getUint8(1)
    const opens = (view.getUint16(2) & synFlag) !== 0
    if (type === dataFrame) this.#dataRemaining = view.getUint32(8)
    if (type === pingFrame) this.#pings += 1
    else if (opens) this.#streams += 1
  }
}

/** The length of a yamux header: 1 byte version, 1 type, 2 flags, 4 stream id, 4 length. */
const headerBytes = 12
const dataFrame = 0
const pingFrame = 2
const synFlag = 1

/**
 * Checks incoming frames before libp2p decodes them, and aborts a stream whose frames are malformed.
 *
 * Every stream is checked at its start, while the two peers negotiate its protocol. libp2p itself goes on decoding
 * `identify` streams and gossipsub streams, so these two kinds are checked until they close.
 */
function checkStreams(muxer: Muxer): void {
  const { onRemoteStream, onCreateStream } = muxer
  muxer.onRemoteStream = (stream) => {
    checkFrames(stream)
    onRemoteStream.call(muxer, stream)
  }
  muxer.onCreateStream = () => {
    const stream = onCreateStream.call(muxer)
    setLine(stream, lineOf(muxer))
    checkFrames(stream)
    return stream
  }
}

function checkFrames(stream: MuxedStream): void {
  const { onData } = stream
  const check = new FrameCheck()
  const usage = new LeakyBucket()
  stream.onData = (data) => {
    const isGossip = stream.protocol.startsWith('/meshsub/')
    const before = check.frames
    check.countsProposals = !isGossip
    if (!isGossip && stream.protocol !== '' && stream.protocol !== identifyProtocol) stream.onData = onData
    else if (!check.accept(data)) return stream.abort(new Error('a frame without an end to its length'))
    else if (!usage.take(check.frames - before, gossipFrameAllowance, systemClock.now()))
      return stream.abort(new Error('too many frames'))
    onData.call(stream, data)
  }
}

/**
 * Patches `muxer` so that a failed write aborts its streams instead of throwing. An exception would end the process,
 * because yamux writes from microtasks, where no caller can catch it.
 */
function abortOnFailedWrite(muxer: Muxer): void {
  const { send } = muxer
  muxer.send = (data) => {
    try {
      return send.call(muxer, data)
    } catch (cause) {
      // Later, because `abort` writes too.
      queueMicrotask(() => muxer.abort(new Error('the connection is closed', { cause })))
      return false
    }
  }
}
