/**
 * The lists of active peers, banned peers and disputes. All honest peers have the same lists, because they compute them
 * from messages on which they agree.
 *
 * A dispute is one peer's complaint about another, without evidence: for example, that a gradient part did not arrive.
 * Either the accuser or the accused is an attacker. So an honest peer has at most f disputes, and a peer with more is
 * an attacker.
 */
import type { PeerId } from '../../../messaging/mesh.ts'
import { createErrorFactory, type Sentences } from '../../../util/coded-error.ts'

/**
 * The reasons for a ban.
 * Each text completes the sentence "the peer ...".
 */
export const offences = {
  silent: 'sent no message in time',
  malformed: 'sent a malformed message',
  nonce: 'revealed another nonce than it had committed to',
  discord: 'is in dispute with more members than there can be attackers',
  gradient: 'committed to a gradient that is not the one of its batch',
  scalars: 'published check values that do not belong to its gradient',
  aggregate: 'aggregated its column incorrectly',
  accusation: 'accused an innocent member',
} as const

export type Offence = keyof typeof offences

export interface Ban {
  readonly peer: PeerId
  readonly offence: Offence
}

export class Membership {
  readonly #peers: readonly PeerId[]
  /** Bound on attackers among all peers, including banned peers. */
  readonly declaredF: number
  readonly #banned = new Map<PeerId, Offence>()
  readonly #disputes = new Map<PeerId, Set<PeerId>>()

  constructor(peers: readonly PeerId[], f: number) {
    this.#peers = peers
    this.declaredF = f
  }

  get active(): readonly PeerId[] {
    return this.#peers.filter((peer) => !this.#banned.has(peer))
  }

  get bannedCount(): number {
    return this.#banned.size
  }

  get f(): number {
    return Math.max(0, this.declaredF - this.#banned.size)
  }

  offenceOf(peer: PeerId): Offence | undefined {
    return this.#banned.get(peer)
  }

  ban({ peer, offence }: Ban): void {
    if (!this.#banned.has(peer)) this.#banned.set(peer, offence)
  }

  recordDispute(one: PeerId, other: PeerId): void {
    this.#opponentsOf(one).add(other)
    this.#opponentsOf(other).add(one)
  }

  areInDispute(one: PeerId, other: PeerId): boolean {
    return this.#opponentsOf(one).has(other)
  }

  get overDisputed(): readonly PeerId[] {
    return this.active.filter((peer) => this.#opponentsOf(peer).size > this.declaredF)
  }

  #opponentsOf(peer: PeerId): Set<PeerId> {
    const opponents = this.#disputes.get(peer) ?? new Set<PeerId>()
    this.#disputes.set(peer, opponents)
    return opponents
  }
}

export type BtardProblem =
  | { readonly code: 'AGREEMENT_BTARD_BANNED'; readonly step: number; readonly offence: Offence }
  | {
      readonly code: 'AGREEMENT_BTARD_TOO_MANY'
      readonly step: number
      readonly banned: number
      readonly f: number
    }

export const btardSentences: Sentences<BtardProblem> = {
  /** The other members have banned this peer. */
  AGREEMENT_BTARD_BANNED: ({ step, offence }) =>
    `The other members banned this member at round ${step}: it ${offences[offence]}. If it is honest, it was late or disconnected, or its data or backend differ. Use a longer deadline, and the same data and version as the others.`,
  /** More than f members are banned. */
  AGREEMENT_BTARD_TOO_MANY: ({ step, banned, f }) =>
    `At round ${step}, ${banned} members are banned, but f = ${f}: there are more attackers than declared, or this member was disconnected. Declare a larger f, or use a longer deadline.`,
}

export const btardError = createErrorFactory(btardSentences)
