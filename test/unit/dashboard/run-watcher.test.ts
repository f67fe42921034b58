import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RunWatcher } from '../../../src/dashboard/run-watcher.ts'
import { SwarmSource } from '../../../src/dashboard/swarm-source.ts'
import { RunRecord } from '../../../src/status/run-record.ts'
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
