import assert from 'node:assert/strict'
import { test } from 'node:test'
import { dequantise, quantise } from '../../../src/protocols/local-steps/quantisation.ts'
import { encodeUpdate, positionAt, updateDecoder } from '../../../src/protocols/local-steps/updates.ts'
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
