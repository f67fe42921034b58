/** Any two members share n - f values after the witness exchange, for any order of messages and any attackers. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decodeMemberSet, encodeMemberSet } from '../../../src/agreement/member-set.ts'
import { witnessedExchange } from '../../../src/agreement/witnessed-exchange.ts'
import { uniform } from '../../../src/lab/simulator/links.ts'
import { memberName, simulate } from '../../../src/lab/simulator/world.ts'
import { f32 } from '../../../src/messaging/codec.ts'
import type { Mesh } from '../../../src/messaging/mesh.ts'
import { describeLearn } from '../../../src/protocols/learn-row.ts'
import { type Seeded, seeded, seedsUpTo } from '../lab/simulator/seeded.ts'
import { adversaries, contradict, leastCommon, tag, witnessSchedule } from './broadcast-schedules.ts'

const codec = f32(1)
const never = new AbortController().signal

for (const adversary of Object.keys(adversaries))
  for (const [size, schedules] of [
    [{ n: 4, f: 1 }, 100],
    [{ n: 7, f: 2 }, 15],
  ] as const)
    seeded(
      `every exchange ends, and any two members share n - f values, if an attacker ${adversary}: n = ${size.n}, f = ${size.f}`,
      async ({ seed, watch }) => {
        const gathered = await witnessSchedule(size, adversary, seed, watch)
        assert.equal(contradict(gathered), false, 'one origin, two values')
        const least = leastCommon(gathered)
        assert.ok(least >= size.n - size.f, `only ${least} are common`)
      },
      { seeds: seedsUpTo(schedules) },
    )

function world({ seed, watch }: Pick<Seeded, 'seed' | 'watch'>) {
  const describe = describeLearn(1, [0, 1, 2, 3].map(memberName))
  const made = simulate({ n: 4, seed, describe: () => describe, latency: uniform(1, 10) })
  for (const mesh of made.meshes) mesh.advance(1)
  return watch(made)
}

const options = { codec, f: 1, helpSignal: never, signal: never }
const vectorOf = (i: number) => Float32Array.of(i)

seeded(
  'a disconnected member does not delay the others, and receives all values after it returns',
  async ({ seed, watch }) => {
    const { clock, network, meshes } = world({ seed, watch })
    const [away, ...present] = meshes.map(({ self }) => self)
    for (const peer of present) network.disconnect(away as string, peer)
    const others = meshes.slice(1).map((mesh, i) => witnessedExchange(mesh, tag, vectorOf(i + 1), options))
    for (const { missing } of await clock.until(Promise.all(others))) assert.deepEqual(missing, [away])
    const late = witnessedExchange(meshes[0] as Mesh, tag, vectorOf(0), options)
    for (const peer of present) network.connect(away as string, peer)
    const { received } = await clock.until(late)
    assert.ok(received.length >= 3)
  },
  { seeds: [3] },
)

seeded(
  'a member that is done helps slower ones until `helpSignal` aborts',
  async ({ seed, watch }) => {
    for (const isHelping of [true, false]) {
      const { clock, network, meshes } = world({ seed, watch })
      const helpSignal = new AbortController()
      const [late, ...early] = meshes as readonly Mesh[] as Mesh[]
      for (const { self } of early) network.disconnect((late as Mesh).self, self)
      const runs = early.map((mesh, i) =>
        witnessedExchange(mesh, tag, vectorOf(i + 1), { ...options, helpSignal: helpSignal.signal }),
      )
      await clock.until(Promise.all(runs))
      if (!isHelping) helpSignal.abort()
      await (late as Mesh).publish(tag, codec.encode(vectorOf(0)))
      for (const { self } of early) network.connect((late as Mesh).self, self)
      const echoed = async () => {
        const { self: origin } = late as Mesh
        for await (const _ of (early[0] as Mesh).listen({ ...tag, kind: 'echo', origin }, { signal: never }))
          return true
        return false
      }
      assert.equal(
        await clock.until(Promise.race([echoed(), early[0]?.clock.sleep(1000)])),
        isHelping || undefined,
      )
    }
  },
  { seeds: [3] },
)

test('a member set is a bitmap with one bit for each member', () => {
  const members = Array.from({ length: 11 }, (_, i) => memberName(i))
  for (const named of [[], members.slice(0, 1), members.slice(5), members]) {
    const report = encodeMemberSet(new Set(named), members)
    assert.equal(report.byteLength, 2)
    assert.deepEqual(decodeMemberSet(report, members), named)
  }
})

seeded(
  'a report with too few members is a fault, and is ignored',
  async ({ seed, watch }) => {
    const { clock, meshes, blames } = world({ seed, watch })
    const attacker = meshes[0] as Mesh
    await attacker.publish({ ...tag, kind: 'report' }, Uint8Array.of(0b11))
    const run = meshes.slice(1).map((mesh, i) => witnessedExchange(mesh, tag, vectorOf(i + 1), options))
    await clock.until(Promise.all(run))
    assert.deepEqual(
      blames.map(({ peer, kind }) => [peer, kind]),
      [1, 2, 3].map(() => [attacker.self, 'AGREEMENT_BAD_REPORT']),
    )
  },
  { seeds: [3] },
)

seeded(
  'an exchange rejects when its signal aborts',
  async ({ seed, watch }) => {
    const { clock, meshes } = world({ seed, watch })
    const leaving = new AbortController()
    const run = witnessedExchange(meshes[0] as Mesh, tag, vectorOf(0), { ...options, signal: leaving.signal })
    clock.after(50, () => leaving.abort(new Error('left')))
    await assert.rejects(clock.until(run), /left/)
  },
  { seeds: [3] },
)
