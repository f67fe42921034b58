/**
 * How long a message takes to reach all honest members, if its sender gossips it to only one of them. The simulator has
 * the daemon's heartbeats and pauses. Links take 1 ms, and the f attackers relay nothing.
 *
 *     npx node bench/members-relay.ts
 */

import { constant } from '../src/lab/simulator/links.ts'
import { simulate } from '../src/lab/simulator/world.ts'
import { bytes } from '../src/messaging/codec.ts'
import type { Mesh } from '../src/messaging/mesh.ts'
import { alignColumns } from '../src/util/format.ts'

const seeds = 100
const tag = { step: 1, phase: 'gradient', kind: 'value', round: 0 }

async function receive(mesh: Mesh): Promise<void> {
  for await (const _ of mesh.listen(tag, { signal: new AbortController().signal })) return
}

async function relayMs(n: number, seed: number): Promise<number> {
  const honest = n - Math.floor((n - 1) / 3)
  const { clock, meshes } = simulate({
    n,
    seed,
    describe: () => () => ({ maxBytes: 1, codec: bytes, audience: 'all' }),
    latency: constant(1),
    forwards: (member) => member < honest,
  })
  const to = meshes.slice(0, 1).map(({ self }) => self)
  await meshes.at(-1)?.publish(tag, Uint8Array.of(1), { to, byGossip: true })
  await clock.until(Promise.all(meshes.slice(0, honest).map(receive)))
  return clock.now()
}

const rows = [['members', 'median, s', 'longest, s']]
for (const n of [4, 32, 256]) {
  const times: number[] = []
  for (let seed = 1; seed <= seeds; seed++) times.push(await relayMs(n, seed))
  times.sort((a, b) => a - b)
  rows.push([`${n}`, ...[times[seeds / 2], times.at(-1)].map((ms = Number.NaN) => (ms / 1000).toFixed(1))])
}
console.log(alignColumns(rows).join('\n'))
