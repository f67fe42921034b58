/** The kernels of rotated signs. gar/kernels/signs/sign-kernels.ts describes them. */
import { sumOfLanes } from './lanes'

const groupBytes: usize = 1024

export function sumSquares(values: usize, count: i32, head: i32, columns: i32, rowSums: usize, columnSums: usize): void {
  for (let length = head, column = columnSums; count > 0; rowSums += 4) {
    let lanes = f32x4.splat(0)
    for (const end = values + 4 * (length & ~3); values < end; values += 16, column += 16) {
      const x = v128.load(values)
      const squares = f32x4.mul(x, x)
      lanes = f32x4.add(lanes, squares)
      v128.store(column, f32x4.add(v128.load(column), squares))
    }
    let sum = sumOfLanes(lanes)
    for (const end = values + 4 * (length & 3); values < end; values += 4, column += 4) {
      const square = load<f32>(values) * load<f32>(values)
      sum += square
      store<f32>(column, load<f32>(column) + square)
    }
    store<f32>(rowSums, sum)
    count -= length
    length = min(count, columns)
    column = columnSums + 4 * head
  }
}

export function scaleValues(
  values: usize, count: i32, head: i32, columns: i32, rowScales: usize, columnScales: usize, sign: i32, out: usize,
): void {
  // The product of two powers of two is the sum of their exponents.
  const unit = sign << 23
  for (let length = head, column = columnScales; count > 0; rowScales++) {
    const ofRow = (127 << 23) + unit * <i32>load<i8>(rowScales)
    const ofRows = i32x4.splat(ofRow), units = i32x4.splat(unit)
    for (const end = values + 4 * (length & ~3); values < end; values += 16, out += 16, column += 4) {
      const exponents = i32x4.extend_low_i16x8_s(i16x8.extend_low_i8x16_s(v128.load32_zero(column)))
      v128.store(out, f32x4.mul(v128.load(values), i32x4.add(ofRows, i32x4.mul(units, exponents))))
    }
    for (const end = values + 4 * (length & 3); values < end; values += 4, out += 4, column++)
      store<f32>(out, load<f32>(values) * reinterpret<f32>(ofRow + unit * <i32>load<i8>(column)))
    count -= length
    length = min(count, columns)
    column = columnScales + head
  }
}

export function countBelow(values: usize, count: i32, limit: f32): i32 {
  const limits = f32x4.splat(limit)
  let lanes = i32x4.splat(0)
  for (const end = values + 4 * (count & ~3); values < end; values += 16)
    lanes = i32x4.sub(lanes, f32x4.lt(f32x4.abs(v128.load(values)), limits))
  let found = i32x4.extract_lane(lanes, 0) + i32x4.extract_lane(lanes, 1) + i32x4.extract_lane(lanes, 2) + i32x4.extract_lane(lanes, 3)
  for (const end = values + 4 * (count & 3); values < end; values += 4) found += <i32>(abs(load<f32>(values)) < limit)
  return found
}

export function packBelow(values: usize, words: i32, limit: f32, packed: usize): void {
  const limits = f32x4.splat(limit)
  for (const end = packed + 4 * words; packed < end; packed += 2, values += 64) {
    const low = i16x8.narrow_i32x4_s(f32x4.lt(f32x4.abs(v128.load(values)), limits), f32x4.lt(f32x4.abs(v128.load(values, 16)), limits))
    const high = i16x8.narrow_i32x4_s(f32x4.lt(f32x4.abs(v128.load(values, 32)), limits), f32x4.lt(f32x4.abs(v128.load(values, 48)), limits))
    store<u16>(packed, i8x16.bitmask(i8x16.narrow_i16x8_s(low, high)))
  }
}

export function packRotated(values: usize, groups: i32, counter: i32, factors: usize, packed: usize): void {
  for (; groups > 0; groups--, counter += 256, factors += 2) {
    flipSigns(values, counter)
    hadamard(values)
    let squares = f32x4.splat(0), sizes = squares
    for (const last = packed + 32; packed < last; packed += 16) {
      let words = i32x4.splat(0)
      for (const end = values + groupBytes / 2; values < end; values += 16) {
        const x = v128.load(values)
        squares = f32x4.add(squares, f32x4.mul(x, x))
        sizes = f32x4.add(sizes, f32x4.abs(x))
        words = i32x4.sub(i32x4.add(words, words), f32x4.lt(x, f32x4.splat(0)))
      }
      v128.store(packed, words)
    }
    const size = sumOfLanes(sizes)
    store<u16>(factors, size == 0 ? 0 : (reinterpret<u32>(sumOfLanes(squares) / size / 256) + 0x8000) >>> 16)
  }
}

