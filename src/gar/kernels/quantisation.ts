/**
 * Compresses vectors to 8, 4 or 1 bits per value. Each block of 256 values shares one scale factor.
 *
 * - With 8 or 4 bits, a value is stored as an integer k in two's complement, and decodes to k * scale. The rounding
 *   error is at most scale / 2.
 * - With 1 bit, only the sign is stored: 1 decodes to +scale, and 0 to -scale.
 *
 * A payload holds all scales (float32, little-endian), followed by all values. Each byte is filled from its lowest bit.
 * Decoding gives exactly the same float32 numbers on every machine.
 */

import { allFinite, largestSize } from '../../util/typed-array.ts'
import type { Kernel } from './simd/binary.ts'

export type Bits = 1 | 4 | 8

/** What can be wrong with a payload. Each is the fault of its sender. */
export type PayloadFault = 'CODEC_WRONG_LENGTH' | 'CODEC_OUT_OF_RANGE' | 'CODEC_NOT_FINITE'

const blockLength = 256
/** The number of values that share a scale. */
export const scaleGroupLength = blockLength
const scaleBytes = 4

/** As float32, this many parameters take 40 kB. They fit into one gossip message, whose latency outweighs its size. */
export const maxExactParameters = 10_000

/** In a run of at most this many rounds, the last quantisation error is a notable part of all training. */
export const fewRounds = 3

export function quantisedBytes(length: number, bits: Bits): number {
  return scaleBytes * countBlocks(length) + Math.ceil((length * bits) / 8)
}

/**
 * Returns the two byte ranges that hold a slice of a quantised vector: one for the scale factors, and one for the
 * values. `vectorOffset` is a range's position in the whole vector. `sliceOffset` is its position in a buffer that
 * holds only the slice.
 *
 * @param from the slice's first coordinate; a multiple of 256
 * @param length the slice's number of coordinates
 */
export function quantisedRanges(dimension: number, from: number, length: number, bits: Bits) {
  const scales = (values: number) => scaleBytes * countBlocks(values)
  return [
    { vectorOffset: scales(from), sliceOffset: 0, size: scales(length) },
    {
      vectorOffset: scales(dimension) + (from * bits) / 8,
      sliceOffset: scales(length),
      size: Math.ceil((length * bits) / 8),
    },
  ]
}

/**
 * Encodes a vector with few bits for each value. The values must be finite.
 *
 * @param minScales a lower bound on the scale of each block, for 4 or 8 bits. Larger scales use fewer of the levels
 */
export function quantise(vector: Float32Array, bits: Bits, minScales?: Float32Array): Uint8Array {
  const payload = new Uint8Array(quantisedBytes(vector.length, bits))
  const scales = new DataView(payload.buffer)
  const packed = payload.subarray(scaleBytes * countBlocks(vector.length))
  const mask = (1 << bits) - 1
  for (let from = 0; from < vector.length; from += blockLength) {
    const block = vector.subarray(from, from + blockLength)
    const scale = scaleOf(block, bits, minScales?.[from / blockLength])
    scales.setFloat32((scaleBytes * from) / blockLength, scale, true)
    for (let i = 0; i < block.length; i++) {
      const value = block[i] as number
      const level = bits === 1 ? Number(value >= 0) : levelOf(value, scale, largestLevel(bits))
      const position = (from + i) * bits
      const byte = Math.floor(position / 8)
      packed[byte] = (packed[byte] as number) | ((level & mask) << (position & 7))
    }
  }
  return payload
}

export function scaleOf(block: Float32Array, bits: Bits, minScale: number | undefined): number {
  if (bits === 1) return meanSize(block)
  const smallest = Math.fround(largestSize(block) / largestLevel(bits))
  return minScale === undefined ? smallest : roundScaleUp(Math.max(smallest, minScale))
}

