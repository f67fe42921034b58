import assert from 'node:assert/strict'
import { test } from 'node:test'
import { differingFacts } from '../../../src/model/trainer/stated-facts.ts'

const facts = (...values: number[]) => ({ limits: { digest: '', sketch: values.map(Math.asinh) } })

test('among a few floats, a large one hides no small one, and rounding passes', () => {
  assert.deepEqual(differingFacts(facts(250_000, 0.004), facts(250_000, 0.014)), ['limits'])
  assert.deepEqual(differingFacts(facts(250_100, 0.014_005, 1e-6), facts(250_000, 0.014, 0)), [])
})
