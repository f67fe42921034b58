/** The bits of a float32, whose upper half is a bfloat16. */

const float = new Float32Array(1)
const bits = new Uint32Array(float.buffer)

export function bitsOf(value: number): number {
  float[0] = value
  return bits[0] as number
}

export function fromBits(word: number): number {
  bits[0] = word
  return float[0] as number
}

/** Ties go away from 0. */
export const toNearestBfloat16 = (value: number): number => (bitsOf(value) + 0x8000) >>> 16

export const toLargerBfloat16 = (size: number): number => (bitsOf(size) + 0xffff) >>> 16

export const fromBfloat16 = (half: number): number => fromBits(half << 16)

/** Returns floor(log2(size)) of a float32: -127 for 0, and 128 for infinity. */
export const exponentOf = (size: number): number => (bitsOf(size) >>> 23) - 127

/** @param exponent from -126 to 127 */
export const powerOfTwo = (exponent: number): number => fromBfloat16((127 + exponent) << 7)
