/** Who trains, and how many of these members each decision needs. An evaluator counts towards no threshold. */
import type { PeerId } from './mesh.ts'

export interface Tolerance {
  readonly f: number
  readonly evaluators?: ReadonlySet<PeerId> | undefined
}

/** The updates that a round of local steps needs, as options of `collect`. */
export interface RoundQuorum {
  readonly quorum: number
  /** @default all members count */
  readonly quorumAmong?: readonly PeerId[]
}

export class Quorums {
  readonly members: readonly PeerId[]
  readonly trainers: readonly PeerId[]
  /** This many trainers include an honest one. */
  readonly oneHonest: number
  /** This many trainers include f + 1 honest ones. */
  readonly honestMajority: number
  /** This many trainers are honest, so attackers cannot prevent such a quorum. */
  readonly allButF: number
  /** Two groups of this size share an honest trainer. With n <= 3f, which has no guarantee, the honest ones suffice. */
  readonly witnesses: number
  readonly #f: number
  readonly #trainers: ReadonlySet<PeerId>

  constructor(members: readonly PeerId[], { f, evaluators }: Tolerance) {
    this.members = members
    this.trainers = members.filter((peer) => !evaluators?.has(peer))
    this.#trainers = new Set(this.trainers)
    this.#f = f
    const n = this.trainers.length
    this.oneHonest = f + 1
    this.honestMajority = 2 * f + 1
    this.allButF = n - f
    this.witnesses = Math.min(this.allButF, Math.floor((n + f) / 2) + 1)
  }

  isTrainer(peer: PeerId): boolean {
    return this.#trainers.has(peer)
  }

  /** Returns the (f+1)-th largest of the trainers' values. An honest trainer has at least that value. */
  vouched(valueAt: (peer: PeerId) => number): number {
    return this.trainers.map(valueAt).sort((a, b) => b - a)[this.#f] ?? 0
  }

  /** Returns how many trainers' vectors an exchange needs, if its rule needs `minimum`. */
  forRule(minimum: number): number {
    return this.#allButFOf(this.trainers, minimum)
  }

  /**
   * Returns the updates that complete a round. A returning member must count in the same way as the others. Otherwise
   * it would take a round for complete, and skip it, while they wait for its update.
   */
  forRound(wait: { readonly policy: string; readonly pauses?: boolean }, minimum: number): RoundQuorum {
    if (wait.policy !== 'synchronous') return { quorum: this.#allButFOf(this.members, minimum) }
    if (!wait.pauses) return { quorum: Math.min(minimum, this.members.length) }
    return { quorum: this.forRule(minimum), quorumAmong: this.trainers }
  }

  #allButFOf({ length }: readonly PeerId[], minimum: number): number {
    return Math.min(length, Math.max(minimum, length - this.#f))
  }
}

export function quorumsOf(members: readonly { readonly peer: PeerId }[], tolerance: Tolerance): Quorums {
  return new Quorums(
    members.map(({ peer }) => peer),
    tolerance,
  )
}

export function trainerCount({ n, evaluators }: { readonly n: number } & Tolerance): number {
  return n - (evaluators?.size ?? 0)
}
