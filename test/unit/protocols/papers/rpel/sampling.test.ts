/** How many attackers a peer may pull from: the bound against reference values and against simulated draws. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  choosePulls,
  effectiveAttackers,
  hypergeometric,
} from '../../../../../src/protocols/papers/rpel/sampling.ts'
import { seededRandom } from '../../../../../src/util/prng.ts'

const bound = { horizon: 200, delta: 0.1 }

test('b_hat matches an independent computation of the exact union bound', () => {
  // Computed with exact binomial coefficients. An asterisk means that there is no honest majority.
  const table = [
    [30, 3, '3 3 3 3 3'],
    [30, 6, '5* 6* 6 6 6'],
    [100, 10, '5* 6* 7 8 9'],
    [100, 20, '6* 8* 10* 12* 14'],
    [1000, 100, '6* 7* 9* 10 13'],
  ] as const
  for (const [n, attackers, row] of table) {
    const values = [6, 10, 15, 20, 29].map((pulls) => {
      const k = effectiveAttackers({ n, attackers, pulls, ...bound })
      return 2 * k < pulls + 1 ? `${k}` : `${k}*`
    })
    assert.equal(values.join(' '), row, `n = ${n}, b = ${attackers}`)
  }
})

test('hypergeometric probabilities match the formula with binomial coefficients', () => {
  const choose = (n: number, k: number): number => (k === 0 ? 1 : (choose(n - 1, k - 1) * n) / k)
  for (const [size, marked, s] of [
    [9, 3, 4],
    [9, 0, 4],
    [9, 9, 4],
    [9, 4, 9],
    [20, 15, 12],
    [1, 1, 1],
  ] as const) {
    const probabilities = hypergeometric(size, marked, s)
    for (let k = 0; k <= s; k++) {
      const isPossible = k <= marked && s - k <= size - marked
      const expected = isPossible ? (choose(marked, k) * choose(size - marked, s - k)) / choose(size, s) : 0
      assert.ok(Math.abs((probabilities[k] ?? 0) - expected) < 1e-12, `${size}, ${marked}, ${s}: ${k}`)
    }
  }
  // Factorials would overflow here.
  assert.ok(Math.abs(hypergeometric(4000, 1300, 2000).reduce((sum, x) => sum + x, 0) - 1) < 1e-9)
})

test('in simulated runs some peer pulls from more than b_hat attackers with at most probability delta', () => {
  for (const [n, attackers, pulls] of [
    [30, 6, 10],
    [100, 10, 15],
  ] as const) {
    const horizon = 20
    const delta = 0.3
    const max = effectiveAttackers({ n, attackers, pulls, horizon, delta })
    const runs = 100
    let exceeded = 0
    for (let seed = 1; seed <= runs; seed++) {
      const random = seededRandom(seed, 'pulls', n)
      const drawAttackers = () => {
        let [remaining, remainingAttackers, drawn] = [n - 1, attackers, 0]
        for (let i = 0; i < pulls; i++) {
          if (random.below(remaining) < remainingAttackers) {
            remainingAttackers -= 1
            drawn += 1
          }
          remaining -= 1
        }
        return drawn
      }
      const all = Array.from({ length: (n - attackers) * horizon }, drawAttackers)
      if (all.some((drawn) => drawn > max)) exceeded += 1
    }
    // Tolerance: three standard deviations.
    assert.ok(
      exceeded <= delta * runs + 3 * Math.sqrt(delta * (1 - delta) * runs),
      `n = ${n}: ${exceeded} of ${runs}`,
    )
  }
})

test('the chosen number of pulls leaves enough models for b_hat silent and b_hat other attackers', () => {
  for (let n = 1; n <= 60; n++)
    for (let attackers = 0; 3 * attackers < n; attackers++) {
      const pulls = choosePulls({ n, attackers, ...bound })
      const bHat = effectiveAttackers({ n, attackers, pulls, ...bound })
      const at = `n = ${n}, b = ${attackers}: ${pulls} pulls, b_hat = ${bHat}`
      assert.ok(pulls <= n - 1 && pulls >= Math.min(n - 1, Math.ceil(Math.log2(n))), at)
      assert.ok(3 * bHat < pulls + 1, at)
      assert.ok(bHat <= attackers, at)
    }
  assert.equal(choosePulls({ n: 100, attackers: 10, ...bound }), 27)
  assert.equal(choosePulls({ n: 1000, attackers: 100, ...bound }), 51)
  assert.equal(choosePulls({ n: 12, attackers: 5, ...bound }), 11)
})
