/**
 * A simulated end of LEARN, in which members run `agreeOnFinalModel`. They finish at different times with different
 * models, and calls take random times. One seed determines everything.
 */
import assert from 'node:assert/strict'
import { agreeOnFinalModel } from '../../../../src/daemon/recovery/final-model.ts'
import { attestationOf } from '../../../../src/daemon/recovery/model-digest.ts'
import type { StepModel } from '../../../../src/daemon/recovery/model-source.ts'
import { VirtualClock } from '../../../../src/lab/simulator/virtual-clock.ts'
import { answered } from '../../../../src/peer/membership/json-call.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { seededRandom } from '../../../../src/util/prng.ts'

const steps = 5
const modelOf = (value: number, step = steps): StepModel => ({ step, parameters: Float32Array.of(value) })

/** Honest models lie between 0 and this value. */
const maxHonest = 10

/** A `silent` attacker never finishes. A `liar` attests any model, another one in each answer, and sends its own. */
type Attack = 'none' | 'silent' | 'liar'

function draw(seed: number) {
  const random = seededRandom(seed, 'final models')
  const pick = <T>(list: readonly T[]) => list[random.below(list.length)] as T
  const n = pick([4, 5, 5, 7, 9])
  const f = Math.floor((n - 1) / 3)
  const attack = pick<Attack>(['none', 'none', 'silent', 'liar'])
  const kinds = pick([1, 2, 2, 2, 3, maxHonest])
  const peers = Array.from({ length: n }, (_, i) => `m${i}`)
  const attackers = attack === 'none' ? [] : peers.slice(0, 1 + random.below(f))
  const members = peers
    .filter((peer) => !attackers.includes(peer))
    .map((peer) => ({
      peer,
      last: modelOf(random.below(kinds)),
      finishMs: pick([0, 0, 0, 2_000, 20_000]) * random.uniform(),
    }))
  return { random, pick, f, attack, peers, attackers, members, latencyMs: pick([1, 50, 200]) }
}

/** Returns how many models the members have taken. Rejects if one is forged, or if they differ without a liar. */
export async function runFinalModels(seed: number): Promise<number> {
  const { random, pick, f, attack, peers, attackers, members, latencyMs } = draw(seed)
  const virtual = new VirtualClock()
  const clock = virtual.forMember(0)
  const { signal } = new AbortController()
  const held = new Map(peers.map((peer) => [peer, modelOf(0, steps - 1)]))
  const forged = modelOf(100 * maxHonest)
  const lies = (peer: string) => attack === 'liar' && attackers.includes(peer)
  const travel = <T>(read: () => T | Promise<T>, ms = latencyMs) =>
    clock.sleep(ms * random.uniform()).then(async () => {
      const value = await read()
      await clock.sleep(ms * random.uniform())
      return value
    })
  let taken = 0

  const run = async ({ peer: self, last, finishMs }: (typeof members)[number]) => {
    await clock.sleep(finishMs)
    held.set(self, last)
    await agreeOnFinalModel(last, {
      ...{ self, trainers: peers, f, quorum: peers.length - f, steps, clock, signal, log: silentLog },
      ...{ graceMs: 2_500, lingerMs: 30_000, lastExchangeMs: 120_000 },
      isConnected: () => true,
      firstStepOf: () => 1,
      ask: (peer) =>
        travel(async () => {
          const model = lies(peer) ? pick([forged, ...held.values()]) : (held.get(peer) as StepModel)
          return answered({ model: await attestationOf(model), unawareStep: 0 })
        }),
      holders: {
        connected: () => peers.filter((peer) => peer !== self),
        async fetch(peer) {
          const model = await travel(() => (lies(peer) ? forged : held.get(peer)))
          await clock.sleep(pick([0, 3_000]) * random.uniform())
          return model
        },
      },
      whileDownloading: (download) => download(),
      async onModel(model) {
        held.set(self, model)
        taken += 1
      },
    })
  }
  await virtual.until(Promise.all(members.map(run)))

  const values = members.map(({ peer }) => Number(held.get(peer)?.parameters[0]))
  const before = members.map(({ last }) => Number(last.parameters[0]))
  const change = `${before} have become ${values}`
  assert.ok(Math.min(...values) >= Math.min(...before) && Math.max(...values) <= Math.max(...before), change)
  if (attack !== 'liar') assert.equal(new Set(values).size, 1, `the final models differ: ${change}`)
  if (new Set(before).size === 1) assert.equal(taken, 0, 'equal models were downloaded')
  return taken
}
