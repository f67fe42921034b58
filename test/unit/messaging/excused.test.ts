import assert from 'node:assert/strict'
import { test } from 'node:test'
import { uniform } from '../../../src/lab/simulator/links.ts'
import { bytes } from '../../../src/messaging/codec.ts'
import { collect, synchronousWait } from '../../../src/messaging/exchange.ts'
import type { Mesh } from '../../../src/messaging/mesh.ts'
import { swarm } from '../lab/simulator/small-swarm.ts'
import { tagOf } from './timed-rounds.ts'

/** Lets members 0 to 2 publish under the kind `commit`, and gives member 0 a way to collect that. */
function threeOfFour(deadlineMs: number | 'auto') {
  const { clock, meshes } = swarm({ n: 4, seed: 1, latency: uniform(1, 5) })
  const from = meshes.map(({ self }) => self)
  const wait = synchronousWait({ deadlineMs, missLimit: 2 }, { f: 1, canAdapt: true })
  const tag = tagOf(1, 'commit')
  for (const mesh of meshes) mesh.advance(1)
  const gather = async (options: Partial<Parameters<typeof collect>[2]>) => {
    for (const mesh of meshes.slice(0, 3)) await mesh.publish(tag, Uint8Array.of(1))
    const { signal } = new AbortController()
    return collect(meshes[0] as Mesh, tag, { from, codec: bytes, wait, quorum: 3, signal, ...options })
  }
  async function* excused() {
    await meshes[0]?.clock.sleep(50)
    yield from[3] as string
  }
  return { clock, meshes, from, wait, gather, excused }
}

test('an excused member is not waited for, and misses no deadline', async () => {
  for (const deadlineMs of ['auto', 10_000] as const) {
    const { clock, from, wait, gather, excused } = threeOfFour(deadlineMs)
    const { missing } = await clock.until(gather({ excused }))
    assert.deepEqual([missing, clock.now(), wait.attendance.debtOf(from[3] as string)], [[from[3]], 50, 0])
  }
})

test('if the quorum needs an excused member, the stall is reported at once, and its value still counts', async () => {
  const { clock, meshes, from, gather, excused } = threeOfFour('auto')
  const stalls: unknown[] = []
  const onWaiting = (peers: readonly string[], stalled: boolean) =>
    stalled && stalls.push([clock.now(), peers])
  clock.after(100, () => void meshes[3]?.publish(tagOf(1, 'commit'), Uint8Array.of(1)))
  const { missing } = await clock.until(gather({ excused, quorum: 4, onWaiting }))
  assert.deepEqual([stalls, missing], [[[50, [from[3]]]], []])
})