/**
 * The transform of signs has whole numbers up to 256, so it runs on 16-bit lanes, in the second half of the group's memory.
 * Vector 16 h + p holds the values from 128 h + 4 p on in its odd lanes, and those 64 places later in its even ones.
 */
export function unpackRotated(values: usize, groups: i32, counter: i32, factors: usize, packed: usize): void {
  for (; groups > 0; groups--, counter += 256, factors += 2, values += groupBytes) {
    const whole = values + groupBytes / 2
    for (let at = whole; at < values + groupBytes; at += 256, packed += 16) {
      const words = v128.load(packed)
      storeEightSigns(at, words)
      storeEightSigns(at + 128, i16x8.shl(words, 8))
    }
    for (let at = whole; at < whole + 128; at += 16) {
      const x0 = v128.load(at), x1 = v128.load(at, 128), x2 = v128.load(at, 256), x3 = v128.load(at, 384)
      const y0 = i16x8.add(x0, x1), y1 = i16x8.sub(x0, x1), y2 = i16x8.add(x2, x3), y3 = i16x8.sub(x2, x3)
      v128.store(at, i16x8.add(y0, y2))
      v128.store(at, i16x8.add(y1, y3), 128)
      v128.store(at, i16x8.sub(y0, y2), 256)
      v128.store(at, i16x8.sub(y1, y3), 384)
    }
    const factor = i32x4.splat(<i32>load<u16>(factors) << 16)
    // The second call overwrites each vector only after it has been read.
    storeHalf(values, whole, counter, factor)
    storeHalf(whole, whole + 256, counter + 4, factor)
  }
}

/** Expands the eight highest bits of each lane, and applies five stages: two across the lanes, three across the vectors. */
// @ts-expect-error: decorator
@inline
function storeEightSigns(at: usize, words: v128): void {
  const x0 = signsAt(words, 0), x1 = signsAt(words, 1), x2 = signsAt(words, 2), x3 = signsAt(words, 3)
  const x4 = signsAt(words, 4), x5 = signsAt(words, 5), x6 = signsAt(words, 6), x7 = signsAt(words, 7)
  const y0 = i16x8.add(x0, x1), y1 = i16x8.sub(x0, x1), y2 = i16x8.add(x2, x3), y3 = i16x8.sub(x2, x3)
  const y4 = i16x8.add(x4, x5), y5 = i16x8.sub(x4, x5), y6 = i16x8.add(x6, x7), y7 = i16x8.sub(x6, x7)
  const z0 = i16x8.add(y0, y2), z1 = i16x8.add(y1, y3), z2 = i16x8.sub(y0, y2), z3 = i16x8.sub(y1, y3)
  const z4 = i16x8.add(y4, y6), z5 = i16x8.add(y5, y7), z6 = i16x8.sub(y4, y6), z7 = i16x8.sub(y5, y7)
  v128.store(at, i16x8.add(z0, z4))
  v128.store(at, i16x8.add(z1, z5), 16)
  v128.store(at, i16x8.add(z2, z6), 32)
  v128.store(at, i16x8.add(z3, z7), 48)
  v128.store(at, i16x8.sub(z0, z4), 64)
  v128.store(at, i16x8.sub(z1, z5), 80)
  v128.store(at, i16x8.sub(z2, z6), 96)
  v128.store(at, i16x8.sub(z3, z7), 112)
}

// @ts-expect-error: decorator
@inline
function signsAt(words: v128, bit: i32): v128 {
  const x = v128.or(i16x8.shr_s(i16x8.shl(words, bit), 15), i16x8.splat(1))
  const pairs = i16x8.add(i32x4.shuffle(x, x, 1, 0, 3, 2), i16x8.mul(x, i16x8(1, 1, -1, -1, 1, 1, -1, -1)))
  return i16x8.add(i32x4.shuffle(pairs, pairs, 2, 3, 0, 1), i16x8.mul(pairs, i16x8(1, 1, 1, 1, -1, -1, -1, -1)))
}

