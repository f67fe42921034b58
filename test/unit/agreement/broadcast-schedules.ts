/**
 * Runs reliable broadcast and the witness exchange against named adversaries. Each seed is one schedule. The tests
 * run some hundreds of them, `bench/agreement.ts` any number.
 *
 * The adversary holds the keys of f members. It can send anything to anyone in their names at any time, and knows
 * every honest vector. Attackers relay nothing. It cannot forge signatures, control honest members or suppress
 * their messages for ever.
 *
 * Under odd seeds the latency of links is 1 to 1,000 ms. Under even seeds any pending message may arrive next.
 */

import { encodeMemberSet } from '../../../src/agreement/member-set.ts'
import { digestOf, reliableBroadcast } from '../../../src/agreement/reliable-broadcast.ts'
import { witnessedExchange } from '../../../src/agreement/witnessed-exchange.ts'
import type { Latency } from '../../../src/lab/simulator/links.ts'
import { memberName, type SimOptions, type SimWorld, simulate } from '../../../src/lab/simulator/world.ts'
import { f32 } from '../../../src/messaging/codec.ts'
import type { Mesh, PeerId, Tag } from '../../../src/messaging/mesh.ts'
import { describeLearn } from '../../../src/protocols/learn-row.ts'
import { isCodedError } from '../../../src/util/coded-error.ts'
import { fromHex } from '../../../src/util/digest.ts'
import { type Random, seededRandom } from '../../../src/util/prng.ts'
import { unwatched } from '../lab/simulator/seeded.ts'

export interface Size {
  readonly n: number
  readonly f: number
}

const codec = f32(1)
export const tag: Tag = { step: 1, phase: 'model', kind: 'value', round: 0 }

/** From 1 to 1,000 ms. Some links are so slow that whole rounds pass before a message arrives. */
const anyLatency: Latency = (random) => 10 ** Math.floor(3 * random.uniform()) * (1 + 9 * random.uniform())

function delivery(seed: number): Pick<SimOptions, 'latency' | 'asynchronous'> {
  if (seed % 2 === 1) return { latency: anyLatency }
  const random = seededRandom(seed, 'order')
  return { asynchronous: { schedule: (pending) => random.below(pending.length) } }
}

/** What an attacker sends to one receiver for each kind and origin; undefined for no message. */
interface Lies {
  value(receiver: number): number | undefined
  echo(receiver: number, origin: number): number | undefined
  ready(receiver: number, origin: number): number | undefined
  /** Positions of the members in its report. */
  report(receiver: number): readonly number[]
}

type Adversary = (size: Size, self: number, random: Random) => Lies

/** The honest member at position i sends i. Attackers send 100, 200 or nothing. */
const [one, other] = [100, 200]
const pick = (random: Random) => [undefined, one, other][random.below(3)]
const everyone = ({ n }: Size) => Array.from({ length: n }, (_, i) => i)

export const adversaries: Readonly<Record<string, Adversary>> = {
  'sends each half of the members another value and votes for both': (size) => {
    const half = (receiver: number) => (receiver % 2 === 0 ? one : other)
    return { value: half, echo: half, ready: half, report: () => everyone(size) }
  },
  'sends its value to one member only, and its votes to all': (size) => ({
    value: (receiver) => (receiver === size.f ? one : undefined),
    echo: () => one,
    ready: () => one,
    report: () => everyone(size),
  }),
  'sends one value and votes for another': (size) => ({
    value: () => one,
    echo: () => other,
    ready: () => other,
    report: (receiver) => everyone(size).slice(receiver % 2),
  }),
  'is silent': () => ({
    value: () => undefined,
    echo: () => undefined,
    ready: () => undefined,
    report: () => [],
  }),
  'sends random values and votes': (size, _, random) => ({
    value: () => pick(random),
    echo: () => pick(random),
    ready: () => pick(random),
    report: () => everyone(size).filter(() => random.uniform() < 0.8),
  }),
}

interface Schedule {
  readonly world: SimWorld
  /** The meshes after the first f, which belong to the attackers. */
  readonly honest: readonly Mesh[]
}

function begin({ n, f }: Size, adversary: Adversary, seed: number, watch: typeof unwatched): Schedule {
  const origins = everyone({ n, f }).map(memberName)
  const describe = describeLearn(1, origins)
  const passesOn = (member: number) => member >= f
  const world = watch(simulate({ n, seed, describe: () => describe, forwards: passesOn, ...delivery(seed) }))
  const random = seededRandom(seed, 'adversary')
  for (const mesh of world.meshes) mesh.advance(1)
  for (const [i, attacker] of world.meshes.slice(0, f).entries())
    lie(attacker, adversary({ n, f }, i, random), { n, f }, random)
  return { world, honest: world.meshes.slice(f) }
}

