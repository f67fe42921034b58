/**
 * Agreement, validity, simultaneity and termination of the agreed broadcast under named adversaries. Each seed is one
 * schedule.
 *
 * The adversary holds the keys of f members. It can send anything to anyone in their names at any time, knows what honest
 * members send, and does not relay. It cannot forge signatures or delay honest messages beyond a link's latency of 1 to 20
 * ms. Honest members start within 20 ms of each other.
 */
import assert from 'node:assert/strict'
import { agreedBroadcast } from '../../../../../src/agreement/broadcast/agreed-broadcast.ts'
import {
  type BroadcastId,
  doneTag,
  kingTag,
  payloadTag,
  viewTag,
} from '../../../../../src/agreement/broadcast/broadcast-messages.ts'
import {
  absentDigest,
  encodeView,
  hashView,
  type View,
} from '../../../../../src/agreement/broadcast/broadcast-state.ts'
import { uniform } from '../../../../../src/lab/simulator/links.ts'
import { memberName, simulate } from '../../../../../src/lab/simulator/world.ts'
import type { Mesh, PeerId, Tag } from '../../../../../src/messaging/mesh.ts'
import { describeBtard } from '../../../../../src/protocols/papers/btard/messages.ts'
import { fromHex, sha256, toHex } from '../../../../../src/util/digest.ts'
import { permutation, type Random, seededRandom } from '../../../../../src/util/prng.ts'
import { type Seeded, seeded, seedsUpTo } from '../../../lab/simulator/seeded.ts'

interface Size {
  readonly n: number
  readonly f: number
}

const roundMs = 200
const id: BroadcastId = { step: 1, phase: 'reveal' }
/** 32 bytes, as this phase needs them. The member at position i sends payload i, attackers send 100 or 200. */
const payloadFor = (i: number) => Uint8Array.from({ length: 32 }, () => i)
const digestFor = (i: number) => toHex(sha256(payloadFor(i)))
const forgeries = [100, 200]

/** What one attacker knows, and `send` for its messages to one receiver after a delay. */
interface AttackContext {
  readonly size: Size
  readonly attackers: readonly number[]
  readonly random: Random
  send(afterMs: number, tag: Tag, payload: Uint8Array, receiver: number): void
}

const receiversIn = ({ size, attackers }: AttackContext) =>
  Array.from({ length: size.n }, (_, i) => i).filter((i) => !attackers.includes(i))

/** A plausible view: correct digests of honest payloads, and for each attacker a forgery or nothing. */
function plausibleView(
  { size, attackers, random }: AttackContext,
  forgery: (attacker: number) => number | undefined = () => [undefined, ...forgeries][random.below(3)],
): View {
  return Array.from({ length: size.n }, (_, i) => {
    const payload = attackers.includes(i) ? forgery(i) : i
    return payload === undefined ? absentDigest : digestFor(payload)
  })
}

/** Sends every receiver its own views and proposals for all rounds, and DONE. */
function vote(context: AttackContext, viewFor: (receiver: number) => View): void {
  const { f } = context.size
  for (const receiver of receiversIn(context)) {
    const delay = () => 600 * (1 + f) * context.random.uniform()
    for (let round = 0; round <= f + 1; round++) {
      context.send(delay(), viewTag(id, round), encodeView(viewFor(receiver)), receiver)
      if (round > 0) context.send(delay(), kingTag(id, round), encodeView(viewFor(receiver)), receiver)
    }
    context.send(delay(), doneTag(id), fromHex(hashView(viewFor(receiver))), receiver)
  }
}

const splitter = 'sends each half another payload and confirms both'

const adversaries: Readonly<Record<string, (context: AttackContext) => void>> = {
  'is silent': () => {},
  [splitter]: (context) => {
    const forgeryFor = (receiver: number) => forgeries[receiver % 2] ?? 0
    for (const receiver of receiversIn(context))
      context.send(0, payloadTag(id), payloadFor(forgeryFor(receiver)), receiver)
    vote(context, (receiver) => plausibleView(context, () => forgeryFor(receiver)))
  },
  'sends to some members at the deadline, and confirms both presence and absence': (context) => {
    const { random } = context
    for (const receiver of receiversIn(context))
      if (random.uniform() < 0.5)
        context.send(roundMs - 30 + 40 * random.uniform(), payloadTag(id), payloadFor(100), receiver)
    vote(context, (receiver) => plausibleView(context, () => (receiver % 2 === 0 ? 100 : undefined)))
  },
  'sends f members another payload than the others, and votes at random': (context) => {
    const receivers = receiversIn(context)
    const order = permutation(receivers.length, context.random)
    for (const [i, position] of order.entries())
      context.send(0, payloadTag(id), payloadFor(i < context.size.f ? 200 : 100), receivers[position] ?? 0)
    vote(context, () => plausibleView(context))
  },
  'sends random payloads and votes at random times': (context) => {
    const { random } = context
    for (const receiver of receiversIn(context))
      if (random.uniform() < 0.8) {
        const payload = payloadFor(forgeries[random.below(2)] ?? 0)
        context.send(250 * random.uniform(), payloadTag(id), payload, receiver)
      }
    vote(context, () => plausibleView(context))
  },
}

