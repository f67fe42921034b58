/**
 * Simulates asynchrony: delays have no known bound, and an adversary chooses which message arrives next.
 *
 * The adversary cannot hold a message back forever. A message becomes overdue once `patience` other messages have been
 * delivered since it was sent. Overdue messages arrive next, oldest first.
 */
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { parseTag } from '../../messaging/tag.ts'
import { permutation, seededRandom } from '../../util/prng.ts'
import { simError } from './errors.ts'
import type { Packet, Transport } from './links.ts'
import type { VirtualClock } from './virtual-clock.ts'

export interface PendingMessage {
  /** The member that sends this copy: the origin or a forwarder. */
  readonly via: PeerId
  readonly to: PeerId
  /** The member that created the message. For a `Mesh.ask` request, this is the requester. */
  readonly from: PeerId
  readonly tagText: string
}

/** Returns the position in `pending` of the message that arrives next. The oldest message comes first in `pending`. */
export type DeliveryOrder = (pending: readonly PendingMessage[]) => number

export interface AsynchronousTransportOptions {
  readonly clock: VirtualClock
  readonly peers: readonly PeerId[]
  readonly schedule: DeliveryOrder
  /**
   * How long the adversary can hold a message back, counted in deliveries of other messages. Overdue messages arrive
   * next, oldest first. @default 1000
   */
  readonly patience?: number
  /**
   * Virtual time between two deliveries chosen by the adversary. Must be above 0, because sleeping members wake up only
   * when time passes.
   * @default 1
   */
  readonly choiceMs?: Milliseconds
}

interface InFlight {
  readonly pending: PendingMessage
  readonly sentAt: number
  readonly arrive: () => void
}

export class AsynchronousTransport implements Transport {
  readonly #options: AsynchronousTransportOptions
  readonly #inFlight: InFlight[] = []
  readonly #pending: PendingMessage[] = []
  #choices = 0
  #isChoosing = false

  constructor(options: AsynchronousTransportOptions) {
    this.#options = options
  }

  send(via: number, to: number, { from, tagText }: Packet, arrive: () => void): void {
    const { peers } = this.#options
    const pending = { via: peers[via] ?? '', to: peers[to] ?? '', from, tagText }
    this.#inFlight.push({ pending, sentAt: this.#choices, arrive })
    this.#pending.push(pending)
    this.#chooseLater()
  }

  sendToMany(via: number, receivers: readonly number[], packet: Packet, arrive: (to: number) => void): void {
    for (const to of receivers) this.send(via, to, packet, () => arrive(to))
  }

  #chooseLater(): void {
    if (this.#isChoosing || this.#inFlight.length === 0) return
    this.#isChoosing = true
    this.#options.clock.after(this.#options.choiceMs ?? 1, () => {
      this.#isChoosing = false
      const chosen = this.#choice()
      this.#choices += 1
      this.#pending.splice(chosen, 1)
      const [{ arrive } = { arrive: () => {} }] = this.#inFlight.splice(chosen, 1)
      arrive()
      this.#chooseLater()
    })
  }

  #choice(): number {
    const { schedule, patience = 1000 } = this.#options
    const waited = this.#choices - (this.#inFlight[0]?.sentAt ?? 0)
    if (waited >= patience) return 0
    const choice = schedule(this.#pending)
    if (!Number.isInteger(choice) || choice < 0 || choice >= this.#inFlight.length)
      throw simError({ code: 'SIM_BAD_CHOICE', choice, pending: this.#inFlight.length })
    return choice
  }
}

export function randomOrder(seed: number): DeliveryOrder {
  const random = seededRandom(seed, 'order')
  return (pending) => random.below(pending.length)
}

export interface AdversarialOrderOptions {
  readonly honest: readonly PeerId[]
  readonly attackers: ReadonlySet<PeerId>
  /**
   * How many honest vectors each member should miss in an exchange. The adversary delivers these vectors last, when the
   * member already has its quorum and has stopped waiting.
   */
  readonly f: number
  /**
   * The seed for choosing which vectors a member misses. With a seed, the choice is random for each member and
   * exchange. Without a seed, a member always misses the vectors of the next `f` members in the list `honest`, wrapping
   * around.
   */
  readonly seed?: number | undefined
}

/**
 * Returns a hostile delivery order for members that wait only for the first n - f vectors. The order makes each honest
 * member miss `f` honest vectors in every exchange.
 *
 * Exchanges are delivered one at a time, each in this order:
 * 1. messages to attackers;
 * 2. messages from attackers;
 * 3. honest messages that should count;
 * 4. honest messages that should come too late.
 */
export function adversarialOrder({ honest, attackers, f, seed }: AdversarialOrderOptions): DeliveryOrder {
  const ranks = new Map(honest.map((peer, rank) => [peer, rank]))
  const placeOf = seed === undefined ? undefined : randomPlaces(seed, honest.length - 1)
  const isMissed = (from: PeerId, to: PeerId, exchange: number) => {
    const [sender, receiver] = [ranks.get(from), ranks.get(to)]
    if (sender === undefined || receiver === undefined) return false
    const ahead = (sender - receiver + honest.length) % honest.length
    return ahead >= 1 && (placeOf?.(exchange, receiver)[ahead - 1] ?? ahead - 1) < f
  }
  const turnOf = (from: PeerId, to: PeerId, exchange: number) => {
    if (attackers.has(to)) return 0
    if (attackers.has(from)) return 1
    return isMissed(from, to, exchange) ? 3 : 2
  }
  const tags = new Tags()
  return (pending) => {
    let best = 0
    let least = Number.POSITIVE_INFINITY
    for (const [i, one] of pending.entries()) {
      const { exchange, origin } = tags.of(one)
      const cost = 4 * exchange + turnOf(origin ?? one.from, one.to, exchange)
      if (cost >= least) continue
      least = cost
      best = i
    }
    return best
  }
}

/**
 * Returns a function that gives a random permutation of 0..senders-1. The permutation depends only on the seed, the
 * exchange and the receiver.
 */
function randomPlaces(seed: number, senders: number): (exchange: number, receiver: number) => Uint32Array {
  const drawn = new Map<number, Uint32Array>()
  return (exchange, receiver) => {
    const key = exchange * (senders + 1) + receiver
    const places = drawn.get(key) ?? permutation(senders, seededRandom(seed, 'missed', key))
    drawn.set(key, places)
    return places
  }
}

interface ParsedTag {
  readonly exchange: number
  /** The member whose value the message echoes or confirms (`Tag.origin`). Undefined for other messages. */
  readonly origin: PeerId | undefined
}

/** A cache of parsed tags. Without it, choosing the next message to deliver would parse all pending tags again. */
class Tags {
  readonly #parsed = new Map<string, ParsedTag>()
  readonly #exchanges = new Map<string, number>()

  of({ tagText }: PendingMessage): ParsedTag {
    const known = this.#parsed.get(tagText)
    if (known !== undefined) return known
    const tag = parseTag(tagText)
    const name = `${tag?.step}/${tag?.phase}/${tag?.round}`
    const exchange = this.#exchanges.get(name) ?? this.#exchanges.size
    this.#exchanges.set(name, exchange)
    const made = { exchange, origin: tag?.origin }
    this.#parsed.set(tagText, made)
    return made
  }
}
