import assert from 'node:assert/strict'
import { test } from 'node:test'
import { attackTable } from '../../../src/attack/attack-table.ts'
import { findBreakingPoint, findBreakingValue, findWorstValue } from '../../../src/lab/breaking-point.ts'

const bounds = { from: 0.01, to: 1000 }

test('the search finds the maximum of one peak, of the higher of two peaks, and of a plateau', async () => {
  /** The maximum is at 7. There are lower peaks at 2.6 and 19, a factor of e away. */
  const hill = async (x: number) => Math.exp(-(Math.log(x / 7) ** 2))
  const { value, harm } = await findWorstValue(hill, bounds)
  assert.ok(Math.abs(value / 7 - 1) < 0.1, `${value}`)
  assert.ok(harm > 0.99)
  const two = async (x: number) => 0.5 * (await hill(x)) + Math.exp(-(Math.log(x / 0.1) ** 2))
  assert.ok(Math.abs((await findWorstValue(two, bounds)).value / 0.1 - 1) < 0.1)
  const plateau = async (x: number) => (x > 50 ? 1 : 0)
  assert.equal((await findWorstValue(plateau, bounds)).harm, 1)
})

test('the breaking value is the one at which harm exceeds the limit', async () => {
  const value = await findBreakingValue(async (x) => x / 30, bounds, 1)
  assert.ok(value >= 30 && value < 32, `${value}`)
})

test('the result has the attack with its most harmful value, and the value from which it breaks the rule', async () => {
  const row = attackTable.ipm
  assert.ok(row)
  const asked: string[] = []
  const found = await findBreakingPoint('ipm', row, async (attack) => {
    asked.push(attack)
    const tau = Number(/tau=(.*)/.exec(attack)?.[1] ?? 10)
    return tau > 20 ? 2 : tau / 40
  })
  assert.equal(found.harm, 2)
  assert.match(found.attack, /^ipm:tau=[\d.]+$/)
  assert.match(found.from ?? '', /^tau=20(\.\d)?|tau=21/)
  assert.equal(asked[0], 'ipm')
})

test('the search tries every option of an attack with the best numbers so far, negative numbers, and shares up to 1', async () => {
  const row = attackTable.alie
  assert.ok(row)
  // Most harmful with a negative tau, and only together with of=all.
  const found = await findBreakingPoint('alie', row, async (attack) => {
    const tau = Number(/tau=(-?[\d.]+)/.exec(attack)?.[1] ?? 1.5)
    const isFarOff = tau < -5 && attack.includes('of=all')
    return (attack.includes('direction=down') ? 0.2 : 0.1) + (tau < -5 ? 0.3 : 0) + (isFarOff ? 1 : 0)
  })
  const [, tau] = /tau=(-[\d.]+)/.exec(found.attack) ?? []
  assert.ok(Number(tau) < -5, found.attack)
  assert.match(found.attack, /direction=down/)
  assert.match(found.attack, /of=all/)
  assert.ok(Math.abs(found.harm - 1.5) < 1e-9)
  // With the best options, the attack breaks the rule from tau = -5 on.
  assert.match(found.from ?? '', /^tau=-5(\.\d+)?$/)

  const { 'min-max': minMax, drop } = attackTable
  assert.ok(minMax && drop)
  const word = await findBreakingPoint('min-max', minMax, async (attack) =>
    attack.includes('unit_vec') ? 0.5 : 0.4,
  )
  assert.deepEqual(word, { attack: 'min-max:dev=unit_vec', harm: 0.5 })
  const asked: string[] = []
  const share = await findBreakingPoint('drop', drop, async (attack) => {
    asked.push(attack)
    return Number(/share=(.*)/.exec(attack)?.[1] ?? 0.3)
  })
  assert.equal(share.attack, 'drop:share=1')
  assert.ok(!asked.some((attack) => /share=(-|[2-9]|1\d)/.test(attack)), `${asked}`)
})

test('an attack without numeric parameters is tried once, and an attack that never breaks the rule has no breaking value', async () => {
  const [silent, gaussian] = [attackTable.silent, attackTable.gaussian]
  assert.ok(silent && gaussian)
  assert.deepEqual(await findBreakingPoint('silent', silent, async () => 0.25), {
    attack: 'silent',
    harm: 0.25,
  })
  const found = await findBreakingPoint('gaussian', gaussian, async (attack) =>
    attack.includes('sigma=1,') ? 0 : 0.5,
  )
  assert.equal(found.from, undefined)
  assert.equal(found.harm, 0.5)
})
