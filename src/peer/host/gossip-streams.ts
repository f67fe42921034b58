/**
 * Keeps a gossip stream open to every connected member.
 *
 * Version 17 of gossipsub opens its stream only when a peer connects, or opens a stream itself. If the stream or its
 * connection breaks while another connection stays, gossipsub never opens another.
 */
import type { Connection, Libp2p, PeerId, Stream, Topology } from '@libp2p/interface'
import type { Milliseconds } from '../../messaging/mesh.ts'
import { IdleTimer } from '../base/own-time.ts'
import { openConnection } from '../base/stream-io.ts'
import { stretchFactor } from '../base/stretch-factor.ts'
import type { Gater } from '../network/gater.ts'

type Connections = Pick<Libp2p, 'getConnections'>

/** The time for a setup doubles after each failed one, up to this factor. A busy peer needs long, and each repair adds work. */
const maxPatience = 8

interface GossipStreamOptions {
  readonly node: Connections
  readonly gater: Gater
  /** The time between two checks of a member's stream, in a small swarm. */
  readonly timeoutMs: Milliseconds
}

/** Wraps gossipsub's `topology`, so that gossipsub connects to members only, and again whenever its stream is lost. */
export function keepGossipStreams(
  topology: Topology,
  { node, gater, timeoutMs }: GossipStreamOptions,
): Topology {
  const connectionTo = (peer: PeerId) =>
    gater.isMember(peer.toString()) ? openConnection(node, peer) : undefined
  const timers = new Map<string, IdleTimer>()

  const checkLater = (peer: PeerId, patience: number) => {
    const ms = patience * timeoutMs * stretchFactor(timers.size)
    timers.get(peer.toString())?.stop()
    timers.set(peer.toString(), new IdleTimer(ms, () => void check(peer, 2 * patience)).unref())
  }

  /** Members that dial each other at once keep two connections, so a stream on any connection is enough. */
  const check = async (peer: PeerId, patience: number): Promise<void> => {
    const connection = connectionTo(peer)
    if (connection === undefined) return void timers.delete(peer.toString())
    if (hasGossipStream(node, peer) && !isForgotten(node, peer)) return checkLater(peer, 1)
    checkLater(peer, Math.min(patience, maxPatience))
    // The member then opens a new stream too, and repeats its subscriptions, which gossipsub forgets in the next line.
    for (const stream of gossipStreams(node, peer, 'inbound'))
      stream.abort(new Error('gossip is set up again'))
    await topology.onDisconnect?.(peer)
    // gossipsub drops the peer once more when it notices the aborted streams.
    await new Promise((resolve) => setImmediate(resolve))
    await topology.onConnect?.(peer, connection)
  }

  return {
    ...topology,
    async onConnect(peer, connection) {
      if (!gater.isMember(peer.toString())) return
      checkLater(peer, 1)
      await topology.onConnect?.(peer, connection)
    },
    // libp2p reports a disconnection late. If the member is connected again by then, its new gossip streams must stay
    // open.
    async onDisconnect(peer) {
      await (connectionTo(peer) === undefined ? topology.onDisconnect?.(peer) : check(peer, 1))
    },
  }
}

/**
 * Whether this peer has an open gossip stream to `peer`. Checks the connections directly, because gossipsub keeps
 * streams even after their connection has closed.
 */
export function hasGossipStream(node: Connections, peer: PeerId): boolean {
  return gossipStreams(node, peer, 'outbound').some(isWritable)
}

/**
 * Whether gossipsub has dropped the subscriptions of `peer`, as it does when an old connection fails. It then closes
 * only its own half of the member's stream, so the member notices nothing.
 */
function isForgotten(node: Connections, peer: PeerId): boolean {
  const inbound = gossipStreams(node, peer, 'inbound')
  return inbound.length > 0 && !inbound.some(isWritable)
}

const isWritable = ({ writeStatus }: Stream) => writeStatus === 'writable'

function gossipStreams(node: Connections, peer: PeerId, direction: Stream['direction']): readonly Stream[] {
  const isOpen = ({ status }: Connection | Stream) => status === 'open'
  return node
    .getConnections(peer)
    .flatMap((connection) => (isOpen(connection) ? connection.streams : []))
    .filter(
      (stream) => stream.direction === direction && isOpen(stream) && stream.protocol.startsWith('/meshsub/'),
    )
}