/** All but the first three bits of a float32's mantissa. Without them, a scale compresses to a third. */
const droppedScaleBits = 0xfffff
const scaleView = new DataView(new ArrayBuffer(scaleBytes))

function roundScaleUp(scale: number): number {
  scaleView.setFloat32(0, scale)
  scaleView.setUint32(0, (scaleView.getUint32(0) + droppedScaleBits) & ~droppedScaleBits)
  return scaleView.getFloat32(0)
}

export function dequantise(
  payload: Uint8Array,
  length: number,
  bits: Bits,
): { readonly value: Float32Array } | { readonly fault: PayloadFault } {
  if (payload.length !== quantisedBytes(length, bits)) return { fault: 'CODEC_WRONG_LENGTH' }
  const scales = new DataView(payload.buffer, payload.byteOffset)
  const packed = payload.subarray(scaleBytes * countBlocks(length))
  const value = new Float32Array(length)
  const levels = levelsByByte[bits]
  for (let from = 0; from < length; from += blockLength) {
    const scale = scales.getFloat32((scaleBytes * from) / blockLength, true)
    if (!Number.isFinite(scale)) return { fault: 'CODEC_NOT_FINITE' }
    if (scale < 0) return { fault: 'CODEC_OUT_OF_RANGE' }
    const end = Math.min(length, from + blockLength)
    const perByte = 8 / bits
    const first = from / perByte
    // One pass for each place in a byte keeps shifts and branches out of the inner loop.
    for (let place = 0; place < perByte; place++)
      for (let i = from + place, byte = first; i < end; i += perByte, byte++)
        value[i] = scale * (levels[256 * place + (packed[byte] as number)] as number)
  }
  if (allFinite(value)) return { value }
  return { fault: value.includes(Number.NaN) ? 'CODEC_OUT_OF_RANGE' : 'CODEC_NOT_FINITE' }
}

/** Returns one value of a valid payload of `length` values. */
export function dequantiseOne(payload: DataView, length: number, bits: Bits, index: number): number {
  const perByte = 8 / bits
  const scale = payload.getFloat32(scaleBytes * Math.floor(index / blockLength), true)
  const byte = payload.getUint8(scaleBytes * countBlocks(length) + Math.floor(index / perByte))
  return scale * (levelsByByte[bits][256 * (index % perByte) + byte] as number)
}

/**
 * Like `quantise`, into `payload`. Returns false if a value is not finite.
 *
 * Here and in the next four functions, the arrays must lie in the memory of `simd`. Without `simd`, or with a last block
 * of fewer than 256 values, plain loops do the work.
 */
export function quantiseInto(
  vector: Float32Array,
  bits: Bits,
  payload: Uint8Array,
  simd: Kernel | undefined,
  minScales?: Float32Array,
): boolean {
  if (simd !== undefined && vector.length % blockLength === 0)
    return (
      simd.packLevels(
        vector.byteOffset,
        ...levelsIn(payload, vector.length, bits),
        minScales?.byteOffset ?? 0,
      ) !== 0
    )
  payload.set(quantise(vector, bits, minScales))
  return allFinite(vector)
}

/** Writes the sum of the squares of each block into `sums`. It adds in float32, in the four lanes of the SIMD function. */
export function sumGroupSquares(vector: Float32Array, sums: Float32Array, simd: Kernel | undefined): void {
  if (simd !== undefined && vector.length % blockLength === 0) {
    simd.sumGroupSquares(vector.byteOffset, sums.length, sums.byteOffset)
    return
  }
  const lanes = new Float32Array(4)
  for (let group = 0; group < sums.length; group++) {
    lanes.fill(0)
    vector.subarray(group * blockLength, (group + 1) * blockLength).forEach((value, k) => {
      lanes[k % 4] = (lanes[k % 4] as number) + Math.fround(value * value)
    })
    sums[group] = lanes.reduce((sum, lane) => Math.fround(sum + lane))
  }
}

