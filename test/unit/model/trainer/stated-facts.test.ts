import assert from 'node:assert/strict'
import { test } from 'node:test'
import { differingFacts } from '../../../../src/model/trainer/stated-facts.ts'

const facts = (...values: number[]) => ({ limits: { digest: '', sketch: values.map(Math.asinh) } })

test('among a few floats, a large one hides no small one, and rounding passes', () => {
  assert.deepEqual(differingFacts(facts(250_000, 0.004), facts(250_000, 0.014)), ['limits'])
  assert.deepEqual(differingFacts(facts(250_100, 0.014_005, 1e-6), facts(250_000, 0.014, 0)), [])
})

test('floats may differ by about 0.1 %, and from 16 on relative to their joint norm', () => {
  assert.deepEqual(differingFacts(facts(0.100_08), facts(0.1)), [])
  assert.deepEqual(differingFacts(facts(0.100_12), facts(0.1)), ['limits'])
  const among = (count: number, value: number) => facts(value, ...new Array<number>(count - 1).fill(1))
  assert.deepEqual(differingFacts(among(15, 0.001), among(15, 0.002)), ['limits'])
  assert.deepEqual(differingFacts(among(16, 0.001), among(16, 0.002)), [])
})
