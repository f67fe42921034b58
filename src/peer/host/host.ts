/**
 * The host: one libp2p node with TCP, WebSockets, relays, Noise, yamux, identify and gossipsub. The host also has an
 * access filter, the gater (gater.ts), which decides who may connect and open streams.
 *
 * The host does not know the roster. Other modules tell the host who is a member, and add the protocols for
 * admission and messages.
 */

import { setMaxListeners } from 'node:events'
import type { GossipSub } from '@chainsafe/libp2p-gossipsub'
import { type Identify, identify } from '@libp2p/identify'
import type { Ed25519PrivateKey, Libp2p, PeerId as Libp2pPeerId } from '@libp2p/interface'
import { tcp } from '@libp2p/tcp'
import { createLibp2p } from 'libp2p'
import type { Sign } from '../../gossip/announcement.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { type ByteCounts, SocketMeter } from '../base/traffic.ts'
import { UploadShares } from '../base/upload-shares.ts'
import { WorkBudget } from '../base/work-budget.ts'
import type { ConnectionRefusal } from '../errors.ts'
import { createSigner } from '../identity.ts'
import {
  defaultHostLimits,
  type HostLimits,
  maxConnections,
  maxConnectionsPerSecondPerHost,
} from '../limits/connections.ts'
import { ownAddresses } from '../network/address-scope.ts'
import { lookupDialable } from '../network/addresses.ts'
import type { Certificate } from '../network/certificate.ts'
import { answerDialBacks } from '../network/dial-back.ts'
import { Gater } from '../network/gater.ts'
import { answerPunches } from '../network/hole-punch.ts'
import { Links } from '../network/links.ts'
import { Relay } from '../network/relay.ts'
import { webSockets } from '../network/websocket-transport.ts'
import { ConnectionGuard } from './connection-guard.ts'
import { membersGossipsub } from './gossip-service.ts'
import { batchWrites, quietLogging } from './libp2p-tuning.ts'
import { listenFailure } from './listen-failure.ts'

export interface HostOptions {
  readonly key: Ed25519PrivateKey
  /**
   * Multiaddrs to listen on, for example `/ip4/0.0.0.0/tcp/4001`. With port 0, the operating system chooses a free
   * port. Without an address, this peer only dials out.
   */
  readonly listen: readonly string[]
  /**
   * Multiaddrs that other peers should dial.
   * @default the multiaddrs in `listen`
   */
  readonly announce?: readonly string[]
  /**
   * The certificate for addresses that end in `/tls/ws`.
   * @default a self-signed one
   */
  readonly certificate?: Certificate | undefined
  /**
   * Called for each refused connection and stream. Strangers can cause any number of calls, so the function must limit
   * what it logs.
   */
  readonly onRefused?: (refusal: ConnectionRefusal) => void
  readonly limits?: Partial<HostLimits>
}

type Services = { identify: Identify; gossip: GossipSub }

export interface Host {
  readonly self: PeerId
  readonly node: Libp2p<Services>
  readonly gater: Gater
  readonly meter: SocketMeter
  readonly work: WorkBudget
  readonly uploads: UploadShares
  readonly relay: Relay
  readonly links: Links
  /**
   * The multiaddrs that a router forwards to this peer (port forwarding). They are announced along with the `listen`
   * addresses.
   */
  readonly forwarded: Set<string>
  /** The multiaddrs from `HostOptions.listen`. */
  readonly listen: readonly string[]
  /** The gossip topics from which this peer accepts messages. */
  readonly openTopics: Set<string>
  /** Signs with this peer's key. */
  readonly sign: Sign
  /** The multiaddrs at which other peers can reach this peer. Each multiaddr ends in this peer's id. */
  addresses(): readonly string[]
  /** Sets the function that decides who is a member. Members may use every protocol and stay connected. */
  setMembers(isMember: (peer: PeerId) => boolean): void
  /**
   * Makes gossipsub discover new members, by running libp2p's identify protocol again. A peer that connected as a
   * stranger is otherwise hidden from gossipsub.
   */
  identifyMembers(): Promise<void>
  /** The bytes that the sockets of this host have received and sent, encryption and framing included. */
  bytes(): ByteCounts
  close(): Promise<void>
}

