import assert from 'node:assert/strict'
import { test } from 'node:test'
import { uniform } from '../../../../src/lab/simulator/links.ts'
import type { Mesh } from '../../../../src/messaging/mesh.ts'
import { OverdueMessages } from '../../../../src/peer/messages/overdue-messages.ts'
import { swarm } from '../../lab/simulator/small-swarm.ts'

const never = Number.POSITIVE_INFINITY
const times = (count: number, at: (i: number) => number) => Array.from({ length: count }, (_, i) => at(i))

/** Returns the times at which a member asks for messages that would arrive at `arrivals`. */
async function askTimes(arrivals: readonly number[]): Promise<number[]> {
  const { clock, meshes } = swarm({ n: 1, seed: 1, latency: uniform(1, 5) })
  const overdue = new OverdueMessages((meshes[0] as Mesh).clock)
  const asked: number[] = []
  const wait = async (arrival: number) => {
    if (await overdue.waitForTurn(() => clock.now() >= arrival, new AbortController().signal))
      asked.push(clock.now())
  }
  await clock.until(Promise.all(arrivals.map(wait)))
  return asked
}

test('a few overdue messages are requested at once', async () => {
  assert.deepEqual(await askTimes([never, 5000]), [0, 0])
})

test('while many messages trickle in, only the last few are requested', async () => {
  assert.deepEqual(
    await askTimes([never, ...times(59, (i) => 1000 * (i + 1))]),
    times(8, () => 52_000),
  )
})

test('many lost messages are all requested, eight at a time', async () => {
  assert.deepEqual(
    await askTimes(times(20, () => never)),
    times(20, (i) => 2000 * (1 + Math.floor(i / 8))),
  )
})
