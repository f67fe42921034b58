/** Ways to flood a peer. Each sends as fast as the victim accepts, until its signal aborts or the victim hangs up. */
import { randomBytes } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { setImmediate, setTimeout } from 'node:timers/promises'
import type { Stream } from '@libp2p/interface'
import { encode } from 'it-length-prefixed'
import { hashPayload, payloadDigest } from '../../src/gossip/chunks.ts'
import { encodeRequest } from '../../src/gossip/pull-frames.ts'
import type { Tag } from '../../src/messaging/mesh.ts'
import { unsentBytes } from '../../src/peer/base/internals.ts'
import type { DaemonStatus } from '../../src/results/status/status.ts'
import { type HostilePeer, openSocket, yamuxHeader } from '../../test/harness/hostile-peer.ts'
import type { DatagramPeer } from '../../test/unit/peer/datagram-peer.ts'

export interface FloodContext {
  /** The victim's multiaddr. */
  readonly address: string
  /** Returns a peer that is connected to the victim, as a member or as a stranger. */
  readonly connect: () => Promise<HostilePeer>
  /** The same, for a member that has a key for datagrams. */
  readonly connectUdp: () => Promise<DatagramPeer>
  readonly status: () => Promise<DaemonStatus>
  readonly signal: AbortSignal
}

export type Flood = (context: FloodContext) => Promise<void>

const [data, windowUpdate, ping] = [0, 1, 2]
const [open, reset] = [1, 8]
const tagAt = (step: number): Tag => ({ step, phase: 'gradient', kind: 'value', round: 0 })
const many = (count: number, make: (i: number) => Uint8Array) =>
  Buffer.concat(Array.from({ length: count }, (_, i) => make(i)))
const framed = (bytes: Uint8Array) => encode.single(bytes).subarray()
const onStream = ({ id }: Stream, bytes: Uint8Array) =>
  Buffer.concat([yamuxHeader(data, 0, Number(id), bytes.length), bytes])

/** A flood that sends the same frames of yamux again and again, without regard to the windows of streams. */
function repeating(prepare: (peer: HostilePeer) => Promise<Uint8Array> | Uint8Array): Flood {
  return async ({ connect, signal }) => {
    const peer = await connect()
    const frames = await prepare(peer)
    while (!signal.aborted && peer.muxed(frames)) {
      await setImmediate()
      while (unsentBytes(peer.connection) > 0) await setTimeout(5, undefined, { signal })
    }
  }
}

/** A flood of 16 sockets at a time, from 16 addresses, each of which sends `bytes`. */
function sockets(bytes: Uint8Array): Flood {
  return async ({ address, signal }) => {
    const opened = Array.from({ length: 16 }, (_, i) => openSocket(address, `127.0.0.${i + 2}`).end(bytes))
    await Promise.allSettled(opened.map((socket) => once(socket, 'close', { signal })))
    for (const socket of opened) socket.destroy()
  }
}

const frameFloods: Readonly<Record<string, Flood>> = {
  'streams, reset at once': repeating(() =>
    many(200, (i) => yamuxHeader(windowUpdate, i % 2 ? reset : open, 1001 + i - (i % 2))),
  ),
  pings: repeating(() => many(5_000, (i) => yamuxHeader(ping, open, 0, i))),
  'empty frames': repeating(() => many(5_000, () => yamuxHeader(windowUpdate, 0, 999))),
}

export const strangerFloods: Readonly<Record<string, Flood>> = {
  'sockets with 0xff': sockets(Buffer.alloc(200 * 1024, 0xff)),
  'half handshakes': sockets(
    Buffer.concat([Buffer.from('\x13/multistream/1.0.0\n\x07/noise\n\0\x20'), randomBytes(32)]),
  ),
  'handshakes with new keys': async ({ connect }) => void (await connect()),
  ...frameFloods,
}

function datagrams(bytes: Uint8Array): Flood {
  return async ({ address, signal }) => {
    const port = Number(/tcp\/(\d+)/.exec(address)?.[1])
    const socket = createSocket('udp4')
    socket.connect(port, '127.0.0.1')
    await once(socket, 'connect')
    socket.on('error', () => {})
    for (; !signal.aborted; await setImmediate()) for (let i = 0; i < 256; i++) socket.send(bytes)
    socket.close()
  }
}

export const strangerDatagramFloods: Readonly<Record<string, Flood>> = {
  'UDP, 64 bytes': datagrams(randomBytes(64)),
  'UDP, 65,000 bytes': datagrams(randomBytes(65_000)),
}

export const memberDatagramFloods: Readonly<Record<string, Flood>> = {
  async 'UDP, valid chunks of a far step'({ connectUdp, signal }) {
    const peer = await connectUdp()
    const content = { tag: { ...tagAt(900_000), kind: 'chunk', part: 0 }, payload: new Uint8Array(1_200) }
    for (; !signal.aborted; await setImmediate()) for (let i = 0; i < 256; i++) await peer.send(content)
  },
}

/** A gradient of the demo's model. */
const payload = new Uint8Array(4 * 79_510)
const digest = payloadDigest(hashPayload(payload), payload.length)

export const memberFloods: Readonly<Record<string, Flood>> = {
  ...frameFloods,
  'a frame of 4 GiB': repeating(() => Buffer.concat([yamuxHeader(data, 0, 999, 2 ** 32 - 1), payload])),
  'bytes for no stream': repeating(() => Buffer.concat([yamuxHeader(data, 0, 999, payload.length), payload])),
  'signed announcements': repeating(async (peer) =>
    onStream(
      await peer.open('direct'),
      many(200, (i) =>
        framed(
          peer.announcement(tagAt(900_000 + i), Uint8Array.of(), {
            inline: undefined,
            byteLength: payload.length,
          }),
        ),
      ),
    ),
  ),
  'empty gossip': repeating(async (peer) =>
    onStream(await peer.connection.newStream('/meshsub/1.1.0'), new Uint8Array(60_000)),
  ),
  async 'pulls of one payload'({ connect, status, signal }) {
    const peer = await connect()
    await peer.serve(payload)
    while (!signal.aborted) {
      const tag = tagAt((await status()).step + 3)
      await peer.announce(tag, payload, { inline: undefined })
      const request = encodeRequest({ kind: 'pull', origin: peer.self, tag, digest, firstChunk: 0 })
      for (let i = 0; i < 4; i++)
        await Promise.all(Array.from({ length: 32 }, () => peer.frame('pull', request)))
    }
  },
}
