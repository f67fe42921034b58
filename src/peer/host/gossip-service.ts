/** Attaches gossipsub to the host so that it talks only to members, and never sees strangers. */
import type { GossipSub, GossipSubComponents } from '@chainsafe/libp2p-gossipsub'
import type { Topology } from '@libp2p/interface'
import { createGossipsub } from '../../gossip/gossipsub.ts'
import type { Milliseconds } from '../../messaging/mesh.ts'
import { openStreamsInParallel } from '../base/internals.ts'
import type { Gater } from '../network/gater.ts'
import { paceHeartbeats } from './gossip-heartbeats.ts'
import { delayRequests } from './gossip-requests.ts'
import { keepGossipStreams } from './gossip-streams.ts'

export interface MembersGossipsubOptions {
  /** The topics that this peer is subscribed to. */
  readonly openTopics: ReadonlySet<string>
  readonly gater: Gater
  readonly gossipTimeoutMs: Milliseconds
}

/** Returns the gossip service for `createLibp2p`. */
export function membersGossipsub({ openTopics, gater, gossipTimeoutMs }: MembersGossipsubOptions) {
  return (components: GossipSubComponents): GossipSub => {
    const forMembers = {
      privateKey: components.privateKey,
      peerId: components.peerId,
      peerStore: components.peerStore,
      connectionManager: components.connectionManager,
      logger: components.logger,
      registrar: membersRegistrar(components, gater, gossipTimeoutMs),
    }
    const gossip = createGossipsub(forMembers, openTopics)
    delayRequests(gossip, openTopics)
    paceHeartbeats(gossip)
    openStreamsInParallel(gossip)
    return gossip
  }
}

type Registrar = GossipSubComponents['registrar']

/**
 * Wraps libp2p's registrar so that gossipsub sees only members. gossipsub learns about all peers and streams from the
 * registrar.
 */
function membersRegistrar(
  { registrar, connectionManager }: Pick<GossipSubComponents, 'registrar' | 'connectionManager'>,
  gater: Gater,
  gossipTimeoutMs: Milliseconds,
): Registrar {
  const options = { node: connectionManager, gater, timeoutMs: gossipTimeoutMs }
  // gossipsub registers the same topology for each version of its protocol.
  const wrapped = new Map<Topology, Topology>()
  const forMembers = (topology: Topology): Topology => {
    const kept = wrapped.get(topology) ?? keepGossipStreams(topology, options)
    wrapped.set(topology, kept)
    return kept
  }
  return {
    handle: (protocol, handler, options) => registrar.handle(protocol, gater.membersOnly(handler), options),
    register: (protocol, topology, options) => registrar.register(protocol, forMembers(topology), options),
    unhandle: (protocol, options) => registrar.unhandle(protocol, options),
    unregister: (id) => registrar.unregister(id),
    getProtocols: () => registrar.getProtocols(),
    getHandler: (protocol) => registrar.getHandler(protocol),
    use: registrar.use.bind(registrar),
    unuse: registrar.unuse.bind(registrar),
    getMiddleware: (protocol) => registrar.getMiddleware(protocol),
    getTopologies: (protocol) => registrar.getTopologies(protocol),
  }
}
