/** The accountant, against dp_accounting and against its own definition. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { runAccountantCases } from '../../../src/lab/conformance/accountant-cases.ts'
import {
  accountFor,
  calibrateNoise,
  noiseRatio,
  releasesOf,
  renyiCost,
} from '../../../src/privacy/accountant.ts'

const published = JSON.parse(
  readFileSync(new URL('../../fixtures/vectors/privacy/accountant.json', import.meta.url), 'utf8'),
)
const outcomes = (contents: unknown) =>
  [...runAccountantCases('a.json', contents)].map(({ outcome }) => outcome)

test('every epsilon of dp_accounting is matched', () => {
  assert.deepEqual(outcomes(published), Array(44).fill('passed'))
})

test('an epsilon that is off by a relative 2e-6 fails, and a malformed case is named', () => {
  const [first] = published.cases
  assert.deepEqual(outcomes({ cases: [{ ...first, rdp: first.rdp * (1 + 2e-6) }] }), ['failed'])
  assert.throws(
    () => outcomes({ cases: [{ ...first, delta: 2 }] }),
    /CONFORMANCE_UNREADABLE.*cases\.0\.delta/,
  )
})

test('the noise for 280 steps at epsilon 1, 3 and 8 is that of the reference model', () => {
  const levels = [1, 3, 8].map((epsilon) =>
    calibrateNoise({ epsilon, delta: 1e-5, sampling: 0.1, steps: 280 }),
  )
  assert.deepEqual(
    levels.map(({ countNoise, noise }) => `${countNoise.toFixed(3)} ${noise.toFixed(3)}`),
    ['20.227 7.049', '7.483 2.739', '3.190 1.361'],
  )
})

test('at the ends of every allowed range, the noise keeps epsilon and 1 % less does not', () => {
  for (const epsilon of [0.1, 20])
    for (const [delta, sampling, steps] of [
      [1e-12, 0.0001, 1],
      [1e-5, 0.0001, 1e12],
      [1e-12, 1, 1e12],
      [1e-5, 0.9999, 1],
    ] as const) {
      const { noise, countNoise } = calibrateNoise({ epsilon, delta, sampling, steps })
      const spent = (noise: number) =>
        accountFor(releasesOf({ sampling, noise, countNoise }, steps), delta).epsilon
      assert.ok(
        spent(noise) <= epsilon && spent(0.99 * noise) > epsilon,
        `${epsilon} ${delta} ${sampling} ${steps}`,
      )
    }
})

test('a tiny cost is not rounded to nothing', () => {
  // At order 2, the cost is ln(1 + q^2 (exp(1 / noise^2) - 1)).
  const cost = renyiCost([{ sampling: 1e-4, noise: 1e6, steps: 1 }], 2)
  assert.ok(Math.abs(cost / 1e-20 - 1) < 1e-9, `${cost}`)
})

test('the noise ratio of 8,570 records and 6,634 parameters at epsilon 3 is 0.08', () => {
  const ratio = noiseRatio({ noise: 2.739, sampling: 0.1, dimension: 6634, records: 8570, local: 10 })
  assert.equal(ratio.toFixed(2), '0.08')
})
