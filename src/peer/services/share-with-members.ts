/** Shares a value that changes with each member. A call carries the caller's value, and its answer the receiver's. */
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
  /** The value of the last call on each connection, as JSON, if that call was answered. */
  const told = new WeakMap<Connection, string>()
  const asked = new WeakSet<Connection>()
  const refusing = new WeakSet<Connection>()
  let hasBegun = false
  const hear = (peer: PeerId, value: Value) => {
    heard.add(peer)
    onValue(peer, value)
    sender.recheck()
  }
  const sender = new MemberSender(host, {
    isReceiver: (peer) => host.gater.isMember(peer),
    async deliver(connection) {
      const peer: PeerId = connection.remotePeer.toString()
      // A member that lacks the protocol is tried once. If it is only starting, it calls by itself when it is ready.
      const isWanted = hasBegun && (heard.has(peer) || !refusing.has(connection))
      if (!isWanted && !asked.has(connection)) return true
      const value = valueFor(peer)
      const text = JSON.stringify(value)
      if (!asked.has(connection) && told.get(connection) === text) return true
      told.delete(connection)
      const result = await call(connection, protocol, value)
      if (result.kind === 'failed') return false
      asked.delete(connection)
      if (result.kind === 'unsupported') {
        refusing.add(connection)
        return false
      }
      told.set(connection, text)
      hear(peer, result.answer)
      return true
    },
  })
  return {
    serve: () =>
      serveCalls(host, protocol, (value, peer) => {
        hear(peer, value)
        return valueFor(peer)
      }),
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
