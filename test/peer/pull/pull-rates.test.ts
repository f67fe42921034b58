import assert from 'node:assert/strict'
import { test } from 'node:test'
import { PullRates } from '../../../src/peer/pull/pull-rates.ts'

/** One of seven members has pulled so many kB from other members in a second, and `own` kB from the server. */
function pullBeside(others: readonly number[], own: number) {
  const clock = { now: 0 }
  const rates = new PullRates(7, () => clock.now)
  const meters = others.map((_, i) => rates.start(`other-${i}`))
  const meter = rates.start('server')
  clock.now = 1000
  for (const [i, other] of meters.entries()) {
    other.add(1000 * Number(others[i]))
    other.stop()
  }
  meter.add(1000 * own)
  return { meter, clock }
}

test('a pull keeps pace while it has a third of the median rate of the other members', () => {
  const { meter, clock } = pullBeside([300, 300, 300, 9000, 9000], 110)
  assert.equal(meter.keepsPace(), true)
  clock.now = 1200
  assert.equal(meter.keepsPace(), false)
})

test('slow colluders and short answers do not make a slow server look normal', () => {
  for (const others of [
    [20, 20, 300, 300, 300],
    [20, 20],
    [1, 1, 1, 1, 1],
  ])
    assert.equal(pullBeside(others, 20).meter.keepsPace(), false, `${others}`)
})

test('a pull that has ended does not keep pace', () => {
  const { meter } = pullBeside([300, 300, 300], 300)
  meter.stop()
  assert.equal(meter.keepsPace(), false)
})