/** Starts a host. Rejects with PEER_CANNOT_LISTEN. */
export async function createHost(options: HostOptions): Promise<Host> {
  const meter = new SocketMeter()
  const openTopics = new Set<string>()
  const limits: HostLimits = { ...defaultHostLimits, ...options.limits }
  const gater = new Gater({ ...limits, meter, onRefused: options.onRefused ?? (() => {}) })
  const work = new WorkBudget(limits.workPerSecondMs, (peer) => gater.isMember(peer))
  const forwarded = new Set<string>()
  const node = await createNode(options, limits, gater, work, openTopics, forwarded)
  const relay = new Relay({ ...limits, node, gater, work })
  const closing = new AbortController()
  setMaxListeners(0, closing.signal)
  await relay.open()
  if (options.listen.length > 0) {
    await answerPunches(node, gater, closing.signal)
    await answerDialBacks(node, closing.signal)
  }
  node.addEventListener('connection:open', ({ detail }) => {
    if (detail.direction === 'inbound' && !gater.isMember(detail.remotePeer.toString()))
      gater.watchStranger(detail)
  })
  // gossipsub has one stream to each member. If the connection of that stream closes and the member has another
  // connection, gossipsub must open a stream there.
  node.addEventListener(
    'connection:close',
    ({ detail }) => void identifyMembers(node, gater, detail.remotePeer),
  )
  // identify stores data about every stranger. The number of strangers is unlimited, so the data is deleted when they
  // leave.
  node.addEventListener('peer:disconnect', ({ detail }) => {
    if (!gater.isMember(detail.toString())) void node.peerStore.delete(detail).catch(() => {})
  })
  try {
    await node.start()
  } catch (cause) {
    await node.stop()
    throw listenFailure(options.listen, cause)
  }
  const links = new Links(node, (peer) => gater.isMember(peer))
  return {
    self: node.peerId.toString(),
    node,
    gater,
    meter,
    work,
    uploads: new UploadShares(),
    relay,
    links,
    forwarded,
    listen: options.listen,
    openTopics,
    sign: createSigner(options.key),
    addresses: () => node.getMultiaddrs().map((address) => address.toString()),
    setMembers: (isMember) => gater.setMembers(isMember),
    identifyMembers: () => identifyMembers(node, gater),
    bytes: () => meter.bytes(),
    async close() {
      closing.abort()
      links.close()
      gater.close()
      await node.stop()
    },
  }
}

async function createNode(
  { key, listen, announce = [], certificate, onRefused = () => {} }: HostOptions,
  { handshakeTimeoutMs, gossipTimeoutMs }: HostLimits,
  gater: Gater,
  work: WorkBudget,
  openTopics: ReadonlySet<string>,
  forwarded: ReadonlySet<string>,
) {
  const guard = new ConnectionGuard({ isMember: (peer) => gater.isMember(peer), work, onRefused })
  const listenOpts = { noDelay: true, blockList: work.blockList }
  const dialOpts = { noDelay: true, lookup: lookupDialable }
  const node: Libp2p<Services> = await createLibp2p<Services>({
    ...quietLogging,
    start: false,
    privateKey: key,
    addresses: {
      listen: [...listen],
      announce: [...announce],
      announceFilter: (given) => (announce.length > 0 ? given : ownAddresses(node, forwarded)),
    },
    transports: [
      tcp({ listenOpts, dialOpts }),
      await webSockets(listen, { certificate, blockList: work.blockList }),
    ],
    // Noise is the only choice, so a connection without encryption is refused.
    connectionEncrypters: [guard.encrypter],
    streamMuxers: [guard.muxer],
    connectionGater: gater,
    connectionManager: {
      maxConnections,
      inboundConnectionThreshold: maxConnectionsPerSecondPerHost,
      // The gater limits pending connections, so that one remote host cannot use up all places.
      maxIncomingPendingConnections: Number.POSITIVE_INFINITY,
      inboundUpgradeTimeout: handshakeTimeoutMs,
      // connections.ts dials members again, for as long as it takes.
      reconnectRetries: 0,
    },
    // links.ts notices dead connections, without a stream for each ping.
    connectionMonitor: { enabled: false },
    services: {
      identify: identify(),
      gossip: membersGossipsub({ openTopics, gater, gossipTimeoutMs }),
    },
  })
  node.addEventListener('connection:open', ({ detail }) => batchWrites(detail))
  return node
}

/**
 * Lets gossipsub discover the connected members, or only `peer` if given, by running libp2p's identify protocol.
 * Failures are ignored: a member that gossipsub has not discovered gets its announcements over direct streams.
 */
async function identifyMembers(node: Libp2p<Services>, gater: Gater, peer?: Libp2pPeerId): Promise<void> {
  const connections = node
    .getConnections(peer)
    .filter(({ status, remotePeer }) => status === 'open' && gater.isMember(remotePeer.toString()))
  await Promise.allSettled(connections.map((connection) => node.services.identify.identify(connection)))
}
