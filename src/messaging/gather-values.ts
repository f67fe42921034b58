/** The parts of an exchange that do not depend on how it waits. */
import { type Decoder, decodeDelivery } from './codec.ts'
import type { ExchangeResult } from './exchange-types.ts'
import type { Delivery, Mesh, PeerId, Tag } from './mesh.ts'

/** Holds the values of one exchange, however it waits. */
export function gatherValues<T>(mesh: Pick<Mesh, 'blame'>, codec: Decoder<T>) {
  const received = new Map<PeerId, T>()
  const invalid = new Set<PeerId>()
  /** Returns whether the value is valid. Otherwise its sender is blamed. */
  const add = (delivery: Delivery): boolean => {
    const { from, tag } = delivery
    const decoded = decodeDelivery(codec, delivery)
    if ('value' in decoded) received.set(from, decoded.value)
    else {
      invalid.add(from)
      mesh.blame({ peer: from, kind: decoded.fault, tag })
    }
    return 'value' in decoded
  }
  const resultOf = (senders: readonly PeerId[]): ExchangeResult<T> => ({
    received: senders.flatMap((peer) => (received.has(peer) ? { peer, value: received.get(peer) as T } : [])),
    missing: senders.filter((peer) => !received.has(peer)),
    invalid: senders.filter((peer) => invalid.has(peer)),
  })
  return { received, invalid, add, resultOf }
}

/** Asks these peers for their messages, in case gossip lost them. The answers arrive through `listen`. */
export function askDirectly(mesh: Mesh, tag: Tag, peers: readonly PeerId[], signal: AbortSignal): void {
  for (const peer of peers) mesh.ask(peer, tag, { isResultUnused: true, signal }).catch(() => {})
}
