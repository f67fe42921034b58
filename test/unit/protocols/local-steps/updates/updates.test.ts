/** The fused passes against the plain functions of quantisation.ts, in memory and in files. */
import assert from 'node:assert/strict'
import { tmpdir } from 'node:os'
import { after, test } from 'node:test'
import { ScratchFiles } from '../../../../../src/daemon/state/scratch-files.ts'
import { blockMemory, rowLength } from '../../../../../src/gar/kernels/block-memory.ts'
import { type Bits, dequantise, quantise } from '../../../../../src/gar/kernels/quantisation.ts'
import { diskStore } from '../../../../../src/protocols/local-steps/block-store.ts'
import type { UpdateFormat } from '../../../../../src/protocols/local-steps/updates/update-passes.ts'
import { updateFaultPass } from '../../../../../src/protocols/local-steps/updates/update-passes.ts'
import {
  encodeUpdate,
  movePosition,
  positionAt,
  updateDecoder,
} from '../../../../../src/protocols/local-steps/updates/updates.ts'
import { add, subtract } from '../../../../../src/protocols/vectors.ts'
import { seededRandom } from '../../../../../src/util/prng.ts'
import { loadVector, storeBytes } from '../../../../../src/util/stored-data.ts'
import { copyBytes } from '../../../../../src/util/typed-array.ts'

const scratch = new ScratchFiles(tmpdir(), assert.ifError)
after(() => scratch.close())

const d = 2 * rowLength + 301
const first = new Float32Array(d).map((_, k) => Math.cos(k))
const model = new Float32Array(scratch.allocate(4 * d))
model.set(first.map((_, k) => k * Math.sin(k)))

function validValue<T>(decoded: { readonly value: T } | { readonly fault: string } | undefined): T {
  assert.ok(decoded !== undefined && 'value' in decoded)
  return decoded.value
}

function assertLikePlainFunctions(from: Float32Array, to: Float32Array, bits: Bits) {
  const { payload, moved } = encodeUpdate(positionAt(from), to, { bits }) ?? assert.fail()
  const plain = quantise(subtract(to, from), bits)
  assert.deepEqual(payload.subarray(64), plain)
  assert.equal(moved.digest, positionAt(add(from, validValue(dequantise(plain, to.length, bits)))).digest)
  return { payload, moved }
}

test('the passes below use SIMD', () => assert.notEqual(blockMemory().simd, undefined))

for (const bits of [1, 4, 8] as const) {
  test(`with ${bits} bits, updates in memory and in files have the bits of the plain functions`, async () => {
    const { payload, moved } = assertLikePlainFunctions(first, model, bits)
    const files = diskStore(scratch, first, { bits })
    const start = await files.adopt(first)
    const encoded = (await files.encode(start, model)) ?? assert.fail()
    assert.deepEqual(copyBytes(encoded.payload), payload)
    const update = validValue(updateDecoder(d, { bits }).decodeStored?.(storeBytes(scratch, payload)))
    for (const found of [
      encoded.moved,
      await files.move(start, update),
      movePosition(positionAt(first), update, { bits }),
    ]) {
      assert.deepEqual(loadVector(found?.vector ?? assert.fail()), moved.vector)
      assert.equal(found?.digest, moved.digest)
    }
  })

  test(`with ${bits} bits, SIMD rounds ties, near ties, zeros and tiny values like the plain functions`, () => {
    const random = seededRandom(bits, 'levels')
    const largest = bits === 8 ? 127 : 7
    const scales = [
      0,
      -0,
      2 ** -149,
      2 ** -147,
      1e-40,
      1,
      0.1,
      1 / 3,
      1e35,
      ...Array.from({ length: 90 }, () => random.normal()),
    ]
    const values = new Float32Array(256 * scales.length).map((_, k) => {
      const level = k % 256 === 0 ? largest : ((k % (4 * largest)) - 2 * largest) / 2
      return level * Math.fround(scales[k >> 8] ?? 0)
    })
    assertLikePlainFunctions(new Float32Array(values.length), values, bits)
  })

  test(`with ${bits} bits, any damaged update is judged and applied as by the plain functions`, () => {
    const random = seededRandom(bits, 'damage')
    const [length, format] = [600, { bits }]
    const start = positionAt(first.slice(0, length))
    const honest = encodeUpdate(start, model.slice(0, length), format) ?? assert.fail()
    const scales = [Number.NaN, Number.POSITIVE_INFINITY, -1, -0, 3e38, 2 ** 120, 2 ** 121, 2 ** 126]
    const verdicts = new Set<string>()
    for (let trial = 0; trial < 400; trial++) {
      const payload = honest.payload.slice()
      if (trial < 3 * scales.length)
        new DataView(payload.buffer).setFloat32(
          64 + 4 * (trial % 3),
          scales[Math.floor(trial / 3)] ?? 0,
          true,
        )
      else payload[64 + ((37 * trial) % (payload.length - 64))] = trial % 2 ? 0x80 : 100 * random.normal()
      const plain = dequantise(payload.subarray(64), length, bits)
      const update = updateDecoder(length, format).decode(payload)
      verdicts.add('fault' in update ? update.fault : 'valid')
      if ('fault' in plain) assert.deepEqual(update, plain)
      else
        assert.equal(
          movePosition(start, validValue(update), format)?.digest,
          positionAt(add(first.slice(0, length), plain.value)).digest,
        )
    }
    assert.deepEqual([...verdicts].sort(), ['CODEC_NOT_FINITE', 'CODEC_OUT_OF_RANGE', 'valid'])
  })

  test(`with ${bits} bits, a model or a position that is not finite gives no update`, () => {
    const huge = new Float32Array(300).fill(3e38)
    for (const at of [5, 299])
      for (const value of [Number.NaN, Number.POSITIVE_INFINITY, -3e38])
        assert.equal(encodeUpdate(positionAt(huge), huge.with(at, value), { bits }), undefined)
    for (const length of [256, 3]) {
      const { payload } =
        encodeUpdate(positionAt(new Float32Array(length)), huge.slice(0, length), { bits }) ?? assert.fail()
      const update = validValue(updateDecoder(length, { bits }).decode(payload))
      assert.equal(movePosition(positionAt(huge.slice(0, length)), update, { bits }), undefined)
    }
  })
}

