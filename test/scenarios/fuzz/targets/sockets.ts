/**
 * The decoders of libraries, in a running peer on loopback: multistream-select, Noise, HTTP, WebSockets, yamux, identify and
 * gossipsub. Also the streams of relays and of the mesh. The peer may hang up. It must not crash, hang or fill its memory.
 */
import { setTimeout } from 'node:timers/promises'
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import type { Stream } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { protocolId } from '../../../../src/gossip/wire.ts'
import { bytes as codec } from '../../../../src/messaging/codec.ts'
import { componentsOf } from '../../../../src/peer/base/internals.ts'
import { createHost } from '../../../../src/peer/host/host.ts'
import { createLibp2pMesh } from '../../../../src/peer/libp2p-mesh.ts'
import { hopProtocol, stopProtocol } from '../../../../src/peer/network/relay.ts'
import { openSocket, unlimitedWork } from '../../../harness/hostile-peer.ts'
import { roomyLimits, rosterOf } from '../../../unit/peer/loopback.ts'
import { oneOf, type Target } from '../target.ts'

/** The keys are fixed, because inputs contain the attacker's key and signature. */
async function fixedKey(seed: number) {
  const key = await generateKeyPairFromSeed('Ed25519', new Uint8Array(32).fill(seed))
  return { key, peer: peerIdFromPrivateKey(key).toString() }
}

const keys = [await fixedKey(1), await fixedKey(2)] as const
const limits = { ...unlimitedWork, handshakeTimeoutMs: 600_000 }
const listen = ['/ip4/127.0.0.1/tcp/0', '/ip4/127.0.0.1/tcp/0/ws']
const victim = await createHost({ key: keys[0].key, listen, limits })
const attacker = await createHost({ key: keys[1].key, listen: [], limits })
for (const host of [victim, attacker]) host.setMembers(() => true)
// No address in an input may be dialled.
for (const transport of componentsOf(victim.node).transportManager.getTransports())
  transport.dial = () => Promise.reject(new Error('the victim dials nobody'))
const mesh = await createLibp2pMesh({
  host: victim,
  roster: { ...rosterOf(keys), digest: new Uint8Array(32) },
  limits: roomyLimits,
  describe: () => ({ maxBytes: 1 << 20, codec, audience: 'all' }),
  f: () => 0,
})
const addresses = victim.node.getMultiaddrs()
const tcp = addresses.filter((address) => !`${address}`.includes('/ws'))
const webSocket = addresses.filter((address) => !tcp.includes(address))

/** Ends both peers. */
export async function close(): Promise<void> {
  await mesh.close()
  await Promise.all([victim.close(), attacker.close()])
}

/** Many inputs get no answer. The victim handles them during this pause, or during the next input. */
const settle = () => setTimeout(2)
let sockets = 0

/** Sends the input on a new socket. It counts as accepted if the victim answers. */
const onSocket =
  (address: string, greeting = ''): Target =>
  async (bytes) => {
    // The victim limits the sockets per second of each address.
    const socket = openSocket(address, `127.0.0.${2 + (sockets++ % 250)}`)
    socket.write(greeting, 'latin1')
    await settle()
    socket.write(bytes)
    await settle()
    socket.destroy()
    return socket.bytesRead > 0
  }

/** Sends the input on a new stream. It counts as accepted unless the victim resets the stream. */
const onStream =
  (protocol: string): Target =>
  async (bytes) => {
    const stream = await attacker.node.dialProtocol(tcp, protocol).catch(() => undefined)
    if (stream?.writeStatus === 'writable') stream.send(bytes)
    await settle()
    const isOpen = stream?.status === 'open'
    stream?.abort(new Error('the input has ended'))
    return isOpen
  }

/** Sends the input as frames of yamux. Half a frame would swallow the next input, so the connection ends. */
async function onConnection(bytes: Buffer): Promise<boolean> {
  const connection = await attacker.node.dial(tcp).catch(() => undefined)
  if (connection?.status !== 'open') return false
  Reflect.get(connection, 'muxer').maConn.send(bytes)
  await settle()
  const isOpen = connection.status === 'open'
  connection.abort(new Error('the input has ended'))
  return isOpen
}

async function asIdentity(bytes: Buffer): Promise<boolean> {
  const answer = (stream: Stream) => {
    stream.send(bytes)
    return stream.close()
  }
  await attacker.node.handle('/ipfs/id/1.0.0', answer, { force: true })
  await attacker.node.dial(tcp).catch(() => {})
  const { node } = victim
  const results = await Promise.allSettled(
    node.getConnections().map((one) => node.services.identify.identify(one)),
  )
  return results.some(({ status }) => status === 'fulfilled')
}

const upgrade = `GET / HTTP/1.1
Host: peer
Connection: Upgrade
Upgrade: websocket
Sec-WebSocket-Version: 13
Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==

`.replaceAll('\n', '\r\n')

export const fuzz = oneOf(
  onSocket(`${tcp}`),
  onSocket(`${webSocket}`),
  onSocket(`${webSocket}`, upgrade),
  onConnection,
  asIdentity,
  ...['/meshsub/1.2.0', hopProtocol.protocol, stopProtocol.protocol].map(onStream),
  ...(['dial-back', 'direct', 'pull', 'hello'] as const).map((name) => onStream(protocolId(name))),
)
