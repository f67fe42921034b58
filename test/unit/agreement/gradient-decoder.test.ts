import assert from 'node:assert/strict'
import { test } from 'node:test'
import { gradientDecoder } from '../../../src/agreement/gradients/decoder.ts'
import { writeQuantised } from '../../../src/gar/kernels/quantised-vector.ts'
import { withoutPauses } from '../../../src/util/block-pass.ts'
import { readInto } from '../../../src/util/stored-data.ts'

const format = { bits: 8, dimension: 10_250, parameters: 10_240 } as const
// 40 scales, the levels, 10 buffers, two exact groups, and their numbers.
const [levels, buffers, groups, numbers, end] = [160, 10_400, 10_440, 12_488, 12_496]
const gradient = new Float32Array(format.dimension).fill(1)
const valid = withoutPauses(writeQuantised(gradient, { ...format, exactGroups: [2, 5] }, 1)) ?? assert.fail()

function edited(edit: (payload: Buffer) => unknown): Uint8Array {
  const payload = Buffer.from(valid)
  edit(payload)
  return payload
}

for (const [name, payload, fault] of [
  ['a valid payload', valid, undefined],
  ['an empty payload', new Uint8Array(), 'CODEC_WRONG_LENGTH'],
  ['a missing byte', valid.slice(0, end - 1), 'CODEC_WRONG_LENGTH'],
  ['too many exact groups', new Uint8Array(end + 1028), 'CODEC_WRONG_LENGTH'],
  ['a scale that is NaN', edited((bytes) => bytes.writeFloatLE(Number.NaN, 8)), 'CODEC_NOT_FINITE'],
  ['a scale that overflows', edited((bytes) => bytes.writeFloatLE(3e38, 0)), 'CODEC_NOT_FINITE'],
  ['a negative scale', edited((bytes) => bytes.writeFloatLE(-1, 0)), 'CODEC_OUT_OF_RANGE'],
  ['the level -128', edited((bytes) => bytes.writeUInt8(128, levels)), 'CODEC_OUT_OF_RANGE'],
  ['an infinite buffer', edited((bytes) => bytes.writeFloatLE(1 / 0, buffers)), 'CODEC_NOT_FINITE'],
  [
    'NaN in an exact group',
    edited((bytes) => bytes.writeFloatLE(Number.NaN, groups + 2044)),
    'CODEC_NOT_FINITE',
  ],
  ['a repeated group', edited((bytes) => bytes.writeUInt32LE(5, numbers)), 'CODEC_OUT_OF_RANGE'],
  [
    'a group among the buffers',
    edited((bytes) => bytes.writeUInt32LE(40, numbers + 4)),
    'CODEC_OUT_OF_RANGE',
  ],
] as const)
  test(`${name} gives ${fault ?? 'no fault'}, whole, in blocks and from a file`, () => {
    const read = (offset: number, into: Uint8Array) => readInto(payload, offset, into)
    const results = [
      gradientDecoder(format, false).decode(payload),
      gradientDecoder(format, true).decode(payload),
      gradientDecoder(format, true).decodeStored({ byteLength: payload.length, isFinite: false, read }),
    ]
    for (const result of results) assert.equal('fault' in result ? result.fault : undefined, fault)
  })
