import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { queryObjects } from 'node:v8'
import { simulateDaemons } from '../virtual/swarm.ts'

/** Tells this test's swarms from those of other files in the process. */
class Marker {}

test('played swarms do not pile up in memory, although their daemons never ended', async () => {
  for (const seed of [1, 2, 3, 4, 5])
    await simulateDaemons(seed, async (swarm) => {
      Object.assign(swarm, { marker: new Marker() })
      await swarm.learnTogether(await swarm.gather({ n: 2, f: 0 }))
    })
  await setImmediate()

  // A process keeps its first and its last swarm, and the optimising compiler may hold one more.
  const kept = queryObjects(Marker, { format: 'count' })
  assert.ok(kept <= 3, `${kept} of 5 swarms remain`)
})
