/** The ways in which a simulation saves memory change no result. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { parseAgreementRule } from '../../../src/agreement/rule.ts'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { Collector } from '../../../src/daemon/state/collector.ts'
import { DistinctVectors } from '../../../src/lab/runs/distinct-vectors.ts'
import { runSimulatedSwarm, type SimulationMemory } from '../../../src/lab/runs/simulated-swarm.ts'
import { simulate } from '../../../src/lab/simulator/world.ts'
import { bytes } from '../../../src/messaging/codec.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { parseProtocol } from '../../../src/protocols/protocol-table.ts'
import { readInto, type StoredBytes } from '../../../src/util/stored-data.ts'

const dimension = 2 ** 15

function storePayload(payload: Uint8Array): StoredBytes {
  const copy = payload.slice()
  return { byteLength: copy.length, isFinite: true, read: (offset, into) => readInto(copy, offset, into) }
}

async function assertFreed(reference: WeakRef<object>): Promise<void> {
  await setImmediate()
  new Collector().collectAll()
  assert.ok(reference.deref() === undefined)
}

for (const protocol of ['learn', 'local-steps'])
  test(`${protocol} gives the same run with shared vectors, despite an attacker and a crash`, async () => {
    const run = (memory?: SimulationMemory) =>
      runSimulatedSwarm({
        seed: 1,
        n: 5,
        f: 1,
        steps: 4,
        protocol: parseProtocol(protocol),
        rule: parseAgreementRule('trmean'),
        modelRule: parseAgreementRule('trmean'),
        attacks: new Map([[4, parseAttack('sign-flip')]]),
        crashes: [{ members: [1], atMs: 150, backAtMs: 250 }],
        learner(position) {
          const center = new Float32Array(dimension).map((_, k) => Math.sin(k + position))
          return quadraticLearner({ center, schedule: { kind: 'constant', rate: 0.01 } })
        },
        memory,
      })

    const vectors = new DistinctVectors()
    let duplicates = 0
    const share = (vector: Float32Array) => {
      const shared = vectors.share(vector)
      if (shared.buffer !== vector.buffer) duplicates += 1
      return shared
    }

    assert.deepEqual(await run({ storePayload, share }), await run())
    assert.ok(duplicates > 10)
  })

test('a payload of an earlier step leaves the memory, and can still be asked for', async () => {
  const description = { audience: 'all', codec: bytes, maxBytes: 4 * dimension } as const
  const world = simulate({ n: 2, seed: 1, describe: () => () => description, storePayload })
  const [sender, asker] = world.meshes
  assert.ok(sender && asker)
  const tag = { step: 1, phase: 'model', kind: 'value', round: 0 }
  const payload = new Uint8Array(4 * dimension).fill(7)

  await sender.publish(tag, payload)
  const [published] = Array.from(world.network.publications, (one) => new WeakRef(one.payload))
  assert.ok(published)
  sender.advance(2)
  await assertFreed(published)

  const answer = asker.ask(sender.self, tag, { signal: new AbortController().signal })
  assert.deepEqual(await world.clock.until(answer), payload)
})
