/** Helpers for tests with several members in one process, connected over loopback. */

import { createHash, randomBytes } from 'node:crypto'
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey, peerIdFromString } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'
import type { InboxLimits } from '../../../src/messaging/inbox.ts'
import type { DescribeTag, Fault, Member, PeerId } from '../../../src/messaging/mesh.ts'
import type { DatagramOptions } from '../../../src/peer/datagrams/datagrams.ts'
import type { ConnectionRefusal } from '../../../src/peer/errors.ts'
import { createHost, type Host } from '../../../src/peer/host/host.ts'
import { createLibp2pMesh, type Libp2pMesh } from '../../../src/peer/libp2p-mesh.ts'
import type { HostLimits } from '../../../src/peer/limits/connections.ts'
import type { WireLimits } from '../../../src/peer/limits/pulls.ts'
import type { PayloadMemory } from '../../../src/peer/pull/payload.ts'
import type { ScratchSpace } from '../../../src/util/stored-data.ts'

export interface Key {
  readonly key: Ed25519PrivateKey
  readonly peer: PeerId
}

export async function newKey(): Promise<Key> {
  // In virtual time, `randomBytes` follows the seed.
  const key = await generateKeyPairFromSeed('Ed25519', randomBytes(32))
  return { key, peer: peerIdFromPrivateKey(key).toString() }
}

/** `n` keys in the order of their peer ids. */
export async function newKeys(n: number): Promise<readonly Key[]> {
  const keys = await Promise.all(Array.from({ length: n }, newKey))
  return keys.sort((a, b) => (a.peer < b.peer ? -1 : 1))
}

export interface Roster {
  readonly digest: Uint8Array
  readonly members: readonly Member[]
}

export function rosterOf(keys: readonly Key[]): Roster {
  const peers = keys.map(({ peer }) => peer)
  return {
    digest: createHash('sha256').update(peers.join(' ')).digest(),
    members: peers.map((peer) => ({ peer, role: 'worker' })),
  }
}

export interface Node {
  readonly host: Host
  readonly mesh: Libp2pMesh
  readonly faults: Fault[]
  readonly dropped: Fault[]
  readonly refusals: ConnectionRefusal[]
}

export interface NodeOptions {
  /** False for a node that only dials out. @default '/ip4/127.0.0.1/tcp/0' */
  readonly listen?: string | false
  readonly datagrams?: boolean | DatagramOptions
  readonly hostLimits?: Partial<HostLimits>
  readonly describe: DescribeTag
  readonly limits?: InboxLimits
  readonly wire?: Partial<WireLimits>
  readonly f?: number
  readonly memory?: PayloadMemory
  readonly scratch?: ScratchSpace | undefined
  readonly onTooFarBehind?: (step: number) => void
}

export const roomyLimits: InboxLimits = {
  window: 4,
  maxPendingPerPeer: 1000,
  maxPendingBytesPerPeer: 1 << 30,
}

export async function startNode(
  { key }: Key,
  roster: Roster,
  { listen = '/ip4/127.0.0.1/tcp/0', limits = roomyLimits, f = 1, hostLimits = {}, ...options }: NodeOptions,
): Promise<Node> {
  const faults: Fault[] = []
  const dropped: Fault[] = []
  const refusals: ConnectionRefusal[] = []
  const onRefused = (refusal: ConnectionRefusal) => refusals.push(refusal)
  const host = await createHost({ key, listen: listen ? [listen] : [], onRefused, limits: hostLimits })
  const peers = new Set(roster.members.map(({ peer }) => peer))
  host.setMembers((peer) => peers.has(peer))
  const onFault = (fault: Fault) => faults.push(fault)
  const onDropped = (fault: Fault) => dropped.push(fault)
  const mesh = await createLibp2pMesh({
    host,
    roster,
    limits,
    f: () => f,
    onFault,
    onDropped,
    ...options,
  })
  return { host, mesh, faults, dropped, refusals }
}

/** Connects two hosts. Resolves when both know it. */
export async function connect(a: Host, b: Host): Promise<void> {
  // libp2p gives a dial 6 s of wall time, whatever the hosts' `handshakeTimeoutMs`.
  const { dialQueue } = Reflect.get(a.node, 'components').connectionManager
  Object.assign(dialQueue, { dialTimeout: 60_000, addressDialTimeout: 60_000 })
  const seen = eventually(b, () => isConnected(b, a.self))
  await a.node.dial(b.addresses().map((address) => multiaddr(address)))
  await seen
}

/** Resolves when a node can send datagrams to `count` others. */
export async function reaches({ mesh }: Node, count: number): Promise<void> {
  while ((mesh.datagrams()?.reached.length ?? 0) < count) await mesh.clock.sleep(5)
}

/** Disconnects two hosts. Resolves when both know it. */
export async function disconnect(a: Host, b: Host): Promise<void> {
  const seen = Promise.all([
    eventually(a, () => !isConnected(a, b.self)),
    eventually(b, () => !isConnected(b, a.self)),
  ])
  await a.node.hangUp(peerIdFromString(b.self))
  await seen
}

export async function connectAll(hosts: readonly Host[]): Promise<void> {
  // All hosts share one thread. On a busy machine, all handshakes at once would exceed the time limit of each.
  for (const [i, a] of hosts.entries()) await Promise.all(hosts.slice(i + 1).map((b) => connect(a, b)))
}

export async function stop(nodes: readonly Node[]): Promise<void> {
  await Promise.all(nodes.map(({ mesh }) => mesh.close()))
  await Promise.all(nodes.map(({ host }) => host.close()))
}

export function isConnected(host: Host, peer: PeerId): boolean {
  return host.node.getConnections(peerIdFromString(peer)).some(({ status }) => status === 'open')
}

/** Resolves when `condition` holds. It is checked after every change of the host's connections. */
export async function eventually(host: Host, condition: () => boolean): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const look = () => {
    if (condition()) resolve()
  }
  host.node.addEventListener('connection:open', look)
  host.node.addEventListener('connection:close', look)
  look()
  await promise
  host.node.removeEventListener('connection:open', look)
  host.node.removeEventListener('connection:close', look)
}
