/** Compares the averaging constants of src/agreement/PROOFS.md 17 with the worst cases that a search finds. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { FaultModel } from '../../../src/agreement/contraction.ts'
import { assessLearn } from '../../../src/agreement/guard.ts'
import { parseAgreementRule } from '../../../src/agreement/rule.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { seedsIn } from '../lab/simulator/seeded.ts'
import { worstDrift } from './drift-search.ts'

const [seed = 1] = seedsIn(process.env, [1])
/** Rounding of float32. */
const tolerance = 1e-5
const climbingSteps = 25

/** w in the proof. */
function missedVectors({ f, late, policy }: FaultModel): number {
  return policy === 'synchronous' ? Math.min(late, f) : f
}

function constantOfTrimmedMean(faults: FaultModel): number {
  const { n, f } = faults
  const w = missedVectors(faults)
  return Math.sqrt((((f + w) / (n - 2 * f - w)) * (n - f - 1)) / (2 * (n - f)))
}

function constantOfMda(faults: FaultModel): number {
  const { n, f } = faults
  const w = missedVectors(faults)
  return w === 0 ? (2 * f) / (n - 4 * f) : (2 * f + w) / (n - 6 * f)
}

const constants = {
  trmean: constantOfTrimmedMean,
  mda: constantOfMda,
  midpoint: (faults: FaultModel) => (constantOfTrimmedMean(faults) + Math.sqrt(faults.n / 2)) / 2,
}

type RuleName = keyof typeof constants

/** Under `reliable`, the adversary has more power than in a run: it may equivocate, and leaves no common core. */
function search(name: RuleName, faults: FaultModel, attackers = faults.f): number {
  const { n, f, late, policy } = faults
  const swarm = { rule: parseAgreementRule(name), n, f, attackers, missed: missedVectors(faults) }
  return worstDrift(swarm, climbingSteps, seededRandom(seed, 'drift', name, policy, n, f, late, attackers))
}

const synchronous = (n: number, f: number, late = 0): FaultModel => ({ n, f, late, policy: 'synchronous' })
const quorum = (n: number, f: number): FaultModel => ({ n, f, late: 0, policy: 'quorum' })
const reliable = (n: number, f: number): FaultModel => ({ n, f, late: 0, policy: 'reliable' })

/** The least n that the guard admits, and for MDA two larger swarms, in which the search comes closer to the constant. */
const swarms: Record<RuleName, readonly FaultModel[]> = {
  trmean: [synchronous(4, 1), synchronous(7, 2), synchronous(9, 2, 1), quorum(6, 1), reliable(4, 1)],
  mda: [synchronous(5, 1), synchronous(9, 1), synchronous(13, 2, 1), quorum(10, 1), reliable(7, 1)],
  midpoint: [synchronous(4, 1), quorum(6, 1), reliable(4, 1)],
}

for (const name of ['trmean', 'mda', 'midpoint'] as const)
  for (const faults of swarms[name]) {
    const { n, f, late, policy } = faults
    test(`honest vectors stay near their initial mean: ${name}, ${policy}, n = ${n}, f = ${f}, late = ${late}`, () => {
      const rule = parseAgreementRule(name)
      assert.equal(assessLearn({ ...faults, rule, modelRule: rule, profile: 'proven' }).standing, 'proven')
      const proven = constants[name](faults)
      for (const attackers of [f, f - 1]) {
        const found = search(name, faults, attackers)
        assert.ok(found <= proven + tolerance, `SEED=${seed} found ${found}, ${proven} is proven`)
      }
    })
  }

test('without late members, no smaller constant holds for the trimmed mean', () => {
  for (const faults of [synchronous(4, 1), synchronous(7, 2)])
    assert.ok(search('trmean', faults) >= constantOfTrimmedMean(faults) - tolerance)
})

test("the trimmed mean's constant must count late members", () => {
  assert.ok(search('trmean', quorum(6, 1)) > 1.2 * constantOfTrimmedMean(synchronous(6, 1)))
})

test("a series of MDA exceeds the bound for one exchange, and half of MDA's constant", () => {
  for (const faults of [synchronous(5, 1), synchronous(9, 1)]) {
    const found = search('mda', faults)
    assert.ok(found > (2 * faults.f) / (faults.n - faults.f) + tolerance, `found only ${found}`)
    assert.ok(found > constantOfMda(faults) / 2, `found only ${found}`)
  }
})
