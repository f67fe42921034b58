/**
 * Links between members, with latency, bandwidth and loss.
 *
 * Each link leads from one member to another. A message first waits until all earlier messages on its link have left.
 * It then leaves at `bytesPerSecond`. Each transmission is lost with probability `loss`; a lost transmission is
 * repeated after `retransmitMs`. After a successful transmission the message travels for a time drawn from `latency`,
 * so a later message can overtake it.
 */
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { exactExp, exactLog } from '../../util/exact-math.ts'
import type { Random } from '../../util/prng.ts'
import { simError } from './errors.ts'
import { MessageRandom } from './message-random.ts'
import type { VirtualClock } from './virtual-clock.ts'

/** A packet in flight: a published message, a request for a message, or the answer to such a request. */
export interface Packet {
  readonly key: number
  readonly byteLength: number
  /** Whether the message is sent only once, and never arrives if the link loses it. */
  readonly lossy: boolean
  /** The member that the message originates from. For a request (`Mesh.ask`), this is the member that asks. */
  readonly from: PeerId
  readonly tagText: string
}

/** Carries messages between members. Members are given by their index in the member list; `via` is the sender. */
export interface Transport {
  /** Sends a packet from member `via` to member `to`, and calls `arrive` on arrival. A lossy packet may get lost. */
  send(via: number, to: number, packet: Packet, arrive: () => void): void
  /** Sends a packet from member `via` to all `receivers`, and calls `arrive` for each receiver that gets it. */
  sendToMany(via: number, receivers: readonly number[], packet: Packet, arrive: (to: number) => void): void
}

/**
 * Draws the travel time of one message, which is never negative. The distributions below use `exactLog` and `exactExp`,
 * so a seed gives the same times on every JavaScript engine.
 */
export type Latency = (random: Pick<Random, 'uniform'>) => Milliseconds

export function constant(ms: Milliseconds): Latency {
  return () => ms
}

export function uniform(fromMs: Milliseconds, toMs: Milliseconds): Latency {
  return (random) => fromMs + (toMs - fromMs) * random.uniform()
}

/** Returns a latency of `atLeastMs` plus an exponentially distributed time with mean `meanMs`. */
export function exponential(meanMs: Milliseconds, atLeastMs: Milliseconds = 0): Latency {
  return (random) => atLeastMs - meanMs * exactLog(1 - random.uniform())
}

/** Returns a log-normal latency with median `medianMs`. The logarithm of the latency has standard deviation `sigma`. */
export function logNormal(medianMs: Milliseconds, sigma: number): Latency {
  return (random) => medianMs * exactExp(sigma * standardNormal(random))
}

function standardNormal(random: Pick<Random, 'uniform'>): number {
  for (;;) {
    const u = 2 * random.uniform() - 1
    const v = 2 * random.uniform() - 1
    const s = u * u + v * v
    if (s > 0 && s < 1) return u * Math.sqrt((-2 * exactLog(s)) / s)
  }
}

/** The properties of one link. */
export interface Link {
  readonly latency: Latency
  /** The bandwidth. A message waits until earlier messages have left. @default no limit */
  readonly bytesPerSecond?: number
  /** Probability that a transmission is lost, below 1. @default 0 */
  readonly loss?: number
  /** Delay before a lost transmission is repeated, unless the packet is `lossy`. @default 200 */
  readonly retransmitMs?: Milliseconds
}

export type LinkOf = (from: number, to: number) => Link

const defaultRetransmitMs = 200

/**
 * The factor that packs a delay and a member's index into one sortable number: `delay * positions + index`. Indices
 * must be below this factor. The packed number is exact for delays below 2^33 clock ticks.
 */
const positions = 2 ** 20

export class TimedTransport implements Transport {
  readonly #clock: VirtualClock
  readonly #linkOf: LinkOf
  readonly #chance = new MessageRandom()
  /** For each link, the virtual time in ms at which it finishes transmitting all queued bytes. */
  readonly #freeAt = new Map<number, Milliseconds>()

  constructor(clock: VirtualClock, linkOf: LinkOf) {
    this.#clock = clock
    this.#linkOf = linkOf
  }

  send(via: number, to: number, packet: Packet, arrive: () => void): void {
    const delay = this.#delay(via, to, packet)
    if (delay !== undefined) this.#clock.after(delay, arrive)
  }

  sendToMany(via: number, receivers: readonly number[], packet: Packet, arrive: (to: number) => void): void {
    const packed = new Float64Array(receivers.length)
    let length = 0
    for (const to of receivers) {
      const delay = this.#delay(via, to, packet)
      if (delay !== undefined) packed[length++] = this.#clock.ticksIn(delay) * positions + to
    }
    const order = packed.subarray(0, length).sort()
    const delayOf = (i: number) => Math.floor((order[i] ?? 0) / positions)
    const happen = (i: number) => arrive((order[i] ?? 0) - delayOf(i) * positions)
    this.#clock.series({ length, delayOf, run: happen })
  }

  #delay(via: number, to: number, packet: Packet): Milliseconds | undefined {
    const { latency, bytesPerSecond, loss = 0, retransmitMs = defaultRetransmitMs } = this.#linkOf(via, to)
    const chance = this.#chance.forMessage(packet.key, via, to)
    let delay = bytesPerSecond === undefined ? 0 : this.#queue(via, to, packet.byteLength / bytesPerSecond)
    while (loss > 0 && chance.uniform() < loss) {
      if (packet.lossy) return undefined
      delay += retransmitMs
    }
    return delay + latency(chance)
  }

  #queue(via: number, to: number, seconds: number): Milliseconds {
    const link = via * positions + to
    const now = this.#clock.now()
    const left = Math.max(now, this.#freeAt.get(link) ?? 0) + 1000 * seconds
    this.#freeAt.set(link, left)
    return left - now
  }
}

export function checkLink(link: Link): Link {
  const { bytesPerSecond = 1, loss = 0, retransmitMs = 0 } = link
  if (!(loss >= 0 && loss < 1))
    throw simError({ code: 'SIM_BAD_LINK', field: 'loss', value: loss, allowed: 'from 0 to below 1' })
  if (!(bytesPerSecond > 0))
    throw simError({
      code: 'SIM_BAD_LINK',
      field: 'bytesPerSecond',
      value: bytesPerSecond,
      allowed: 'above 0',
    })
  if (!(retransmitMs >= 0))
    throw simError({ code: 'SIM_BAD_LINK', field: 'retransmitMs', value: retransmitMs, allowed: 'from 0 up' })
  return link
}
