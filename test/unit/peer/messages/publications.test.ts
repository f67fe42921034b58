import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { decodeAnnouncement, signEnvelope } from '../../../../src/gossip/announcement.ts'
import { chunkBytes, hashPayload } from '../../../../src/gossip/chunks.ts'
import { announcementOf, PublicationStore, Publisher } from '../../../../src/peer/messages/publications.ts'
import { heapMemory, StepMemory } from '../../../../src/peer/pull/payload.ts'

test('a relay does not send the bytes of a payload whose memory was released', () => {
  const digest = new Uint8Array(32)
  const tag = { step: 1, phase: 'model', kind: 'value', round: 0 }
  const envelope = { rosterDigest: digest, from: 'a', tag, digest, byteLength: 8 }
  const signed = signEnvelope(envelope, () => new Uint8Array(64))
  const sentBytes = (isForgotten: boolean) => {
    const payload = { bytes: new Uint8Array(8), hashes: digest, isForgotten: () => isForgotten }
    return decodeAnnouncement(announcementOf({ envelope, signed, readers: 'all', payload }, 8))?.inline
      ?.length
  }
  assert.deepEqual([sentBytes(false), sentBytes(true)], [8, undefined])
})

test('an offer in a file is read once, under however many tags members ask for it', async (t) => {
  const publisher = new Publisher({
    memory: new StepMemory(heapMemory),
    ...{ self: 'a', rosterDigest: new Uint8Array(32), sign: () => new Uint8Array(64) },
    ...{ describe: () => undefined, publications: new PublicationStore(4) },
  })
  const offer = { byteLength: 8, isFinite: true, read: t.mock.fn() }
  for (const step of [2, 1, 1, 2]) {
    const tag = { step, phase: 'gradient', kind: 'position', round: 0 }
    assert.deepEqual((await publisher.publishAnswer(tag, offer)).envelope.tag, tag)
  }
  assert.equal(offer.read.mock.callCount(), 1)
})

test('a restarted peer serves its message, although the old announcement has reached it first', async () => {
  const tag = { step: 1, phase: 'gradient', kind: 'update', round: 0 }
  const bytes = Uint8Array.of(1, 2, 3)
  const peer = { self: 'a', rosterDigest: new Uint8Array(32), sign: () => new Uint8Array(64) }
  const publishTo = (publications: PublicationStore) =>
    new Publisher({
      ...peer,
      memory: new StepMemory(heapMemory),
      describe: () => undefined,
      publications,
    }).publish(tag, bytes)
  const old = await publishTo(new PublicationStore(4))
  const restarted = new PublicationStore(4)
  restarted.add({ ...old, payload: undefined })
  await publishTo(restarted)
  assert.equal(restarted.find('a', tag, old.envelope.digest)?.payload?.bytes, bytes)
})

test('a payload whose step ends while it is hashed gets its own digest, and is then served no more', async () => {
  const memory = new StepMemory({ ...heapMemory, release: (bytes) => bytes.fill(0) })
  const publisher = new Publisher({
    ...{ self: 'a', rosterDigest: new Uint8Array(32), sign: () => new Uint8Array(64) },
    ...{ describe: () => undefined, publications: new PublicationStore(4), memory },
  })
  const original = new Uint8Array(3 * chunkBytes).fill(7)
  const copy = memory.copy(1, original)
  const publishing = publisher.publish({ step: 1, phase: 'model', kind: 'value', round: 0 }, copy)
  memory.forgetBefore(2)
  const { payload } = await publishing
  assert.deepEqual(payload?.hashes, hashPayload(original))
  assert.equal(payload?.isForgotten?.(), true)
  await setImmediate()
  assert.equal(copy[0], 0, 'the memory is released')
})
