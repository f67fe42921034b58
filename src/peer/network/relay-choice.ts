/**
 * Chooses the relay for a pair of members. Each pair ranks the relays by a hash of the three peer ids (rendezvous
 * hashing). So both members prefer the same relay, the pairs spread evenly, and a relay that comes or goes moves only
 * its own pairs.
 */
import type { Connection, Libp2p } from '@libp2p/interface'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { sha256 } from '../../util/digest.ts'
import { relayOf } from './addresses.ts'
import { isPunched } from './hole-punch.ts'

/** Sorts `relays` for the pair of `a` and `b`, the preferred one first. The order of `a` and `b` does not matter. */
export function rankRelays(a: PeerId, b: PeerId, relays: Iterable<PeerId>): PeerId[] {
  const pair = [a, b].sort().join(' ')
  return Array.from(relays, (relay) => ({ relay, hash: sha256(Buffer.from(`${pair} ${relay}`)) }))
    .sort((one, other) => Buffer.compare(one.hash, other.hash))
    .map(({ relay }) => relay)
}

/** The members to which this peer is directly connected. Any of them can relay. */
export interface Neighbours {
  /** Those that this peer has dialled or that name an address. Other members are probably connected to them too. */
  readonly reachable: readonly PeerId[]
  readonly others: readonly PeerId[]
}

export function neighboursOf(
  node: Pick<Libp2p, 'getConnections'>,
  isMember: (peer: PeerId) => boolean,
  hasAddress: (connection: Connection) => boolean,
): Neighbours {
  const peersOf = (connections: readonly Connection[]) =>
    new Set(connections.map(({ remotePeer }) => remotePeer.toString()).filter(isMember))
  const isReachable = (one: Connection) =>
    !isPunched(one) && (one.direction === 'outbound' || hasAddress(one))
  const direct = node.getConnections().filter((one) => one.status === 'open' && relayOf(one) === undefined)
  const reachable = peersOf(direct.filter(isReachable))
  return { reachable: [...reachable], others: [...peersOf(direct)].filter((peer) => !reachable.has(peer)) }
}

/** How long a pair avoids a relay that it has left. A faulty relay can therefore disturb a pair only this often. */
export const avoidRelayMs: Milliseconds = 300_000

/** The relays of one pair, and the pair's experience with them. */
export class RelayChoice {
  readonly #self: PeerId
  readonly #peer: PeerId
  readonly #now: () => Milliseconds
  readonly #usedAt = new Map<PeerId, Milliseconds>()
  readonly #askedAt = new Map<PeerId, Milliseconds>()
  readonly #rankings = new WeakMap<readonly PeerId[], readonly PeerId[]>()

  constructor(self: PeerId, peer: PeerId, now: () => Milliseconds) {
    this.#self = self
    this.#peer = peer
    this.#now = now
  }

  /** Records that the pair's connection runs through `relay`. */
  noteUse(relay: PeerId): void {
    this.#usedAt.set(relay, this.#now())
  }

  noteRequest(relay: PeerId): void {
    this.#askedAt.set(relay, this.#now())
  }

  /** All candidates, the preferred one first. A relay that the pair has left comes after the unused ones. */
  preferred({ reachable, others }: Neighbours): PeerId[] {
    const usedAt = (relay: PeerId) => (this.#isAvoided(relay) ? (this.#usedAt.get(relay) ?? 0) : -1)
    return [reachable, others].flatMap((relays) =>
      this.ranked(relays).toSorted((a, b) => usedAt(a) - usedAt(b)),
    )
  }

  /** All candidates, the least recently asked first. So faulty relays cannot keep an honest one from being asked. */
  inTurn(neighbours: Neighbours): PeerId[] {
    const askedAt = (relay: PeerId) => Math.max(this.#askedAt.get(relay) ?? -1, this.#usedAt.get(relay) ?? -1)
    return this.preferred(neighbours).sort((a, b) => askedAt(a) - askedAt(b))
  }

  /** The reachable members that rank above `current`, without those that the pair has recently left. */
  betterThan(current: PeerId, { reachable }: Neighbours): PeerId[] {
    const ranked = this.ranked(reachable)
    const above = ranked.includes(current) ? ranked.slice(0, ranked.indexOf(current)) : ranked
    return above.filter((relay) => !this.#isAvoided(relay))
  }

  ranked(relays: readonly PeerId[]): readonly PeerId[] {
    const ranking =
      this.#rankings.get(relays) ??
      rankRelays(this.#self, this.#peer, relays).filter((relay) => relay !== this.#peer)
    this.#rankings.set(relays, ranking)
    return ranking
  }

  #isAvoided(relay: PeerId): boolean {
    return this.#now() - (this.#usedAt.get(relay) ?? Number.NEGATIVE_INFINITY) < avoidRelayMs
  }
}
