/**
 * Keeps the members of a synchronous exchange in step.
 *
 * An attacker can make one member wait longer than the others: it withholds a message from this member, does not serve
 * a payload to it, or stays connected only to it. This member would then be late in the next exchange. No deadline
 * covers that, because the attacker may use each longer deadline too.
 *
 * So a member stops waiting soon after it is *overtaken*: f + 1 members have published for the next exchange. One of
 * them is honest, and has already waited for all honest values. Those are therefore on their way to this member too.
 * src/agreement/PROOFS.md 6 has the argument.
 */

import { getOrCreate } from '../../util/get-or-create.ts'
import type { Mesh, Milliseconds, PeerId, Tag, TagPattern } from '../mesh.ts'
import { formatTag } from '../tag.ts'
import { delayBudgetMs, exchangeKind, fixedDeadlineMs } from './adaptive-deadline.ts'

/** How much overtime any f members regain together in one exchange. */
const refillMs: Milliseconds = 10

/** The pacemaker's part in one exchange. */
export interface PacedExchange {
  /** Resolves when this peer is overtaken, or when `signal` aborts. */
  watch(signal: AbortSignal): Promise<void>
  /** When to stop waiting for the members `awaited`. Infinite until this peer is overtaken. */
  endsAt(awaited: readonly PeerId[]): Milliseconds
  arrived(peer: PeerId): void
  end(): void
}

export class Pacemaker {
  readonly #f: number
  /** How long an overtaken member waits under a fixed deadline. */
  readonly #fixedGraceMs: Milliseconds
  /**
   * How long one member may keep this peer waiting beyond the grace period, for example after a lost packet. The others
   * charge this *overtime* to this peer's reserve. So f attackers together get only half a reserve.
   */
  readonly #maxOvertimeMs: Milliseconds
  /** The overtime that each member has used, by the kind of exchange that it has delayed. Reserves are kept by kind too. */
  readonly #used = new Map<string, Map<PeerId, Milliseconds>>()
  readonly #waitsForSlow: boolean

  /**
   * @param f the largest number of attackers; at least 1
   * @param waitsForSlow whether a member overtakes only once this peer no longer waits for it. Otherwise a member with
   *   a slow link would, together with f attackers, end the wait for its own value
   */
  constructor(f: number, deadlineMs: Milliseconds | 'auto', waitsForSlow = false) {
    this.#waitsForSlow = waitsForSlow
    this.#f = f
    this.#fixedGraceMs = fixedDeadlineMs(deadlineMs) / 2
    this.#maxOvertimeMs = deadlineMs === 'auto' ? delayBudgetMs / (2 * f) : 0
  }

  /** @param graceMs under an adaptive deadline, how long this peer waits after it is overtaken */
  begin(mesh: Mesh, tag: Tag, graceMs = this.#fixedGraceMs): PacedExchange {
    const owed = this.#usedBefore(tag)
    for (const [peer, ms] of owed) owed.set(peer, Math.max(0, ms - refillMs / this.#f))
    let overtaken: { readonly graceEnd: Milliseconds; readonly used: Map<PeerId, Milliseconds> } | undefined
    const waitedFor = new Set<PeerId>()
    const overtakers = new Overtakers(this.#f + 1)
    const charge = (peer: PeerId) => {
      if (overtaken === undefined || !waitedFor.delete(peer)) return
      const ms = (overtaken.used.get(peer) ?? 0) + Math.max(0, mesh.clock.now() - overtaken.graceEnd)
      overtaken.used.set(peer, Math.min(this.#maxOvertimeMs, ms))
    }
    return {
      watch: async (signal) => {
        const next = await Promise.race(followingTags(tag).map((one) => overtakers.watch(mesh, one, signal)))
        if (next !== undefined)
          overtaken = { graceEnd: mesh.clock.now() + graceMs, used: this.#usedBefore(next) }
      },
      endsAt: (awaited) => {
        if (this.#waitsForSlow) overtakers.ignore(awaited)
        if (overtaken === undefined) return Number.POSITIVE_INFINITY
        const { graceEnd, used } = overtaken
        for (const peer of awaited) waitedFor.add(peer)
        return graceEnd + Math.max(0, ...awaited.map((peer) => this.#maxOvertimeMs - (used.get(peer) ?? 0)))
      },
      arrived: charge,
      end: () => {
        // A member that has disconnected meanwhile pays too.
        for (const peer of waitedFor) charge(peer)
      },
    }
  }

  #usedBefore(tag: Tag): Map<PeerId, Milliseconds> {
    return getOrCreate(this.#used, exchangeKind(tag), () => new Map())
  }
}

/**
 * The exchanges that can follow the one under `tag`: the next round, the agreement on models that ends a step, the
 * next step, and the end of the run. The patterns name no kind, so that listening starts no download
 * (`TagDescription.maxPrefetched`).
 */
export function followingTags({ step, phase, round }: Tag): readonly TagPattern[] {
  return [
    { step, phase, round: round + 1 },
    ...(phase === 'gradient' ? [{ step, phase: 'model', round: 0 }] : []),
    { step: step + 1, round: 0 },
    { step, phase: 'done', round: 0 },
  ]
}

/** Finds the first tag under which `count` members have published, apart from those that are ignored for now. */
class Overtakers {
  readonly #count: number
  readonly #senders = new Map<string, { readonly tag: Tag; readonly peers: PeerId[] }>()
  readonly #shared = Promise.withResolvers<Tag>()
  #ignored: ReadonlySet<PeerId> = new Set()

  constructor(count: number) {
    this.#count = count
  }

  /** Returns undefined if `signal` aborts. */
  watch(mesh: Mesh, pattern: TagPattern, signal: AbortSignal): Promise<Tag | undefined> {
    const listen = async () => {
      for await (const { tag, from } of mesh.listen(pattern, { signal })) {
        const { peers } = getOrCreate(this.#senders, formatTag(tag), () => ({ tag, peers: [] }))
        peers.push(from)
        if (this.#areEnough(peers)) return tag
      }
      return undefined
    }
    return Promise.race([this.#shared.promise, listen()])
  }

  ignore(peers: readonly PeerId[]): void {
    this.#ignored = new Set(peers)
    for (const senders of this.#senders.values())
      if (this.#areEnough(senders.peers)) this.#shared.resolve(senders.tag)
  }

  #areEnough(peers: readonly PeerId[]): boolean {
    return (
      peers.length >= this.#count && peers.filter((peer) => !this.#ignored.has(peer)).length >= this.#count
    )
  }
}
