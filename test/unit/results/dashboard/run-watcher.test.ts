import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RunWatcher } from '../../../../src/results/dashboard/run-watcher.ts'
import { SwarmSource } from '../../../../src/results/dashboard/swarm-source.ts'
import { RunRecord } from '../../../../src/results/status/run-record.ts'
import { sampleSwarm } from './sample-swarm.ts'

test('a run goes on without its record, and the error is reported once', () => {
  const record = new RunRecord(':memory:')
  // Every write fails from now on, as on a full disk.
  record[Symbol.dispose]()
  const errors: unknown[] = []
  const source = new SwarmSource(
    () => sampleSwarm(1),
    () => 'learn',
  )
  using watcher = new RunWatcher({ record, source, onRecordError: (error) => errors.push(error) })
  const events: string[] = []
  watcher.subscribe((...[event]) => events.push(event))
  assert.deepEqual(events, ['history', 'update'])
  assert.equal(errors.length, 1)
})

test('when nobody looks, the status is read only for the record', (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] })
  let reads = 0
  using record = new RunRecord(':memory:')
  using watcher = new RunWatcher({
    record,
    source: new SwarmSource(
      () => sampleSwarm(++reads),
      () => 'learn',
    ),
  })
  const readsInTenSeconds = () => {
    const before = reads
    for (let i = 0; i < 10; i++) t.mock.timers.tick(1000)
    return reads - before
  }
  assert.equal(readsInTenSeconds(), 2)
  const leave = watcher.subscribe(() => {})
  assert.equal(readsInTenSeconds(), 12)
  leave()
  assert.equal(readsInTenSeconds(), 2)
})

test('a continued run keeps the points that it has carried over, at every start, and adds the missing ones', () => {
  using record = new RunRecord(':memory:')
  const pointAt = (curve: string, step: number, loss: number) => ({
    curve,
    step,
    timeMs: 1,
    figures: { loss },
  })
  const run = { swarm: 'first', name: 'demo', settings: '2 steps' }
  const state = { kind: 'swarm', peers: [] } as const
  const carried = [pointAt('a', 2, 1), pointAt('b', 1, 1)]
  record.add(record.begin(run), { state, points: carried })
  record.carryOver('first', 'next', 3)
  const added = [pointAt('a', 3, 9), pointAt('b', 2, 9), pointAt('c', 2, 9)]
  const shownAtStart = () => {
    const points = [pointAt('a', 2, 9), ...added]
    const source = { sample: () => ({ run: { ...run, swarm: 'next' }, state, points, isComplete: false }) }
    using watcher = new RunWatcher({ record, source, continuesAfter: 2 })
    const shown: unknown[] = []
    watcher.subscribe((...[event, content]) => event === 'update' && shown.push(...content.points))
    watcher.state()
    return [...shown]
  }
  assert.deepEqual(shownAtStart(), added)
  assert.deepEqual(shownAtStart(), [added[0]])
  const recorded = record.read(record.currentRun('next'))?.points
  assert.deepEqual(recorded, [carried[0], added[0], carried[1], added[1], added[2]])
})