test('an update in a file with NaN in its last block is refused as a whole', async () => {
  const { payload } = encodeUpdate(positionAt(first), model, { bits: 4 }) ?? assert.fail()
  new DataView(payload.buffer).setFloat32(64 + 4 * Math.floor(d / 256), Number.NaN, true)
  assert.equal(await faultInFile(payload, { bits: 4 }), 'CODEC_NOT_FINITE')
})

test('an update in a file is refused for a level or a scale that is finite, but out of range', async () => {
  const { payload } = encodeUpdate(positionAt(first), model, { bits: 4 }) ?? assert.fail()
  const firstLevel = 64 + 4 * Math.ceil(d / 256)
  assert.equal(await faultInFile(payload.with(firstLevel, 0x08), { bits: 4 }), 'CODEC_OUT_OF_RANGE')
  new DataView(payload.buffer).setFloat32(64, -1, true)
  assert.equal(await faultInFile(payload, { bits: 4 }), 'CODEC_OUT_OF_RANGE')
})

/** Requires that the update in `payload` moves no position in a file, and returns its fault. */
async function faultInFile(payload: Uint8Array, format: UpdateFormat) {
  const files = diskStore(scratch, first, format)
  const update = validValue(updateDecoder(d, format).decodeStored?.(storeBytes(scratch, payload)))
  const start = await files.adopt(first)
  assert.equal(await files.move(start, update), undefined)
  return files.run(updateFaultPass, { payload: update.payload, dimension: d, format })
}

for (const buffers of [1, 301, 302, rowLength + 400, d])
  test(`${buffers} buffers arrive unrounded, and leave the rounding of the parameters as it is`, async () => {
    const format = { bits: 4, buffers } as const
    const { payload } = encodeUpdate(positionAt(first), model, format) ?? assert.fail()
    const update = validValue(updateDecoder(d, format).decodeStored?.(storeBytes(scratch, payload)))
    const files = diskStore(scratch, first, format)
    const moved = (await files.move(await files.adopt(first), update)) ?? assert.fail()
    const count = d - buffers
    const alone =
      encodeUpdate(positionAt(first.slice(0, count)), model.slice(0, count), { bits: 4 }) ?? assert.fail()
    const expected = Float32Array.from(model)
    expected.set(loadVector(alone.moved.vector))
    assert.deepEqual(loadVector(moved.vector), expected)
    assert.equal(moved.digest, update.after)
  })

test('an update with a buffer that is not finite is refused', async () => {
  const format = { bits: 4, buffers: 2 } as const
  const { payload } = encodeUpdate(positionAt(first), model, format) ?? assert.fail()
  new DataView(payload.buffer).setFloat32(payload.length - 4, Number.NEGATIVE_INFINITY, true)
  assert.deepEqual(updateDecoder(d, format).decode(payload), { fault: 'CODEC_NOT_FINITE' })
  assert.equal(await faultInFile(payload, format), 'CODEC_NOT_FINITE')
  assert.equal(encodeUpdate(positionAt(first), model.with(d - 1, Number.NaN), format), undefined)
})
