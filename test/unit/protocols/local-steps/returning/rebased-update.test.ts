/** The first update after a restart, at a receiver that began the round with the same model or with another one. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { maxExactParameters } from '../../../../../src/gar/kernels/quantisation.ts'
import { Attendance } from '../../../../../src/messaging/deadlines/attendance.ts'
import type { Mesh } from '../../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import { quadraticLearner } from '../../../../../src/model/quadratic-learner.ts'
import { baseAt } from '../../../../../src/protocols/local-steps/returning/rebased-update.ts'
import { memoryStore } from '../../../../../src/protocols/local-steps/round-store.ts'
import { PublishedPositions } from '../../../../../src/protocols/local-steps/updates/positions.ts'
import { encodeUpdate, positionAt } from '../../../../../src/protocols/local-steps/updates/updates.ts'
import { loadBytes } from '../../../../../src/util/stored-data.ts'
import { swarm } from '../../../lab/simulator/small-swarm.ts'
import { runProtocol } from '../../protocol-swarm.ts'

/** The sender restarts before each of 12 steps, from the model 100. Returns when the receiver knew its position. */
async function receiveRestarts(receiverStart: number) {
  const { clock, meshes } = swarm({ n: 3, seed: 1 })
  const [mesh = assert.fail(), , { self: sender } = assert.fail()] = meshes
  const store = memoryStore(1, { bits: 8 })
  const base = await baseAt(Float32Array.of(100), store)
  let position = base
  const asked: string[] = []
  const ask: Mesh['ask'] = async (peer) => {
    asked.push(peer)
    return loadBytes(position.bytes)
  }
  const positions = new PublishedPositions(wrapMesh(mesh, { ask }), positionAt(Float32Array.of(0)), store)
  positions.setStartModel(Float32Array.of(receiverStart))
  const known: number[] = []
  const run = async () => {
    for (let step = 1; step <= 12; step++) {
      const encoded = encodeUpdate(base, Float32Array.of(100 + step), store.format) ?? assert.fail()
      position = encoded.moved
      const update = positions.decoder.decode(encoded.payload)
      positions.take(sender, step, 'value' in update ? update.value : assert.fail())
      await positions.after(step, 0, new AbortController().signal)
      await mesh.clock.sleep(10)
      if (await positions.positionAfter(sender, step)) known.push(step)
    }
  }
  await clock.until(run())
  return { known, asked, sender }
}

test('a receiver with the same model needs no download', async () => {
  const { known, asked } = await receiveRestarts(100)
  assert.deepEqual([known.length, asked], [12, []])
})

test('a receiver with another model asks the sender at once, but at most once in four steps', async () => {
  const { known, asked, sender } = await receiveRestarts(99)
  assert.deepEqual(known, [1, 5, 9])
  assert.deepEqual(asked, [sender, sender, sender])
})

test('with f = 0, members that resume from different models get their exact mean in the first round', async () => {
  const dimension = maxExactParameters + 1
  const filled = (value: number) => new Float32Array(dimension).fill(value)
  const starts = [10, 20, 60]
  const wait = {
    policy: 'synchronous',
    deadlineMs: 200,
    attendance: new Attendance(2),
    pauses: true,
  } as const
  const { reports } = await runProtocol({
    ...{ protocol: 'local-steps:local=1', n: 3, f: 0, steps: 12, rule: 'lenient>clamp', dimension },
    options: { firstStep: 11, isBehind: false, firstModel: filled(0), wait },
    honestLearner() {
      const start = filled(starts.pop() ?? assert.fail())
      return quadraticLearner({ start, center: start, schedule: { kind: 'constant', rate: 1 } })
    },
  })
  for (const [first] of reports) assert.deepEqual(first?.parameters, filled(30))
})
