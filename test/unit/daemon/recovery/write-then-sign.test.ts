import assert from 'node:assert/strict'
import { test } from 'node:test'
import { recordStartBeforePublishing } from '../../../../src/daemon/recovery/write-then-sign.ts'
import { bytes } from '../../../../src/messaging/codec.ts'
import type { Mesh } from '../../../../src/messaging/mesh.ts'
import { simulate } from '../../../../src/research/simulator/world.ts'

const word = Uint8Array.of(1)
const tagAt = (step: number, round = 0) => ({ step, phase: 'note', kind: 'word', round })

/** One of two members, whose words reach `heard` with the number of records that were made by then. */
function member(record: () => Promise<void>) {
  const describe = () => () => ({ maxBytes: 8, codec: bytes, audience: 'all' }) as const
  const { meshes } = simulate({ n: 2, seed: 1, describe })
  const inner = meshes[0] as Mesh
  const published: number[] = []
  const spied: Mesh = Object.assign(Object.create(inner), {
    publish: async (tag: { readonly step: number }) => void published.push(tag.step),
    offer: (tag: { readonly step: number }, payload: Uint8Array) =>
      void published.push(tag.step, ...(payload as Uint8Array)),
  })
  return { published, mesh: recordStartBeforePublishing(spied, record) }
}

test('the start of training is recorded once, before the first message of a step is published', async () => {
  const written = Promise.withResolvers<void>()
  let records = 0
  const { published, mesh } = member(() => {
    records++
    return written.promise
  })
  await mesh.publish(tagAt(0), word)
  assert.deepEqual([records, published], [0, [0]])

  const publishing = [mesh.publish(tagAt(1), word), mesh.publish(tagAt(1, 1), word)]
  await Promise.resolve()
  assert.deepEqual([records, published], [1, [0]])
  written.resolve()
  await Promise.all(publishing)
  await mesh.publish(tagAt(2), word)
  assert.deepEqual([records, published], [1, [0, 1, 1, 2]])
})

test('a peer that cannot record the start publishes nothing of a step', async () => {
  const { published, mesh } = member(() => Promise.reject(new Error('disk full')))
  for (const step of [1, 2]) await assert.rejects(mesh.publish(tagAt(step), word), /disk full/)
  assert.deepEqual(published, [])
})

test('an offer for a step becomes available after the record, with the payload that it had when it was made', async () => {
  const written = Promise.withResolvers<void>()
  const { published, mesh } = member(() => written.promise)
  const payload = Uint8Array.of(7)
  mesh.offer(tagAt(1), payload)
  payload[0] = 8
  mesh.offer(tagAt(1), Uint8Array.of(9))
  await Promise.resolve()
  assert.deepEqual(published, [])
  written.resolve()
  await mesh.publish(tagAt(1, 1), word)
  mesh.offer(tagAt(2), word)
  assert.deepEqual(published, [1, 7, 1, 9, 1, 2, 1])
})
