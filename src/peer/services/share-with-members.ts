/**
 * Shares a value that changes with each member. A call carries the caller's value, and its answer the receiver's.
 *
 * After the last `changed`, each connected member that has ever answered ends up with the current value, in whichever
 * order calls and answers arrive. A round can wait for its whole limit because of one outdated note.
 */
import type { Connection } from '@libp2p/interface'
import type { PeerId } from '../../messaging/mesh.ts'
import type { Host } from '../host/host.ts'
import { type CallProtocol, call, serveCalls } from '../membership/json-call.ts'
import { MemberSender } from '../membership/member-sender.ts'

export interface SharingOptions<Value> {
  readonly valueFor: (peer: PeerId) => Value
  readonly onValue: (peer: PeerId, value: Value) => void
}

export interface Sharing extends Pick<MemberSender, 'connected' | 'settled' | 'close'> {
  /** Answers the calls of members until the host closes. */
  serve(): Promise<void>
  /** Calls the members that lack their current value. Before the first `changed`, this peer only answers. */
  changed(): void
  /** Calls `peer` even without news, to get its value. */
  ask(peer: PeerId): void
}

export function shareWithMembers<Value>(
  host: Host,
  protocol: CallProtocol<Value, Value>,
  { valueFor, onValue }: SharingOptions<Value>,
): Sharing {
  const heard = new Set<PeerId>()
  /** This peer's value in its last call on each connection, as JSON, while the member has been given no other. */
  const told = new WeakMap<Connection, string>()
  /** The member's value in a call that has arrived since this peer's last call began, as JSON. */
  const crossing = new WeakMap<Connection, string>()
  const asked = new WeakSet<Connection>()
  const refusing = new WeakSet<Connection>()
  let hasBegun = false

  const hear = (peer: PeerId, value: Value) => {
    heard.add(peer)
    onValue(peer, value)
    sender.recheck()
  }

  const deliver = async (connection: Connection): Promise<boolean> => {
    const peer: PeerId = connection.remotePeer.toString()
    // A member that lacks the protocol is tried once. If it is only starting, it calls by itself when it is ready.
    const isWanted = hasBegun && (heard.has(peer) || !refusing.has(connection))
    if (!isWanted && !asked.has(connection)) return true

    const value = valueFor(peer)
    const text = JSON.stringify(value)
    if (!asked.has(connection) && told.get(connection) === text) return true

    // Recorded before the call, so that an answer with another value during the call undoes it.
    told.set(connection, text)
    crossing.delete(connection)
    const result = await call(connection, protocol, structuredClone(value))
    if (result.kind !== 'failed') asked.delete(connection)
    if (result.kind === 'unsupported') refusing.add(connection)
    if (result.kind !== 'answered') {
      told.delete(connection)
      return false
    }
    hear(peer, result.answer)

    // Streams overtake each other. If the member's own call said something else, this answer may be the older one.
    const isInDoubt = crossing.has(connection) && crossing.get(connection) !== JSON.stringify(result.answer)
    if (isInDoubt) asked.add(connection)
    return !isInDoubt
  }

  const answer = (theirs: Value, peer: PeerId): Value => {
    hear(peer, theirs)

    const own = valueFor(peer)
    for (const connection of host.links.connections(peer)) {
      crossing.set(connection, JSON.stringify(theirs))
      // The answer replaces the value of the last call. If that value returns, it must be sent again.
      if (told.get(connection) !== JSON.stringify(own)) told.delete(connection)
    }
    return own
  }

  const sender = new MemberSender(host, { isReceiver: (peer) => host.gater.isMember(peer), deliver })

  // A member's last value may have come over the closed connection: an older one, or that of a second process with its
  // key (daemon/run/announce-early.ts). A call on the remaining ones corrects both sides.
  host.node.addEventListener('connection:close', ({ detail }) => {
    for (const connection of host.node.getConnections(detail.remotePeer)) {
      told.delete(connection)
      sender.update(connection)
    }
  })

  return {
    serve: () => serveCalls(host, protocol, answer),
    changed() {
      hasBegun = true
      sender.updateAll()
    },
    ask(peer) {
      for (const connection of host.links.connections(peer)) {
        if (asked.has(connection)) continue
        asked.add(connection)
        sender.update(connection)
      }
    },
    connected: () => sender.connected(),
    settled: (signal, options) => sender.settled(signal, options),
    close: () => sender.close(),
  }
}