/** Applies the last stage, between even and odd lanes, and stores 128 values with the signs of `flipSigns`, times `factor`. */
// @ts-expect-error: decorator
@inline
function storeHalf(out: usize, whole: usize, counter: i32, factor: v128): void {
  const signBits = i32x4.splat(0x80000000)
  let words = hash(i32x4.add(i32x4.splat(counter), i32x4(0, 1, 2, 3)))
  for (const end = whole + 256; whole < end; whole += 16, out += 16, words = i32x4.add(words, words)) {
    const x = v128.load(whole)
    const sums = f32x4.convert_i32x4_s(i32x4.extadd_pairwise_i16x8_s(x))
    const differences = f32x4.convert_i32x4_s(i32x4.dot_i16x8_s(x, i16x8(-1, 1, -1, 1, -1, 1, -1, 1)))
    v128.store(out, f32x4.mul(sums, v128.xor(factor, v128.and(words, signBits))))
    v128.store(out, f32x4.mul(differences, v128.xor(factor, v128.and(i32x4.shl(words, 16), signBits))), 256)
  }
}

export function packLogarithmic(values: usize, groups: i32, counter: i32, factors: usize, packed: usize, bits: i32): void {
  const zeros = i32x4.splat(0), signBits = i32x4.splat(1 << (bits - 1))
  const shift = levelShift(bits), origin = levelOrigin(bits)
  let counters = i32x4.add(i32x4.splat(counter), i32x4(0, 1, 2, 3))
  for (; groups > 0; groups--, factors += 2) {
    let sizes = zeros
    for (let k: usize = 0; k < groupBytes; k += 16) sizes = i32x4.max_s(sizes, f32x4.abs(v128.load(values + k)))
    const largest = max(max(i32x4.extract_lane(sizes, 0), i32x4.extract_lane(sizes, 1)), max(i32x4.extract_lane(sizes, 2), i32x4.extract_lane(sizes, 3)))
    const factor = (largest + 0xffff) >>> 16
    store<u16>(factors, factor)
    const divisor = factor == 0 ? f32x4.splat(1) : i32x4.splat(factor << 16)
    for (const last = packed + 32 * bits; packed < last; packed += 16) {
      let words = zeros
      for (const end = values + 512 / bits; values < end; values += 16, counters = i32x4.add(counters, i32x4.splat(4))) {
        const x = v128.load(values)
        const share = f32x4.div(f32x4.abs(x), divisor)
        const lower = i32x4.max_s(i32x4.shr_s(i32x4.sub(share, origin), shift), zeros)
        const floor = sizeOfLevel(lower, shift, origin)
        const gap = f32x4.sub(sizeOfLevel(i32x4.add(lower, i32x4.splat(1)), shift, origin), floor)
        const uniform = f32x4.mul(f32x4.convert_i32x4_s(i32x4.shr_u(hash(counters), 8)), f32x4.splat(1.0 / 16777216.0))
        const level = i32x4.sub(lower, f32x4.lt(f32x4.mul(uniform, gap), f32x4.sub(share, floor)))
        const sign = v128.andnot(v128.and(i32x4.shr_s(x, 31), signBits), i32x4.eq(level, zeros))
        words = v128.or(i32x4.shl(words, bits), v128.or(level, sign))
      }
      v128.store(packed, words)
    }
  }
}

export function unpackLogarithmic(values: usize, groups: i32, _counter: i32, factors: usize, packed: usize, bits: i32): void {
  const shift = levelShift(bits), origin = levelOrigin(bits)
  for (; groups > 0; groups--, factors += 2) {
    const factor = i32x4.splat(<i32>load<u16>(factors) << 16)
    for (const last = packed + 32 * bits; packed < last; packed += 16) {
      let words = v128.load(packed)
      for (const end = values + 512 / bits; values < end; values += 16, words = i32x4.shl(words, bits)) {
        const level = i32x4.shr_u(i32x4.add(words, words), 33 - bits)
        const size = f32x4.mul(sizeOfLevel(level, shift, origin), factor)
        v128.store(values, v128.or(size, v128.and(words, i32x4.splat(0x80000000))))
      }
    }
  }
}

export function packZeros(values: usize, groups: i32, packed: usize): void {
  for (const last = packed + 32 * groups; packed < last; packed += 16) {
    let words = i32x4.splat(0)
    for (const end = values + groupBytes / 2; values < end; values += 16)
      words = i32x4.sub(i32x4.add(words, words), f32x4.eq(v128.load(values), f32x4.splat(0)))
    v128.store(packed, words)
  }
}

export function restoreZeros(values: usize, groups: i32, packed: usize): void {
  for (const last = packed + 32 * groups; packed < last; packed += 16) {
    let words = v128.load(packed)
    if (!v128.any_true(words)) values += groupBytes / 2
    else
      for (const end = values + groupBytes / 2; values < end; values += 16, words = i32x4.add(words, words))
        v128.store(values, v128.andnot(v128.load(values), i32x4.shr_s(words, 31)))
  }
}

