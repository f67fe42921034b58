/** Positions in the kernels' memory, which the passes read and write in place. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BlockMemory, rowLength } from '../../../../src/gar/kernels/block-memory.ts'
import { systemClock } from '../../../../src/peer/base/system.ts'
import { pausingStore } from '../../../../src/protocols/local-steps/block-store.ts'
import { memoryStore, type RoundStore } from '../../../../src/protocols/local-steps/round-store.ts'
import {
  type UpdateFormat,
  updateHeaderBytes,
} from '../../../../src/protocols/local-steps/updates/update-passes.ts'
import { sha256, toHex } from '../../../../src/util/digest.ts'
import { seededRandom } from '../../../../src/util/prng.ts'
import { type BytesOrFile, loadBytes } from '../../../../src/util/stored-data.ts'

/** Two whole blocks, a shorter one, and a part of a group. */
const dimension = 2 * rowLength + 603
const random = seededRandom(1, 'block store')
const noise = () => new Float32Array(dimension).map(() => random.normal())
const first = noise()
const models = [noise(), noise(), noise(), noise()]

const digestOf = (bytes: BytesOrFile) => toHex(sha256(loadBytes(bytes)))
const updateOf = (payload: Uint8Array) => ({ before: '', after: '', size: 0, payload })

function inPlaceStore(format: UpdateFormat): RoundStore {
  const members = ['sender', 'receiver'].map((peer) => ({ peer, role: 'peer' }))
  return pausingStore({ clock: systemClock, members }, first, format, (bytes) => new SharedArrayBuffer(bytes))
}

/** Encodes and applies an update for each model. Returns the digests of all that the passes have read or written. */
async function exchange(store: RoundStore) {
  const error = store.reserve()
  let sent = await store.adopt(first)
  let received = sent
  const digests: string[] = []
  for (const [i, model] of models.entries()) {
    const feedback = { error, isCarried: i > 0, start: first }
    const { payload, moved } = (await store.encode(sent, model, feedback)) ?? assert.fail()
    digests.push(digestOf(sent.bytes))
    store.release(sent)
    const next = (await store.move(received, updateOf(payload))) ?? assert.fail()
    digests.push(next.digest, ...[payload, moved.bytes, received.bytes, next.bytes].map(digestOf))
    store.release(received)
    sent = moved
    received = next
  }
  return { digests, sent, places: [error, sent.bytes, received.bytes] }
}

const formats: UpdateFormat[] = [
  { bits: 4 },
  { bits: 1 },
  { bits: 8, buffers: 7 },
  { bits: 4, buffers: rowLength + 1 },
]

for (const format of formats)
  test(`working in place changes no bit, and leaves the old position intact: ${JSON.stringify(format)}`, async () => {
    const { digests, places } = await exchange(inPlaceStore(format))
    assert.deepEqual(digests, (await exchange(memoryStore(dimension, format))).digests)
    assert.ok(places.every(BlockMemory.of))
  })

test('an update that fails in its second block changes no position', async () => {
  const store = inPlaceStore({ bits: 4 })
  const { sent } = await exchange(store)
  assert.equal(await store.encode(sent, first.with(rowLength, Number.NaN)), undefined)
  const { payload, moved } = (await store.encode(sent, first)) ?? assert.fail()
  store.release(moved)
  const scales = new Float32Array(payload.buffer, updateHeaderBytes, Math.ceil(dimension / 256))
  scales[rowLength / 256] = Number.POSITIVE_INFINITY
  assert.equal(await store.move(sent, updateOf(payload)), undefined)
  assert.equal(digestOf(sent.bytes), sent.digest)
})
