import assert from 'node:assert/strict'
import { agreeOnData, describeDataAgreement } from '../../../../src/daemon/learner/agree-on-data.ts'
import { type DataSummary, emptySummary, encodeSummary } from '../../../../src/data/shared-facts.ts'
import { uniform } from '../../../../src/lab/simulator/links.ts'
import { memberName, simulate } from '../../../../src/lab/simulator/world.ts'
import type { Mesh, PeerId } from '../../../../src/messaging/mesh.ts'
import { type Seeded, seeded, seedsUpTo } from '../../lab/simulator/seeded.ts'

const n = 5
const attacker = 2
const members = Array.from({ length: n }, (_, i) => memberName(i))

/** The member at position i has the classes "a" and "b" and one of its own, and ages around 40 + i. */
const summaryOf = (i: number): DataSummary => ({
  ...emptySummary,
  numbers: new Map([['age', { mean: 40 + i, deviation: 10 }]]),
  terms: new Map([['label', ['a', 'b', `own ${i}`]]]),
})

const lie = (word: string): DataSummary => ({
  ...emptySummary,
  numbers: new Map([['age', { mean: -1e9, deviation: 1e-9 }]]),
  terms: new Map([['label', [word, 'own 0']]]),
})

const tag = { step: 0, phase: 'data', kind: 'said', round: 0 }

const attacks: Readonly<Record<string, (mesh: Mesh) => void>> = {
  'sends nothing': () => {},
  'sends a false summary': (mesh) => void mesh.publish(tag, encodeSummary(lie('x'))),
  'sends bytes that are no summary': (mesh) => void mesh.publish(tag, Uint8Array.of(1, 2, 3)),
  'sends each half another summary': (mesh) => {
    for (const [i, peer] of members.entries())
      if (i !== attacker) void mesh.publish(tag, encodeSummary(lie(i % 2 === 0 ? 'x' : 'y')), { to: [peer] })
  },
}

async function agree(
  attack: string,
  { seed, watch }: Pick<Seeded, 'seed' | 'watch'>,
  trainers: readonly PeerId[],
) {
  const describe = describeDataAgreement(members, 1)
  const world = watch(
    simulate({ n, seed, describe: () => describe, latency: uniform(1, 20), forwards: (i) => i !== attacker }),
  )
  const honest = world.meshes.filter((_, i) => i !== attacker)
  const [evil] = world.meshes.filter((_, i) => i === attacker)
  if (evil) attacks[attack]?.(evil)
  const facts = honest.map((mesh) =>
    agreeOnData(mesh, trainers.includes(mesh.self) ? summaryOf(members.indexOf(mesh.self)) : undefined, {
      trainers,
      f: 1,
      deadlineMs: 200,
      signal: new AbortController().signal,
    }),
  )
  return { facts: await world.clock.until(Promise.all(facts)), blames: world.blames }
}

for (const attack of Object.keys(attacks))
  seeded(
    `honest members have the same facts, none of them the attacker's, when it ${attack}`,
    async (run) => {
      const { facts, blames } = await agree(attack, run, members)
      const [first] = facts
      for (const one of facts) assert.deepEqual(one, first)
      // "own 0" is known to one honest member, and to the attacker where it says so.
      const terms = first?.terms.get('label') ?? []
      assert.deepEqual(
        terms.filter((term) => term !== 'own 0'),
        ['a', 'b'],
      )
      const { mean = 0, deviation = 0 } = first?.numbers.get('age') ?? {}
      assert.ok(mean >= 40 && mean <= 44 && deviation === 10, `${mean} ${deviation}`)
      assert.ok(blames.every(({ peer }) => peer === members[attacker]))
    },
    { seeds: seedsUpTo(20) },
  )

seeded('a server without data ends with the facts of the others', async (run) => {
  const { facts } = await agree('sends a false summary', run, members.slice(1))
  for (const one of facts) assert.deepEqual(one.terms, new Map([['label', ['a', 'b']]]))
})
