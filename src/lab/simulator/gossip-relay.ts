/**
 * Relays a message as late as a daemon's gossip does (messaging/relay-times.ts). At its next heartbeats, a member lists the
 * message to some others. A member that lacks the message waits for the sender's own copy, and then requests it.
 */
import {
  gossipHeartbeatMs,
  gossipHeartbeats,
  gossipRequestDelayMs,
  gossipTargets,
} from '../../messaging/relay-times.ts'
import { permutation, seededRandom } from '../../util/prng.ts'
import type { Packet, Transport } from './links.ts'
import type { SimPublication } from './publications.ts'
import type { VirtualClock } from './virtual-clock.ts'

export interface GossipRelayOptions {
  readonly seed: number
  readonly clock: Pick<VirtualClock, 'after' | 'now'>
  readonly transport: Transport
  /** The members to which `via` is connected. */
  readonly neighbours: (via: number) => readonly number[]
  /** Answers the request of `to`. */
  readonly send: (via: number, to: number, publication: SimPublication) => void
}

export function relayByGossip(via: number, publication: SimPublication, options: GossipRelayOptions): void {
  const { seed, clock, transport, neighbours, send } = options
  const { key, from, tagText, reached } = publication
  const notice: Packet = { key: ~key, byteLength: 0, lossy: false, from, tagText }
  const request = (to: number) => {
    if (!reached.has(to)) transport.send(to, via, notice, () => reached.has(to) || send(via, to, publication))
  }
  const list = (heartbeat: number) => {
    if (reached.isComplete) return
    const others = neighbours(via)
    const order = permutation(others.length, seededRandom(seed, 'gossip', via, heartbeat))
    for (const to of Array.from(order.subarray(0, gossipTargets), (i) => others[i] ?? via))
      if (!reached.has(to))
        transport.send(via, to, notice, () => clock.after(gossipRequestDelayMs, () => request(to)))
  }
  const phaseMs = gossipHeartbeatMs * seededRandom(seed, 'heartbeat', via).uniform()
  const next = Math.floor((clock.now() - phaseMs) / gossipHeartbeatMs) + 1
  for (let heartbeat = next; heartbeat < next + gossipHeartbeats; heartbeat++)
    clock.after(phaseMs + heartbeat * gossipHeartbeatMs - clock.now(), () => list(heartbeat))
}
