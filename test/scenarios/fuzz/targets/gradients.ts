/**
 * LEARN's quantised gradients. Random bytes would hardly have a valid length, so the input edits a valid payload. Its
 * first byte chooses the payload, the second changes the length, and each further three are an offset and a byte.
 */
import assert from 'node:assert/strict'
import { gradientDecoder } from '../../../../src/agreement/gradients/decoder.ts'
import { encodeGradient } from '../../../../src/agreement/gradients/encoder.ts'
import { writeQuantised } from '../../../../src/gar/kernels/quantised-vector.ts'
import { layoutOf } from '../../../../src/model/flatten.ts'
import { withoutPauses } from '../../../../src/util/block-pass.ts'
import { loadVector } from '../../../../src/util/stored-data.ts'
import { allFinite, bytesOf } from '../../../../src/util/typed-array.ts'
import type { Target } from '../target.ts'

const format = { bits: 8, dimension: 10_011, parameters: 10_001 } as const
const gradient = Float32Array.from({ length: format.dimension }, (_, k) => Math.sin(k))
const payloads = [[], [0], [39], [3, 39]].map((exactGroups) =>
  withoutPauses(writeQuantised(gradient, { ...format, exactGroups }, 1)),
)
payloads.push(bytesOf(gradient))

const ofSigns = { ...format, bits: 1 } as const
const shapes = [[32, 33], [45], [40, 110], [50, 90]]
const layout = layoutOf(shapes.map((shape, i) => ({ name: `${i}`, shape })))
/** Its tensors get signs with zeros, bfloat16, signs with exceptions, and levels. */
const uneven = gradient.map((value, k) => (k > 5500 ? value ** 15 : value)).fill(1e-4, 1200, 1220)
const cases = [
  ...payloads.map((valid) => ({ format, valid })),
  ...[false, true].map((isPrecise) => ({
    format: ofSigns,
    valid: withoutPauses(encodeGradient(uneven, { ...ofSigns, isPrecise }, layout, 1)),
  })),
]

export const fuzz: Target = (bytes) => {
  if (bytes.length < 2) return false
  const { format, valid = assert.fail() } = cases[bytes.readUInt8(0) % cases.length] ?? assert.fail()
  // Four times this is the length of an exact group.
  const payload = new Uint8Array(Math.max(0, valid.length + 257 * bytes.readInt8(1)))
  payload.set(valid.subarray(0, payload.length))
  for (let at = 2; at + 3 <= bytes.length; at += 3) {
    const offset = bytes.readInt16LE(at)
    payload[offset < 0 ? payload.length + offset : offset] = bytes.readUInt8(at + 2)
  }

  const [whole, inBlocks] = [false, true].map((worksInBlocks) => {
    const decoded = gradientDecoder(format, worksInBlocks).decode(payload)
    return 'fault' in decoded ? decoded.fault : loadVector(decoded.value)
  })
  assert.deepEqual(whole, inBlocks)
  if (!(whole instanceof Float32Array)) return false

  assert.ok(whole.length === format.dimension && allFinite(whole))
  return true
}
