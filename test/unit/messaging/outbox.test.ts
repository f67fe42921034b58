import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Tag } from '../../../src/messaging/mesh.ts'
import { Outbox } from '../../../src/messaging/outbox.ts'

const part = (step: number, number = 0): Tag => ({
  step,
  phase: 'share',
  kind: 'row',
  round: 0,
  part: number,
})
const twice = { code: 'MESH_ALREADY_SAID' }

test('a lossy message is copied, sent once to each recipient, and cannot be asked for', () => {
  const outbox = new Outbox(2)
  const payload = Uint8Array.of(1, 2)
  const frozen = outbox.publishLossy(part(1), payload, ['bob', 'carol'])
  payload.fill(9)
  assert.deepEqual(frozen, Uint8Array.of(1, 2))
  for (const peer of ['bob', 'carol']) {
    assert.equal(outbox.answer(peer, part(1)), undefined)
    assert.deepEqual([...outbox.publishedTo(peer)], [])
    assert.throws(() => outbox.publishLossy(part(1), payload, [peer]), twice)
    assert.throws(() => outbox.publish(part(1), payload, [peer]), twice)
  }
  assert.throws(() => outbox.publishToAll(part(1), payload), twice)
  outbox.publishLossy(part(1), payload, ['dave'])
  assert.throws(() => outbox.publishLossy(part(1), payload, ['bob']), twice)
  outbox.publishLossy(part(1, 1), payload, ['bob'])
})

test('recipients with a reliable connection can ask for a lossy message, and a second message to any recipient is rejected for all', () => {
  const outbox = new Outbox(2)
  outbox.publishLossy(part(1), Uint8Array.of(3), ['bob'], ['carol'])
  assert.deepEqual(outbox.answer('carol', part(1)), Uint8Array.of(3))
  assert.equal(outbox.answer('bob', part(1)), undefined)
  for (const peer of ['bob', 'carol']) {
    assert.throws(() => outbox.publishLossy(part(1), Uint8Array.of(4), ['dave'], [peer]), twice)
    assert.throws(() => outbox.publishLossy(part(1), Uint8Array.of(4), [peer], ['dave']), twice)
  }
  assert.equal(outbox.answer('dave', part(1)), undefined)
  outbox.publish(part(1), Uint8Array.of(4), ['dave'])
})

test('the recipients of a lossy message are forgotten with its step', () => {
  const outbox = new Outbox(2)
  outbox.publishLossy(part(1), Uint8Array.of(1), ['bob'])
  outbox.advance(3)
  assert.throws(() => outbox.publish(part(1), Uint8Array.of(1), ['bob']), twice)
  outbox.advance(4)
  outbox.publish(part(1), Uint8Array.of(1), ['bob'])
})

test('with copies turned off, the outbox copies a payload only if it is not aligned', () => {
  const outbox = new Outbox(2, { copies: false })
  const bytes = new Uint8Array(32)
  assert.equal(outbox.publishToAll(part(1), bytes), bytes)
  assert.equal(outbox.publish(part(2), bytes, ['bob']), bytes)
  const within = bytes.subarray(4)
  const kept = outbox.publishToAll(part(3), within)
  assert.notEqual(kept.buffer, bytes.buffer)
  assert.equal(kept.byteOffset % 8, 0)
  assert.deepEqual(kept, within)
})
