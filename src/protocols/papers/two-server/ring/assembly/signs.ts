/**
 * Kernels that compute sums such as x - y + z modulo 2^64. Each 64-bit integer is added, subtracted or skipped, as its
 * sign (1, -1 or 0) says.
 *
 * One SIMD instruction can multiply and add eight 16-bit numbers. So the kernels split each integer into four 16-bit
 * pieces, called limbs: x = x_0 + 2^16 x_1 + 2^32 x_2 + 2^48 x_3. Limbs can be negative.
 */

/**
 * Unpacks 2-bit signs to 16-bit integers: 01 becomes 1, 10 becomes -1, and 00 and 11 become 0. Reads from the address
 * `signs`, lowest bits first, and writes to `out`. `words` is the length of the input in 32-bit words.
 */
export function spread(signs: usize, words: i32, out: usize): void {
  const plusBits = i16x8(1, 1 << 2, 1 << 4, 1 << 6, 1 << 8, 1 << 10, 1 << 12, 1 << 14)
  const minusBits = i16x8(1 << 1, 1 << 3, 1 << 5, 1 << 7, 1 << 9, 1 << 11, 1 << 13, -32768)
  const end = signs + 4 * words
  for (; signs < end; signs += 2, out += 16) {
    const bits = v128.load16_splat(signs)
    // Comparisons give -1 for true, so minus - plus is 1 for a plus sign.
    const plus = i16x8.eq(v128.and(bits, plusBits), plusBits)
    const minus = i16x8.eq(v128.and(bits, minusBits), minusBits)
    v128.store(out, i16x8.sub(minus, plus))
  }
}

/**
 * Splits each 64-bit integer into four int16 pieces (limbs), in place. `bytes` must be a multiple of 16.
 *
 * The limbs of two neighbouring integers x and y are interleaved, lowest first: x_0 y_0 x_1 y_1 x_2 y_2 x_3 y_3.
 */
export function split(elements: usize, bytes: usize): void {
  // Limbs must lie in [-2^15, 2^15). The addition carries 1 into the next limb if a limb is 2^15 or more; the exclusive
  // or then takes off 2^15 from each limb without a borrow.
  const half = i64x2.splat(0x8000800080008000)
  for (let k: usize = 0; k < bytes; k += 16) {
    const limbs = v128.xor(i64x2.add(v128.load(elements + k), half), half)
    v128.store(elements + k, v128.shuffle<i16>(limbs, limbs, 0, 4, 1, 5, 2, 6, 3, 7))
  }
}

/**
 * Multiplies a matrix of `count` rows by a vector of signs. Adds the result for row i to the 64-bit integer at the
 * address `sums + i * step`.
 *
 * @param bytes the length of a row, a multiple of 16. A row must have fewer than 2^16 elements, so that intermediate
 *   sums fit into 32 bits
 * @param stride the distance in bytes from the start of one row to the next
 */
export function addSigned(
  signs: usize, rows: usize, count: i32, bytes: usize, stride: usize, sums: usize, step: usize,
): void {
  const last = count - 1
  for (let i: i32 = 0; i < count; i += 2) {
    const a = rows + stride * i
    // If the number of rows is odd, the last sum is computed twice but added once.
    const b = rows + stride * min(i + 1, last)
    let sumA = i32x4.splat(0), sumB = sumA
    for (let k: usize = 0; k < bytes; k += 16) {
      const pair = v128.load32_splat(signs + (k >> 2))
      sumA = i32x4.add(sumA, i32x4.dot_i16x8_s(v128.load(a + k), pair))
      sumB = i32x4.add(sumB, i32x4.dot_i16x8_s(v128.load(b + k), pair))
    }
    addLimbs(sums + step * i, sumA)
    if (i < last) addLimbs(sums + step * (i + 1), sumB)
  }
}

// @ts-expect-error: decorator
@inline
function addLimbs(address: usize, limbs: v128): void {
  const low = <i64>i32x4.extract_lane(limbs, 0) + (<i64>i32x4.extract_lane(limbs, 1) << 16)
  const high = <i64>i32x4.extract_lane(limbs, 2) + (<i64>i32x4.extract_lane(limbs, 3) << 16)
  store<i64>(address, load<i64>(address) + low + (high << 32))
}