/** Sends all messages of an attacker, each after a random delay. */
function lie(mesh: Mesh, lies: Lies, size: Size, random: Random): void {
  const origins = mesh.members.map(({ peer }) => peer)
  const send = (messageTag: Tag, payload: Uint8Array, to: PeerId) =>
    void mesh.clock.sleep(300 * random.uniform()).then(() => mesh.publish(messageTag, payload, { to: [to] }))
  for (const [receiver, to] of origins.entries()) {
    if (receiver < size.f) continue
    const value = lies.value(receiver)
    if (value !== undefined) send(tag, codec.encode(Float32Array.of(value)), to)
    for (const kind of ['echo', 'ready'] as const)
      for (const [position, origin] of origins.entries()) {
        const claimed = lies[kind](receiver, position)
        if (claimed === undefined) continue
        const digest = digestOf(tag, origin, codec.encode(Float32Array.of(claimed)))
        send({ ...tag, kind, origin }, fromHex(digest), to)
      }
    const named = new Set(lies.report(receiver).map((position) => origins[position] as PeerId))
    send({ ...tag, kind: 'report' }, encodeMemberSet(named, origins), to)
  }
}

/** Runs the world until no event is left. */
async function settle({ clock }: SimWorld): Promise<void> {
  await clock.until(new Promise<never>(() => {})).catch((error: unknown) => {
    if (!isCodedError(error, 'SIM_STALLED')) throw error
  })
}

/** Returns the value that each honest member delivered for each origin: [honest][n], undefined for none. */
export async function broadcastSchedule(
  size: Size,
  adversary: string,
  seed: number,
  watch = unwatched,
): Promise<(number | undefined)[][]> {
  const { world, honest } = begin(size, adversaryOf(adversary), seed, watch)
  // Ends what still waits, so that it does not reach into the next schedule.
  const over = new AbortController()
  const { signal } = over
  const delivered = honest.map((mesh, i) => {
    const values = new Map<PeerId, number[]>()
    const onDelivered = ({ origin, value }: { origin: PeerId; value: Float32Array }) =>
      void values.set(origin, [...(values.get(origin) ?? []), value[0] as number])
    void reliableBroadcast(mesh, tag, Float32Array.of(i), { codec, f: size.f, onDelivered, signal })
    return values
  })
  await settle(world)
  over.abort()
  return delivered.map((values) =>
    world.meshes.map(({ self }) => {
      const all = values.get(self) ?? []
      if (all.length > 1) throw new Error(`${self} was delivered ${all.length} times`)
      return all[0]
    }),
  )
}

/** Returns the values that each honest member has after the witness exchange. Rejects if one never ends. */
export async function witnessSchedule(
  size: Size,
  adversary: string,
  seed: number,
  watch = unwatched,
): Promise<ReadonlyMap<PeerId, number>[]> {
  const { world, honest } = begin(size, adversaryOf(adversary), seed, watch)
  const over = new AbortController()
  const { signal } = over
  const runs = honest.map((mesh, i) =>
    witnessedExchange(mesh, tag, Float32Array.of(i), { codec, f: size.f, helpSignal: signal, signal }),
  )
  const gathered = await world.clock.until(Promise.all(runs))
  over.abort()
  return gathered.map(
    ({ received }) => new Map(received.map(({ peer, value }) => [peer, value[0] as number])),
  )
}

function adversaryOf(name: string): Adversary {
  const adversary = adversaries[name]
  if (adversary === undefined) throw new RangeError(`there is no adversary that ${name}`)
  return adversary
}

/** Returns the violation of agreement, totality or validity, or undefined if there is none. */
export function broadcastFault(delivered: readonly (readonly (number | undefined)[])[], { n, f }: Size) {
  for (let origin = 0; origin < n; origin++) {
    const values = new Set(delivered.map((row) => row[origin]))
    if (values.size > 1) return `of member ${origin} were delivered ${[...values].join(' and ')}`
    if (origin >= f && !values.has(origin - f)) return `honest member ${origin} was not delivered`
  }
  return undefined
}

/** Returns the smallest number of values that two honest members have in common. */
export function leastCommon(gathered: readonly ReadonlyMap<PeerId, number>[]): number {
  const common = gathered.flatMap((a, i) =>
    gathered.slice(i + 1).map((b) => [...a].filter(([peer, value]) => b.get(peer) === value).length),
  )
  return Math.min(...common)
}

/** Returns whether two honest members have different values from the same origin. */
export function contradict(gathered: readonly ReadonlyMap<PeerId, number>[]): boolean {
  return gathered.some((a) =>
    gathered.some((b) => [...a].some(([peer, value]) => b.has(peer) && b.get(peer) !== value)),
  )
}
