import assert from 'node:assert/strict'
import { test } from 'node:test'
import { meanRoundMs } from '../../../../src/results/dashboard/round-time.ts'
import { RunWatcher } from '../../../../src/results/dashboard/run-watcher.ts'
import { SwarmSource } from '../../../../src/results/dashboard/swarm-source.ts'
import { RunRecord } from '../../../../src/results/status/run-record.ts'
import type { DaemonStatus } from '../../../../src/results/status/status.ts'
import { statusOf } from './sample-swarm.ts'

const hourMs = 3_600_000

test('slow rounds count, and the wait before the first round does not', () => {
  const points = [0, 9000, 10_000, 15_000].map((timeMs, step) => ({ step, timeMs }))
  assert.equal(meanRoundMs(points, []), 3000)
  assert.equal(meanRoundMs(points, [12_000]), 1000)
  assert.equal(meanRoundMs(points, [9500, 12_000]), undefined)
})

test('a restart, the wait for members after it, a stall and a continued run add no time to a round', (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: 0 })
  using record = new RunRecord(':memory:')
  /** Starts a process that passes through these states, each after a wait. */
  const live = (...states: [waitMs: number, step: number, change?: Partial<DaemonStatus>][]) => {
    const origin = t.mock.getter(performance, 'timeOrigin', Date.now)
    let status = statusOf(0, 0)
    const read = () => [{ name: 'this peer', status }]
    using watcher = new RunWatcher({ record, source: new SwarmSource(read, () => 'learn') })
    origin.mock.restore()
    for (const [waitMs, step, change] of states) {
      t.mock.timers.tick(waitMs)
      status = { ...statusOf(0, step), ...change }
      watcher.flush()
    }
    t.mock.timers.tick(hourMs)
  }
  live([1000, 1], [1000, 2], [1000, 3])
  live([1000, 4], [1000, 5], [1000, 5, { stalled: true }], [hourMs, 6], [1000, 7])
  live([1000, 8, { phase: 'ready' }], [hourMs, 9], [1000, 10])
  record.carryOver('sample', 'longer', 12)
  const swarm = { ...statusOf(0, 0).swarm, id: 'longer' }
  live([1000, 11, { swarm }], [1000, 12, { swarm }])
  const { points = [] } = record.read(record.currentRun('longer')) ?? {}
  assert.equal(points.length, 12)
  assert.equal(meanRoundMs(points, record.pausesMs()), 1000)
})
