/** The time, the random numbers and the network of a simulated swarm. Times are in milliseconds. */
import type { ProvenChange, RosterVote } from '../../../../src/peer/membership/roster-change.ts'
import { RosterHistory } from '../../../../src/peer/membership/roster-history.ts'
import { type Random, seededRandom } from '../../../../src/util/prng.ts'
import { Timers } from './timers.ts'

/** The precautions that a simulation can leave out, to show that they are needed. */
export const omissions = {
  reservation: 'reservations are never written',
  sync: 'a message is published while its reservation is being written',
  rename: 'directories are not synced, so a power cut undoes renames',
  quorum: 'a model is adopted from f + 1 members',
  join: 'f members can vouch for a step',
  leave: 'members never give up a step that does not end',
  rosters: 'a reservation does not record its roster',
  shown: 'members do not tell others which of their messages they hold',
  signatures: 'the signatures of a change are not verified',
  answer: 'a first hello is not answered',
} as const
export type Omission = keyof typeof omissions

export const deadlineMs = 60

export type Id = string
/** A vector has one coordinate. */
export interface Vector {
  readonly is: 'vector'
  readonly roster: string
  readonly origin: Id
  readonly step: number
  readonly exchange: number
  readonly value: number
}
export type MeshMessage =
  | Vector
  | { readonly is: 'hello'; readonly roster: string; readonly from: number; readonly shown: number }
  | { readonly is: 'again'; readonly roster: string }
export type Message =
  | MeshMessage
  | {
      readonly is: 'roster'
      readonly order: number
      readonly changes: readonly ProvenChange[]
      readonly votes: readonly RosterVote[]
    }

/** An honest peer's machine, as the network sees it. */
export interface Endpoint {
  readonly isAwake: boolean
  /** Changes whenever the process starts or ends. */
  readonly life: number
  receive(sender: Id, message: Message): void
}

/** A cheap signature. Attackers do not call this function in the name of honest members. */
export const signAs = (peer: Id, message: Uint8Array) => Buffer.concat([Buffer.from(peer), message])

export class World {
  readonly timers = new Timers()
  readonly random: Random
  readonly omission: Omission | undefined
  readonly blockSteps: number
  /** Whether members reserve by their pace, as under LEARN. Each then finds its steps long or short at random. */
  readonly followsPace: boolean
  /** The exchanges of a step. The last one is about models. */
  readonly exchanges: number
  readonly window: number
  readonly f: number
  /** The members of the first roster. */
  readonly ids: readonly Id[]
  readonly attackers: readonly Id[]
  readonly endpoints = new Map<Id, Endpoint>()
  /** The links that are down. */
  readonly cut = new Set<string>()
  /** For each roster and exchange, the values that honest members published. */
  readonly published = new Map<string, Map<Id, number>>()
  readonly counts = { restarts: 0, adoptions: 0, changes: 0, lostWrites: 0, clockJumps: 0, restoredCopies: 0 }
  /** The first violation of an invariant. */
  violation: string | undefined

  constructor(seed: number, omission: Omission | undefined) {
    this.random = seededRandom(seed, 'failures')
    this.omission = omission
    this.blockSteps = this.pick([2, 4, 8])
    this.followsPace = omission === undefined && seed % 2 === 0
    this.exchanges = this.pick([1, 2])
    this.window = this.pick([2, 3, 4])
    this.f = this.pick([1, 1, 2])
    this.ids = Array.from({ length: 3 * this.f + 1 + this.random.below(4) }, (_, i) => `p${i}`)
    this.attackers = this.ids.slice(0, this.random.below(this.f + 1))
  }

  pick<T>(list: readonly T[]): T {
    return list[this.random.below(list.length)] as T
  }

  chance(): number {
    return this.random.uniform()
  }

  fail(what: string): void {
    this.violation ??= `after ${this.timers.now.toFixed(0)} ms: ${what}`
  }

  historyOf(changes: readonly ProvenChange[]): RosterHistory {
    const role = 'peer'
    const history = new RosterHistory({
      first: { swarmId: '', run: '', members: this.ids.map((peer) => ({ peer, role })) },
      role,
      maxAttackers: () => this.f,
      isForAll: () => true,
      verify: (peer, message, signature) =>
        this.omission === 'signatures' || signAs(peer, message).equals(signature),
    })
    for (const proven of changes) history.add(proven)
    return history
  }

  /** Attackers never sleep. */
  isLinked(a: Id, b: Id): boolean {
    const areAwake = this.endpoints.get(a)?.isAwake !== false && this.endpoints.get(b)?.isAwake !== false
    return a !== b && areAwake && (this.cut.size === 0 || !this.cut.has(linkOf(a, b)))
  }

  send(from: Id, to: Id, message: Message): void {
    const receiver = this.endpoints.get(to)
    if (receiver === undefined || !this.isLinked(from, to)) return
    const { life } = receiver
    this.timers.after(1 + this.chance() * (this.chance() < 0.05 ? deadlineMs : 8), () => {
      if (this.isLinked(from, to) && receiver.life === life) receiver.receive(from, message)
    })
  }
}

export function linkOf(a: Id, b: Id): string {
  return a < b ? `${a} ${b}` : `${b} ${a}`
}
