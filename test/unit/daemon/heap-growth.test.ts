import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { GCProfiler, setFlagsFromString } from 'node:v8'
import { limitYoungGeneration, maxYoungBytes } from '../../../src/daemon/run/heap-growth.ts'

test('collections leave the young generation at its limit, although many new objects survive', async () => {
  // V8 could otherwise create these objects in the old generation, and the young one would need no limit.
  setFlagsFromString('--no-allocation-site-pretenuring')
  const lift = limitYoungGeneration()
  const profiler = new GCProfiler()
  profiler.start()
  const kept: object[] = []
  for (let i = 0; i < 5e6; i++) {
    kept[i % 100_000] = { i, list: [i] }
    if (i % 10_000 === 0) await setImmediate()
  }
  const { statistics } = profiler.stop()
  lift()
  const sizes = statistics
    .flatMap(({ afterGC }) => afterGC.heapSpaceStatistics)
    .filter(({ spaceName }) => spaceName === 'new_space')
    .map(({ spaceSize }) => spaceSize)
  assert.equal(Math.max(...sizes), maxYoungBytes)
})