interface Result {
  /** For each honest member, the first byte of every sender's payload, or `-`. */
  readonly received: readonly string[]
  readonly endedAtMs: readonly number[]
  /** Senders that any honest member found inconsistent. */
  readonly inconsistent: readonly PeerId[]
  /** Positions of the honest members. */
  readonly honest: readonly number[]
}

async function broadcastUnder(
  adversary: string,
  { n, f }: Size,
  { seed, watch }: Pick<Seeded, 'seed' | 'watch'>,
): Promise<Result> {
  const members = Array.from({ length: n }, (_, i) => memberName(i))
  const random = seededRandom(seed, 'schedule')
  const attackers = [...permutation(n, random).subarray(0, f)]
  const describe = describeBtard({ f, dimension: 1 }, members)
  const world = watch(
    simulate({
      n,
      seed,
      describe: () => describe,
      latency: uniform(1, 20),
      forwards: (i) => !attackers.includes(i),
    }),
  )
  for (const mesh of world.meshes) mesh.advance(1)
  for (const self of attackers) {
    const mesh = world.meshes[self] as Mesh
    const send: AttackContext['send'] = (afterMs, tag, payload, receiver) =>
      void mesh.clock
        .sleep(afterMs)
        .then(() => mesh.publish(tag, payload, { to: [members[receiver] as PeerId] }))
    adversaries[adversary]?.({ size: { n, f }, attackers, random, send })
  }
  const honest = members.flatMap((_, i) => (attackers.includes(i) ? [] : [i]))
  const takePart = async (i: number) => {
    const mesh = world.meshes[i] as Mesh
    await mesh.clock.sleep(20 * random.uniform())
    const closesAtMs = mesh.clock.now() + roundMs
    const never = new AbortController().signal
    const options = { ...id, members, senders: members, f, closesAtMs, roundMs, signal: never }
    const { payloads, inconsistent } = await agreedBroadcast(mesh, payloadFor(i), options)
    const received = members.map((peer) => payloads.get(peer)?.[0] ?? '-').join(' ')
    return { received, inconsistent, endedAtMs: mesh.clock.now() }
  }
  const ended = await world.clock.until(Promise.all(honest.map(takePart)))
  return {
    received: ended.map(({ received }) => received),
    inconsistent: ended.flatMap(({ inconsistent }) => inconsistent),
    endedAtMs: ended.map(({ endedAtMs }) => endedAtMs),
    honest,
  }
}

/** Two message delays, a request and its answer, and 20 ms between the starts; 20 ms each. */
const maxApartMs = 5 * 20

for (const adversary of Object.keys(adversaries))
  for (const [size, schedules] of [
    [{ n: 5, f: 1 }, 60],
    [{ n: 9, f: 2 }, 20],
    [{ n: 13, f: 3 }, 6],
  ] as const)
    seeded(
      `honest members agree, receive all honest payloads, and finish together when an attacker ${adversary}: n = ${size.n}, f = ${size.f}`,
      async (run) => {
        const { received, inconsistent, endedAtMs, honest } = await broadcastUnder(adversary, size, run)
        assert.equal(new Set(received).size, 1, received.join('\n'))
        for (const i of honest) assert.equal(received[0]?.split(' ')[i], `${i}`)
        for (const i of honest) assert.ok(!inconsistent.includes(memberName(i)), `honest ${i} is in dispute`)
        const [first, last] = [Math.min(...endedAtMs), Math.max(...endedAtMs)]
        assert.ok(last - first <= maxApartMs, `${first} to ${last}`)
        assert.ok(last <= roundMs * (2 * size.f + 5) + maxApartMs, `${last}`)
      },
      { seeds: seedsUpTo(schedules) },
    )

seeded(
  'with only n = 4f members an attacker can split the honest ones',
  async (run) => {
    const { received } = await broadcastUnder(splitter, { n: 4, f: 1 }, run)
    assert.deepEqual([...new Set(received)], ['0 100 2 3', '- - - -'])
  },
  // This happens for two of the first 1,500 seeds.
  { seeds: [897] },
)
