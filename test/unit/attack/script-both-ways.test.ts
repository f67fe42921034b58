/** The same script controls an attacker in the simulator and a real peer on loopback. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { forgingScript } from '../../../src/attack/forging-script.ts'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { runScript, type Script } from '../../../src/attack/script.ts'
import { simulate } from '../../../src/lab/simulator/world.ts'
import { f32 } from '../../../src/messaging/codec.ts'
import { Attendance } from '../../../src/messaging/deadlines/attendance.ts'
import { exchange } from '../../../src/messaging/exchange.ts'
import type { DescribeTag, Mesh } from '../../../src/messaging/mesh.ts'
import { connectAll, newKeys, rosterOf, startNode, stop } from '../peer/loopback.ts'
import { plainAverage } from './helpers.ts'

const n = 4
const codec = f32(2)
const describe: DescribeTag = () => ({ maxBytes: 8, codec, audience: 'all' })
const steps = 3

/**
 * Runs one exchange a step, in which the member at position i sends (step, i) and `script` controls the last
 * member. Returns the vectors that the first member receives from the attacker.
 */
async function receivedFromAttacker(meshes: readonly Mesh[], script: Script): Promise<readonly number[][]> {
  const attacker = meshes[n - 1]
  if (attacker === undefined) throw new Error('there is no liar')
  const over = new AbortController()
  const { signal } = over
  const { meshes: moved, done } = runScript(script, [attacker], {
    colluders: new Set([attacker.self]),
    signal,
  })
  const vectors: number[][] = []
  const take = async (mesh: Mesh, position: number) => {
    const attendance = new Attendance(2)
    for (let step = 1; step <= steps; step++) {
      mesh.advance(step)
      const tag = { step, phase: 'gradient', kind: 'value', round: 0 }
      const wait = { policy: 'synchronous', deadlineMs: 5000, attendance } as const
      const mine = Float32Array.of(step, position)
      const gathered = await exchange(mesh, tag, mine, { codec, wait, quorum: n, signal })
      const lie = gathered.received.find(({ peer }) => peer === attacker.self)
      if (position === 0) vectors.push([...(lie?.value ?? [])])
    }
  }
  await Promise.all([...meshes.slice(0, n - 1), ...moved].map(take))
  over.abort()
  await done
  return vectors
}

/** -10 times the mean of (step, 0), (step, 1), (step, 2). */
const expected = [1, 2, 3].map((step) => [-10 * step, -10])
const ipm = parseAttack('ipm:tau=10').forge

function script(): Script {
  if (ipm === undefined) throw new Error('IPM forges vectors')
  return forgingScript({ forge: ipm, rushMs: 4000, aggregateOf: () => plainAverage })
}

test('the script controls an attacker in the simulator', async () => {
  const { clock, meshes } = simulate({ n, seed: 1, describe: () => describe })
  assert.deepEqual(await clock.until(receivedFromAttacker(meshes, script())), expected)
})

test('the same script controls a real peer on loopback', async () => {
  const keys = await newKeys(n)
  const roster = rosterOf(keys)
  const nodes = await Promise.all(keys.map((key) => startNode(key, roster, { describe })))
  try {
    await connectAll(nodes.map(({ host }) => host))
    assert.deepEqual(
      await receivedFromAttacker(
        nodes.map(({ mesh }) => mesh),
        script(),
      ),
      expected,
    )
  } finally {
    await stop(nodes)
  }
})