/** Gives each value of a group a random sign. */
// @ts-expect-error: decorator
@inline
function flipSigns(values: usize, counter: i32): void {
  const signBits = i32x4.splat(0x80000000)
  for (let half = 0; half < 2; half++) {
    let words = hash(i32x4.add(i32x4.splat(counter + 4 * half), i32x4(0, 1, 2, 3)))
    for (const end = values + groupBytes / 2; values < end; values += 16, words = i32x4.add(words, words))
      v128.store(values, v128.xor(v128.load(values), v128.and(words, signBits)))
  }
}

/** The first five of the eight stages combine 32 neighbours, and the last three combine values that lie 32 apart. */
// @ts-expect-error: decorator
@inline
function hadamard(values: usize): void {
  for (let at = values; at < values + groupBytes; at += 128)
    storeThreeStages(
      at, 16,
      twoStages(v128.load(at)), twoStages(v128.load(at, 16)), twoStages(v128.load(at, 32)), twoStages(v128.load(at, 48)),
      twoStages(v128.load(at, 64)), twoStages(v128.load(at, 80)), twoStages(v128.load(at, 96)), twoStages(v128.load(at, 112)),
    )
  for (let at = values; at < values + 128; at += 16)
    storeThreeStages(
      at, 128,
      v128.load(at), v128.load(at, 128), v128.load(at, 256), v128.load(at, 384),
      v128.load(at, 512), v128.load(at, 640), v128.load(at, 768), v128.load(at, 896),
    )
}

/** The transform of the four lanes. */
// @ts-expect-error: decorator
@inline
function twoStages(x: v128): v128 {
  const pairs = f32x4.add(i32x4.shuffle(x, x, 1, 0, 3, 2), v128.xor(x, i32x4(0, 0x80000000, 0, 0x80000000)))
  return f32x4.add(i32x4.shuffle(pairs, pairs, 2, 3, 0, 1), v128.xor(pairs, i32x4(0, 0, 0x80000000, 0x80000000)))
}

// @ts-expect-error: decorator
@inline
function storeThreeStages(
  at: usize, stride: usize, x0: v128, x1: v128, x2: v128, x3: v128, x4: v128, x5: v128, x6: v128, x7: v128,
): void {
  const y0 = f32x4.add(x0, x1), y1 = f32x4.sub(x0, x1), y2 = f32x4.add(x2, x3), y3 = f32x4.sub(x2, x3)
  const y4 = f32x4.add(x4, x5), y5 = f32x4.sub(x4, x5), y6 = f32x4.add(x6, x7), y7 = f32x4.sub(x6, x7)
  const z0 = f32x4.add(y0, y2), z1 = f32x4.add(y1, y3), z2 = f32x4.sub(y0, y2), z3 = f32x4.sub(y1, y3)
  const z4 = f32x4.add(y4, y6), z5 = f32x4.add(y5, y7), z6 = f32x4.sub(y4, y6), z7 = f32x4.sub(y5, y7)
  v128.store(at, f32x4.add(z0, z4))
  v128.store(at + stride, f32x4.add(z1, z5))
  v128.store(at + 2 * stride, f32x4.add(z2, z6))
  v128.store(at + 3 * stride, f32x4.add(z3, z7))
  v128.store(at + 4 * stride, f32x4.sub(z0, z4))
  v128.store(at + 5 * stride, f32x4.sub(z1, z5))
  v128.store(at + 6 * stride, f32x4.sub(z2, z6))
  v128.store(at + 7 * stride, f32x4.sub(z3, z7))
}

// @ts-expect-error: decorator
@inline
function sizeOfLevel(level: v128, shift: i32, origin: v128): v128 {
  return v128.andnot(i32x4.add(i32x4.shl(level, shift), origin), i32x4.eq(level, i32x4.splat(0)))
}

function levelShift(bits: i32): i32 {
  return 28 - bits
}

/** The bits of the float32 that level 0 would have, if the top level is 1. */
function levelOrigin(bits: i32): v128 {
  return i32x4.splat((127 << 23) - (((1 << (bits - 1)) - 1) << levelShift(bits)))
}

// @ts-expect-error: decorator
@inline
function hash(counters: v128): v128 {
  const first = i32x4.mul(v128.xor(counters, i32x4.shr_u(counters, 16)), i32x4.splat(0x7feb352d))
  const second = i32x4.mul(v128.xor(first, i32x4.shr_u(first, 15)), i32x4.splat(0x846ca68b))
  return v128.xor(second, i32x4.shr_u(second, 16))
}
