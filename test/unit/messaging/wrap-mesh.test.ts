import assert from 'node:assert/strict'
import { test } from 'node:test'
import { simulate } from '../../../src/lab/simulator/world.ts'
import { bytes } from '../../../src/messaging/codec.ts'
import { wrapMesh } from '../../../src/messaging/wrap-mesh.ts'
import { meshContract } from '../../harness/mesh-contract.ts'

meshContract('a wrapped mesh, nothing replaced', async ({ n, describe, limits }) => {
  const { clock, network, meshes, blames } = simulate({ n, seed: 1, describe, limits })
  const name = (member: number) => meshes[member]?.self ?? ''
  return {
    meshes: meshes.map((mesh) => wrapMesh(mesh, {})),
    run: (body) => clock.until(body(), { maxEvents: 1e6 }),
    disconnect: async (a, b) => network.disconnect(name(a), name(b)),
    connect: async (a, b) => network.connect(name(a), name(b)),
    faults: (member) => blames.filter(({ by }) => by === name(member)),
    sentBytes: () => network.traffic.sentBytes().reduce((sum, bytes) => sum + bytes),
    lastEquivocationOf: (member, peer) => meshes[member]?.lastEquivocationOf(peer),
    close: async () => {},
  }
})

test('wrapMesh replaces the given methods and does not change the original mesh', async () => {
  const describe = () => () => ({ maxBytes: 8, codec: bytes, audience: 'all' }) as const
  const [mesh] = simulate({ n: 2, seed: 1, describe }).meshes
  assert.ok(mesh)
  const sent: number[] = []
  const wrapped = wrapMesh(mesh, { publish: async (tag) => void sent.push(tag.step) })
  await wrapped.publish({ step: 3, phase: 'note', kind: 'word', round: 0 }, Uint8Array.of(1))
  assert.deepEqual(sent, [3])
  assert.equal(wrapped.self, mesh.self)
  const received = new AbortController()
  await mesh.publish({ step: 4, phase: 'note', kind: 'word', round: 0 }, Uint8Array.of(1))
  for await (const { tag } of wrapped.listen({ phase: 'note' }, { signal: received.signal })) {
    assert.equal(tag.step, 4)
    received.abort()
  }
  assert.deepEqual(sent, [3])
})
