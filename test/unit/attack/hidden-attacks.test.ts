import assert from 'node:assert/strict'
import { test } from 'node:test'
import { alieZ, normalQuantile } from '../../../src/attack/hidden-attacks.ts'

test('the normal quantile matches reference values, in both tails too', () => {
  // scipy.stats.norm.ppf
  for (const [p, x] of [
    [0.5, 0],
    [0.75, 0.6744897501960817],
    [0.975, 1.959963984540054],
    [0.999, 3.090232306167813],
    [0.9999999, 5.199337582187471],
  ] as const) {
    assert.ok(Math.abs(normalQuantile(p) - x) < 1e-9 * (1 + x), `${p}: ${normalQuantile(p)}`)
    assert.ok(Math.abs(normalQuantile(1 - p) + x) < 1e-7 * (1 + x), `${1 - p}: ${normalQuantile(1 - p)}`)
  }
})

test('both formulas for the share match published implementations at n = 20, f = 8', () => {
  assert.ok(Math.abs(alieZ(20, 8, 'honest') - 0.6745) < 1e-4)
  // The constant in Garfield.
  assert.ok(Math.abs(alieZ(20, 8, 'all') - 1.036) < 1e-3)
})

test('with few attackers z is negative, and is not clamped', () => {
  assert.ok(Math.abs(alieZ(10, 1, 'honest') + 0.1397) < 1e-4)
})

test('z is finite even if attackers are a majority or see a single honest vector', () => {
  for (const share of ['honest', 'all'] as const)
    for (let n = 2; n <= 12; n++)
      for (let f = 1; f < n; f++) assert.ok(Number.isFinite(alieZ(n, f, share)), `n = ${n}, f = ${f}`)
})
