/**
 * Hole punching: connects two members directly, although both are behind NATs. They exchange their public addresses
 * through a relay, and then dial each other at the same moment. Each NAT treats the other member's packets as replies,
 * and TCP merges the two attempts into one connection. The messages are those of DCUtR
 * (https://github.com/libp2p/specs/blob/master/relay/DCUtR.md).
 *
 * Node.js cannot dial from a port on which it listens. So each attempt uses a new port, and works only if both NATs
 * preserve port numbers.
 *
 * Both NATs must also drop unexpected packets silently.
 */
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import type { Identify } from '@libp2p/identify'
import type { Connection, Libp2p, MultiaddrConnection, Stream, Upgrader } from '@libp2p/interface'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { componentsOf, transportOf } from '../base/internals.ts'
import { LeakyBucket } from '../base/leaky-bucket.ts'
import { systemClock } from '../base/system.ts'
import { maxConnectionsPerMember } from '../limits/connections.ts'
import { dialRequestAllowance } from '../limits/network.ts'
import { dialableAddresses, endpointOf, relayOf, tcpAddress, transportFor } from './addresses.ts'
import { abortOnError, receiveMessage, requireBytesField, sendMessage } from './control-messages.ts'
import { withTimeout } from './dial-first.ts'
import type { Gater } from './gater.ts'
import { directConnection } from './relay.ts'

type Node = Libp2p<{ identify: Identify }>

export const punchProtocol = '/libp2p/dcutr'
/**
 * The type codes of the hole-punch messages CONNECT and SYNC. Protobuf field 1 holds the type, and field 2 the sender's
 * address.
 */
const [connect, sync] = [100, 300]
const punchTimeoutMs: Milliseconds = 8_000

const punched = new WeakSet<MultiaddrConnection>()

export function isPunched(connection: Connection): boolean {
  return punched.has(transportOf(connection))
}

/** Tries to open a direct connection to the member at the other end of the relayed connection `circuit`. */
export function punchHole(node: Node, circuit: Connection, parent: AbortSignal): Promise<void> {
  return withTimeout(punchTimeoutMs, parent, async (signal) => {
    const stream = await circuit.newStream(punchProtocol, { signal })
    await abortOnError(stream, async () => {
      const own = await publicAddress(node, circuit, signal)
      const sentAt = systemClock.now()
      sendMessage(stream, { 1: connect, 2: own.bytes })
      const theirs = await receiveAddress(stream, circuit, signal)
      sendMessage(stream, { 1: sync })
      await systemClock.sleep((systemClock.now() - sentAt) / 2, { signal })
      await dialFrom(node, own, theirs, 'inbound', signal)
      await stream.close({ signal })
    })
  })
}

/** Answers members that try to replace a relayed connection with a direct one. `closing` aborts these attempts. */
export function answerPunches(node: Node, gater: Gater, closing: AbortSignal): Promise<void> {
  const usages = new Map<PeerId, LeakyBucket>()
  const answer = (stream: Stream, circuit: Connection) =>
    withTimeout(punchTimeoutMs, closing, async (signal) => {
      const peer: PeerId = circuit.remotePeer.toString()
      const usage = usages.get(peer) ?? new LeakyBucket()
      usages.set(peer, usage)
      if (!usage.take(1, dialRequestAllowance, systemClock.now())) throw new Error('too many attempts')
      // A punched connection is an outgoing one, which the gater does not count.
      if (node.getConnections(circuit.remotePeer).length >= maxConnectionsPerMember)
        throw new Error('too many connections')
      const own = await publicAddress(node, circuit, signal)
      const theirs = await receiveAddress(stream, circuit, signal)
      sendMessage(stream, { 1: connect, 2: own.bytes })
      if ((await receiveMessage(stream, signal))[1] !== sync) throw new Error('SYNC is missing')
      await dialFrom(node, own, theirs, 'outbound', signal)
      await stream.close({ signal })
    })
  return node.handle(punchProtocol, gater.membersOnly(answer), { maxInboundStreams: 1 })
}

/**
 * Pending requests that ask a relay for this peer's public address (libp2p's identify protocol). Concurrent hole
 * punches share a request, because libp2p allows only one at a time on a connection.
 */
const observations = new WeakMap<Connection, ReturnType<Identify['identify']>>()

/**
 * Returns this peer's address for a hole punch: its public IP address, as the relay reports it, and a free port. A
 * relay that lies about the IP address makes the hole punch fail.
 */
async function publicAddress(node: Node, circuit: Connection, signal: AbortSignal): Promise<Multiaddr> {
  const relay = relayOf(circuit)
  if (relay === undefined) throw new Error('the connection is direct already')
  const toRelay = directConnection(node, relay)
  const observation =
    observations.get(toRelay) ??
    node.services.identify.identify(toRelay, { signal }).finally(() => observations.delete(toRelay))
  observations.set(toRelay, observation)
  const { observedAddr } = await observation
  if (observedAddr === undefined) throw new Error('the relay does not tell the address of this member')
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  server.close()
  return tcpAddress(endpointOf(observedAddr).host, port)
}

async function receiveAddress(stream: Stream, circuit: Connection, signal: AbortSignal): Promise<Multiaddr> {
  const message = await receiveMessage(stream, signal)
  const address = multiaddr(requireBytesField(message, 2))
  const [allowed] = dialableAddresses(circuit.remotePeer.toString(), [address.toString()], false)
  if (message[1] !== connect || allowed === undefined || transportFor(address) !== 'tcp')
    throw new Error('the member names no address that may be dialled')
  return multiaddr(allowed)
}

/**
 * Opens a TCP connection to the other member from a given local port.
 *
 * @param own this peer's public address. Only its port is used, as the local port
 * @param theirs the address to dial
 * @param direction `outbound` if this peer starts the handshake, `inbound` if it responds. The caller must choose,
 *   because in a hole punch both members dial
 */
async function dialFrom(
  node: Node,
  own: Multiaddr,
  theirs: Multiaddr,
  direction: Connection['direction'],
  signal: AbortSignal,
): Promise<void> {
  const { transportManager, upgrader: inner } = componentsOf(node)
  const upgradeOutbound = (socket: MultiaddrConnection) => {
    punched.add(socket)
    socket.direction = direction
    return direction === 'inbound'
      ? inner.upgradeInbound(socket, { signal })
      : inner.upgradeOutbound(socket, { signal })
  }
  const upgrader: Upgrader = Object.assign(Object.create(inner), { upgradeOutbound })
  // The TCP transport passes its options on to `net.connect`.
  const options = { upgrader, signal, localPort: endpointOf(own).port }
  await transportManager.dialTransportForMultiaddr(theirs)?.dial(theirs, options)
}
