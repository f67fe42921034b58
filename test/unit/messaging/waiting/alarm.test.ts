import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as settle } from 'node:timers/promises'
import { VirtualClock } from '../../../../src/lab/simulator/virtual-clock.ts'
import type { Clock } from '../../../../src/messaging/mesh.ts'
import { Alarm } from '../../../../src/messaging/waiting/alarm.ts'
import { never } from './example-times.ts'

function alarmOf(nextTime: (now: number) => number | undefined) {
  const virtual = new VirtualClock()
  const clock = virtual.forMember(0)
  const end = new AbortController()
  const runs: number[] = []
  const sleeps: number[] = []
  const sleep: Clock['sleep'] = (ms, options) => {
    sleeps.push(ms)
    return clock.sleep(ms, options)
  }
  const run = (now: number) => {
    assert.ok(runs.push(now) < 10, 'the alarm rings endlessly')
    return nextTime(now) ?? never
  }
  const alarm = new Alarm({ ...clock, sleep }, run, { signal: end.signal, fail: (error) => end.abort(error) })
  const ringAndPass = (ms: number) => {
    alarm.ringSoon()
    return virtual.until(clock.sleep(ms))
  }
  return { alarm, runs, sleeps, end, ringAndPass }
}

test('several events at once cause one run, after the caller has finished', async () => {
  const { alarm, runs, sleeps } = alarmOf(() => never)
  alarm.ringSoon()
  alarm.ringSoon()
  assert.deepEqual(runs, [])
  await settle()
  assert.deepEqual({ runs, sleeps }, { runs: [0], sleeps: [] })
})

test('the next run is at the returned time and never before, or at once if that has passed', async () => {
  const next = [0, 0, 10, 24.5, 3]
  const { runs, sleeps, ringAndPass } = alarmOf(() => next.shift())
  await ringAndPass(100)
  assert.deepEqual(runs, [0, 0, 0, 10, 25, 25])
  assert.deepEqual(sleeps, [0, 0, 10, 15, 0])
})

test('an event replaces the timer only if it changes the time', async () => {
  const next = [50, 50, 70]
  const { runs, sleeps, ringAndPass } = alarmOf(() => next.shift())
  for (const ms of [10, 20, 100]) await ringAndPass(ms)
  assert.deepEqual({ runs, sleeps }, { runs: [0, 10, 30, 70], sleeps: [50, 40] })
})

test('a long wait sleeps day by day, so that no timer overflows', async () => {
  const day = 24 * 3600 * 1000
  const { runs, ringAndPass } = alarmOf((now) => (now < 2.5 * day ? 2.5 * day : never))
  await ringAndPass(5 * day)
  assert.deepEqual(runs, [0, day, 2 * day, 2.5 * day])
})

test('after the signal, nothing runs and no timer starts', async () => {
  const { runs, sleeps, end, ringAndPass } = alarmOf(() => {
    end.abort()
    return 10
  })
  await ringAndPass(100)
  await ringAndPass(100)
  assert.deepEqual({ runs, sleeps }, { runs: [0], sleeps: [] })
})

test('an error of the state machine is reported', async () => {
  const error = new Error('broken')
  const { end, ringAndPass } = alarmOf(() => assert.fail(error))
  await ringAndPass(1)
  assert.equal(end.signal.reason, error)
})

test('an event that ends the wait leaves no timer behind', async () => {
  const next = [50, never]
  const { runs, sleeps, ringAndPass } = alarmOf(() => next.shift())
  for (const ms of [10, 100]) await ringAndPass(ms)
  assert.deepEqual({ runs, sleeps }, { runs: [0, 10], sleeps: [50] })
})
