import assert from 'node:assert/strict'
import { test } from 'node:test'
import { PullRates } from '../../../../src/peer/pull/pull-rates.ts'

/** One of seven members has pulled so many kB from other members in a second, and `own` kB from the server. */
function pullBeside(others: readonly number[], own: number, waitMs = 0) {
  const clock = { now: 0 }
  const rates = new PullRates(7, () => clock.now)
  const meters = others.map((_, i) => rates.start(`other-${i}`, { receivedBytes: 0, receivedAt: 1000 }, 1e9))
  const line = { receivedBytes: 0, receivedAt: 1000 }
  const meter = rates.start('server', line, 1e9)
  clock.now = waitMs
  for (const other of meters) other.add(0)
  clock.now = 1000
  for (const [i, other] of meters.entries()) {
    other.add(1000 * Number(others[i]))
    other.stop()
  }
  meter.add(1000 * own)
  return { meter, clock, line, rates }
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

test('an unfinished piece counts, but other traffic cannot stand in for more than one', () => {
  const { meter, line } = pullBeside([90, 90, 90], 0)
  assert.equal(meter.keepsPace(), false)
  line.receivedBytes = 40_000
  assert.equal(meter.keepsPace(), true)
  line.receivedBytes = 1e9
  assert.equal(meter.rate(), 262.144)
})

test('other traffic counts for nothing before the answer, and never for more than is missing', () => {
  const { clock, line, rates } = pullBeside([], 0)
  const meter = rates.start('withholder', line, 30_000)
  clock.now += 1_000
  line.receivedBytes += 1e6
  assert.equal(meter.rate(), 0)
  meter.add(34)
  line.receivedBytes += 1e6
  assert.equal(meter.rate(), 30)
})

test('a pull on a silent line does not keep pace, however fast it began', () => {
  const { meter, clock } = pullBeside([300, 300, 300], 90_000)
  clock.now = 3_100
  assert.deepEqual([meter.keepsPace(), meter.rate()], [false, 0])
})

test('the first byte may take twice as long as from most members, which colluders cannot lengthen', () => {
  assert.equal(pullBeside([300, 300, 300], 0, 600).meter.keepsPace(), true)
  assert.equal(pullBeside([300, 300, 300], 0, 400).meter.keepsPace(), false)
  assert.equal(pullBeside([300, 300], 0, 600).meter.keepsPace(), false)
})

test('when the line turns slow, the running pulls set the pace', () => {
  const { meter, clock, line, rates } = pullBeside([9000, 9000, 9000], 10)
  for (const i of [0, 1, 2]) rates.start(`other-${i}`, line, 1e9).add(10_000)
  clock.now = 2_000
  assert.equal(meter.keepsPace(), true)
})

test('an ordinary pull does not look slow beside early ones, whose first bytes were waiting', () => {
  const { meter, clock, line, rates } = pullBeside([], 100)
  const early = ['a', 'b', 'c'].map((server) => rates.start(server, line, 1e6, { bytes: 980_000, ms: 90 }))
  clock.now += 10
  for (const one of early) {
    one.add(1e6)
    one.stop()
  }
  assert.equal(meter.keepsPace(), true)
})