/** Writes `vector` plus the values of a valid `payload` to `sums`, which may be `vector`. Returns whether all are finite. */
export function addQuantised(
  vector: Float32Array,
  payload: Uint8Array,
  bits: Bits,
  sums: Float32Array,
  simd: Kernel | undefined,
): boolean {
  if (simd !== undefined && vector.length % blockLength === 0)
    return (
      simd.addLevelsInto(sums.byteOffset, vector.byteOffset, ...levelsIn(payload, vector.length, bits)) !== 0
    )
  const change = dequantise(payload, vector.length, bits)
  if ('fault' in change) return false
  for (let k = 0; k < vector.length; k++) sums[k] = (vector[k] as number) + (change.value[k] as number)
  return allFinite(sums)
}

/** Like `dequantise`, for a valid payload. */
export function dequantiseInto(
  payload: Uint8Array,
  bits: Bits,
  into: Float32Array,
  simd: Kernel | undefined,
): void {
  if (simd !== undefined && into.length % blockLength === 0) {
    simd.unpackLevels(into.byteOffset, ...levelsIn(payload, into.length, bits))
    return
  }
  const decoded = dequantise(payload, into.length, bits)
  if ('fault' in decoded) throw new TypeError(`a payload that was checked has the fault ${decoded.fault}`)
  into.set(decoded.value)
}

/** Returns the fault that `dequantise` would find. Decodes the payload only if it is unusual. */
export function quantisedFault(
  payload: Uint8Array,
  length: number,
  bits: Bits,
  simd: Kernel | undefined,
): PayloadFault | undefined {
  if (length % blockLength === 0 && simd?.areOrdinaryLevels(...levelsIn(payload, length, bits)))
    return undefined
  const decoded = dequantise(payload, length, bits)
  return 'fault' in decoded ? decoded.fault : undefined
}

/** The arguments with which the SIMD functions find the scales and levels of `payload`. */
function levelsIn({ byteOffset }: Uint8Array, length: number, bits: Bits) {
  return [countBlocks(length), bits, byteOffset, byteOffset + scaleBytes * countBlocks(length)] as const
}

const levelsByByte = { 1: listLevels(1), 4: listLevels(4), 8: listLevels(8) }

/**
 * Returns a lookup table that unpacks a byte into the quantised values that it holds. For example, a byte holds two
 * values of 4 bits. Entry 256 * i + b is the i-th value of the byte b, as a signed integer.
 *
 * Quantisation uses a symmetric range: -7 to 7 with 4 bits, and -127 to 127 with 8 bits. So -8 and -128 are invalid,
 * and their entries are NaN.
 */
function listLevels(bits: Bits): Float64Array {
  return Float64Array.from({ length: (256 * 8) / bits }, (_, i) => {
    const [place, byte] = [i >> 8, i & 255]
    // The shifts extend the sign. One bit becomes 0 or -1.
    const level = (byte << (32 - bits * (place + 1))) >> (32 - bits)
    if (bits === 1) return level === 0 ? -1 : 1
    return level < -largestLevel(bits) ? Number.NaN : level
  })
}

function countBlocks(length: number): number {
  return Math.ceil(length / blockLength)
}

export function largestLevel(bits: Bits): number {
  return (1 << (bits - 1)) - 1
}

/** Rounds value / scale to the nearest whole number. Ties go to the even number. */
function levelOf(value: number, scale: number, largest: number): number {
  if (scale === 0) return 0
  const exact = value / scale
  const below = Math.floor(exact)
  const rest = exact - below
  const level = rest > 0.5 || (rest === 0.5 && below % 2 !== 0) ? below + 1 : below
  // A scale near the smallest float32 is rounded so coarsely that a level could exceed the largest one.
  return Math.max(-largest, Math.min(largest, level))
}

function meanSize(block: Float32Array): number {
  return Math.fround(block.reduce((sum, x) => sum + Math.abs(x), 0) / block.length)
}
