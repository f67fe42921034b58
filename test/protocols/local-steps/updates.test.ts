import assert from 'node:assert/strict'
import { test } from 'node:test'
import { dequantise, quantise } from '../../../src/protocols/local-steps/quantisation.ts'
import {
  encodeUpdate,
  movePosition,
  positionAt,
  updateDecoder,
} from '../../../src/protocols/local-steps/updates.ts'
import { add, subtract } from '../../../src/protocols/vectors.ts'
import { loadVector, readLength, storeBytes } from '../../../src/util/stored-data.ts'
import { scratchFor } from '../../scratch.ts'

const d = 2 * readLength + 301
const first = new Float32Array(d).map((_, k) => Math.cos(k))
const model = first.map((_, k) => k * Math.sin(k))

for (const bits of [1, 4, 8] as const)
  test(`with ${bits} bits, an update of a position in a file equals that of the whole vector`, (t) => {
    const scratch = scratchFor(t)
    const { payload, moved } =
      encodeUpdate(positionAt(first, scratch), model, { bits }, scratch) ?? assert.fail()
    const whole = quantise(subtract(model, first), bits)
    const change = dequantise(whole, d, bits)
    assert.ok('value' in change)
    assert.deepEqual(payload.subarray(64), whole)
    assert.deepEqual(loadVector(moved.vector), add(first, change.value))
    assert.equal(moved.digest, positionAt(add(first, change.value)).digest)
  })

test('an update in a file with NaN in its last block is refused as a whole', (t) => {
  const { payload } = encodeUpdate(positionAt(first), model, { bits: 4 }) ?? assert.fail()
  new DataView(payload.buffer).setFloat32(64 + 4 * Math.floor(d / 256), Number.NaN, true)
  assert.deepEqual(updateDecoder(d, { bits: 4 }).decodeStored?.(storeBytes(scratchFor(t), payload)), {
    fault: 'CODEC_NOT_FINITE',
  })
})

for (const buffers of [1, 301, 302, readLength + 400, d])
  test(`${buffers} buffers arrive unrounded, and leave the rounding of the parameters as it is`, (t) => {
    const format = { bits: 4, buffers } as const
    const scratch = scratchFor(t)
    const { payload } = encodeUpdate(positionAt(first), model, format) ?? assert.fail()
    const update = updateDecoder(d, format).decodeStored?.(storeBytes(scratch, payload))
    assert.ok(update !== undefined && 'value' in update)
    const moved = movePosition(positionAt(first), update.value.change, format, scratch) ?? assert.fail()
    const count = d - buffers
    const alone =
      encodeUpdate(positionAt(first.slice(0, count)), model.slice(0, count), { bits: 4 }) ?? assert.fail()
    const expected = model.slice()
    expected.set(loadVector(alone.moved.vector))
    assert.deepEqual(loadVector(moved.vector), expected)
    assert.equal(moved.digest, update.value.after)
  })

test('an update with a buffer that is not finite is refused', () => {
  const format = { bits: 4, buffers: 2 } as const
  const { payload } = encodeUpdate(positionAt(first), model, format) ?? assert.fail()
  new DataView(payload.buffer).setFloat32(payload.length - 4, Number.NEGATIVE_INFINITY, true)
  assert.deepEqual(updateDecoder(d, format).decode(payload), { fault: 'CODEC_NOT_FINITE' })
})
