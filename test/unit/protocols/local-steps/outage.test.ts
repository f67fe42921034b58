/** Rounds from which f members are absent. src/agreement/PROOFS.md 15 has the bounds. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { ownRule } from '../../../../src/gar/own-rule.ts'
import { asInRounds, isOutage } from '../../../../src/protocols/local-steps/round-rule.ts'
import type { ProtocolPlan } from '../../../../src/protocols/protocol.ts'
import { dimension, planOf } from '../protocol-swarm.ts'

const base = { protocol: 'local-steps:local=2', n: 4, f: 1, steps: 4, rule: 'lenient>clamp' }
const planWith = (changed: Partial<ProtocolPlan>): ProtocolPlan => ({
  ...planOf(base),
  ...changed,
})

const vectorUpTo = (max: number) =>
  fc
    .array(fc.oneof(fc.constant(0), fc.integer({ min: -max, max })), {
      minLength: dimension,
      maxLength: dimension,
    })
    .map((values) => Float32Array.from(values, (value) => value / 7))
const huge = vectorUpTo(100).map((vector) => vector.map((value) => value * 1e37))
const outages = fc.integer({ min: 1, max: 3 }).chain((f) =>
  fc.record({
    honest: fc.array(vectorUpTo(100), { minLength: f + 1, maxLength: 2 * f }),
    forged: fc.array(fc.oneof(vectorUpTo(200), vectorUpTo(2 ** 30), huge), { minLength: f, maxLength: f }),
    sizes: fc.array(fc.oneof(fc.nat(100), fc.nat()), { minLength: 3 * f, maxLength: 3 * f }),
  }),
)

test('with f absent and f attacking, a step has at most an honest norm, and four times an honest coordinate', () => {
  const rounding = 1 + 1e-5
  fc.assert(
    fc.property(outages, ({ honest, forged, sizes }) => {
      const [all, f] = [[...forged, ...honest], forged.length]
      const rule = asInRounds(planWith({ n: all.length + f, f }))
      const step = rule.aggregate(all, f, { sizes: sizes.slice(0, all.length) })
      assert.ok(Math.hypot(...step) <= rounding * Math.max(...honest.map((one) => Math.hypot(...one))))
      for (const [k, value] of step.entries())
        assert.ok(
          Math.abs(value) <= rounding * 4 * Math.max(...honest.map((one) => Math.abs(Number(one[k])))),
        )
    }),
    { numRuns: 300 },
  )
})

test('each of three sites that oppose each other keeps its part of the step', () => {
  // The median is -1 in each coordinate. The vectors span several blocks of a pass.
  const length = 90_000
  const updates = [0, 1, 2].map((site) => Float32Array.from({ length }, (_, k) => (k % 3 === site ? 5 : -1)))
  assert.deepEqual(new Set(asInRounds(planWith({ dimension: length })).aggregate(updates, 1)), new Set([1]))
})

test('a site that overstates its size gets a third of the step', () => {
  const updates = [Float32Array.of(3, 1, 1), Float32Array.of(1, 3, 1), Float32Array.of(1, 1, 3)]
  const rule = asInRounds(planWith({ dimension: 3 }))
  const stepFor = (sizes: number[]) => rule.aggregate(updates, 1, { sizes })
  // Among three inputs, that leaves a third for each.
  assert.deepEqual(stepFor([2 ** 32 - 1, 100, 100]), new Float32Array(3).fill(5 / 3))
})

test('sites below the cap keep the ratio of their sizes during an outage', () => {
  const updates = [0, 1, 2, 3, 4].map((site) =>
    Float32Array.from({ length: 5 }, (_, k) => (k === site ? 2 : 1)),
  )
  const rule = asInRounds(planWith({ n: 7, f: 2, dimension: 5 }))
  const step = rule.aggregate(updates, 2, { sizes: [2 ** 32 - 1, 300, 100, 100, 100] })
  assert.deepEqual(
    step,
    Float32Array.from([3, 3, 1, 1, 1], (ninths) => 1 + ninths / 9),
  )
})

test('only the built-in lenient with the clamp is replaced, however it is spelled', () => {
  const isReplaced = (rule: string) => isOutage(planWith({ rule: planOf({ ...base, rule }).rule }), 3)
  assert.ok(isReplaced(' lenient : sizes=claimed > clamp'))
  for (const rule of ['lenient', 'nnm>lenient>clamp', 'history>clamp']) assert.ok(!isReplaced(rule), rule)
  const namesake = ownRule({ name: 'lenient', clamp: true, aggregate: ([first]) => first ?? assert.fail() })
  assert.ok(!isOutage(planWith({ rule: namesake }), 3))
})

test('the rule changes only when the declared faults are used up, and few updates are left', () => {
  const evaluators = new Set(['p004'])
  const strict = planOf({ ...base, rule: 'arc>fill>caf>clamp' }).rule
  const unweighted = planOf({ ...base, rule: 'lenient:sizes=equal>clamp' }).rule
  const cases: [Partial<ProtocolPlan>, updates: number, expected: boolean][] = [
    [{}, 3, true],
    [{ rule: unweighted }, 3, true],
    [{ rule: strict }, 3, false],
    [{ n: 3 }, 3, false],
    [{ n: 5 }, 4, false],
    [{ n: 4, evaluators }, 3, false],
    [{ n: 5, evaluators }, 3, true],
    [{ n: 7, f: 2 }, 6, false],
    [{ n: 7, f: 2 }, 5, true],
    [{ n: 8, f: 2, late: 1 }, 6, false],
    [{ f: 0 }, 1, false],
  ]
  for (const [i, [changed, updates, expected]] of cases.entries())
    assert.equal(isOutage(planWith(changed), updates), expected, `case ${i}`)
})
