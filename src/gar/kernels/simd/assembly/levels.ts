/**
 * Quantisation in groups of 256 values, with the same bits as gar/kernels/quantisation.ts, which describes
 * the format. `scales` and `packed` are the addresses of the groups' scales and of their packed levels.
 */
import { allFinite, greater, sizeOfGreatest, sumOfLanes, widenLower, widenUpper } from './lanes'

const groupBytes: usize = 1024
const droppedScaleBits: u32 = 0xfffff

/** out = a - b. `bytes` is a multiple of 64. */
export function subtractRows(a: usize, b: usize, bytes: usize, out: usize): void {
  for (const end = a + bytes; a < end; a += 64, b += 64, out += 64) {
    const x0 = f32x4.sub(v128.load(a), v128.load(b))
    const x1 = f32x4.sub(v128.load(a, 16), v128.load(b, 16))
    const x2 = f32x4.sub(v128.load(a, 32), v128.load(b, 32))
    const x3 = f32x4.sub(v128.load(a, 48), v128.load(b, 48))
    v128.store(out, x0)
    v128.store(out, x1, 16)
    v128.store(out, x2, 32)
    v128.store(out, x3, 48)
  }
}

/** Stores the sum of each group's squares at `sums`. Each addition waits for the last, so four groups run side by side. */
export function sumGroupSquares(row: usize, groups: i32, sums: usize): void {
  for (; groups >= 4; groups -= 4, sums += 16, row += 3 * groupBytes) {
    let a = f32x4.splat(0), b = a, c = a, d = a
    for (const end = row + groupBytes; row < end; row += 16) {
      a = plusSquare(a, v128.load(row))
      b = plusSquare(b, v128.load(row, groupBytes))
      c = plusSquare(c, v128.load(row, 2 * groupBytes))
      d = plusSquare(d, v128.load(row, 3 * groupBytes))
    }
    v128.store(sums, f32x4(sumOfLanes(a), sumOfLanes(b), sumOfLanes(c), sumOfLanes(d)))
  }
  for (; groups > 0; groups--, sums += 4) {
    let lanes = f32x4.splat(0)
    for (const end = row + groupBytes; row < end; row += 16) lanes = plusSquare(lanes, v128.load(row))
    store<f32>(sums, sumOfLanes(lanes))
  }
}

/**
 * Subtracts `error` from `goal`, and stores `goal - position` in place of `start`. For each group, stores the sum of the
 * squares of that difference at `sums`, and of the earlier `goal - start` at `trainedSums`.
 */
export function measureGroups(
  goal: usize, start: usize, error: usize, position: usize, groups: i32, sums: usize, trainedSums: usize,
): void {
  for (let at: usize = 0; groups > 0; groups--, sums += 4, trainedSums += 4) {
    let squares = f32x4.splat(0), trainedSquares = squares
    for (const end = at + groupBytes; at < end; at += 16) {
      const trained = v128.load(goal + at)
      const corrected = f32x4.sub(trained, v128.load(error + at))
      const difference = f32x4.sub(corrected, v128.load(position + at))
      trainedSquares = plusSquare(trainedSquares, f32x4.sub(trained, v128.load(start + at)))
      squares = plusSquare(squares, difference)
      v128.store(goal + at, corrected)
      v128.store(start + at, difference)
    }
    store<f32>(sums, sumOfLanes(squares))
    store<f32>(trainedSums, sumOfLanes(trainedSquares))
  }
}

// @ts-expect-error: decorator
@inline
function plusSquare(sum: v128, x: v128): v128 {
  return f32x4.add(sum, f32x4.mul(x, x))
}

/** Quantises the float32 values at `row`. Returns false if one is not finite. `minScales` is 0 if there are none. */
export function packLevels(row: usize, groups: i32, bits: i32, scales: usize, packed: usize, minScales: usize): bool {
  for (let group: i32 = 0; group < groups; group++, row += groupBytes, scales += 4, packed += 32 * bits) {
    const seen = greatestOfGroup(row)
    if (!allFinite(seen)) return false
    if (bits == 1) {
      store<f32>(scales, packSigns(row, packed))
      continue
    }
    const largest = (1 << (bits - 1)) - 1
    let scale = sizeOfGreatest(seen) / <f32>largest
    if (minScales != 0) scale = roundScaleUp(max(scale, load<f32>(minScales + 4 * group)))
    store<f32>(scales, scale)
    // A scale of 0 gives the level 0.
    if (scale == 0) scale = Infinity
    const divisor = minScales != 0 ? f32x4.splat(scale) : f64x2.splat(scale)
    const lowest = i8x16.splat(<i8>-largest)
    const highest = i8x16.splat(<i8>largest)
    for (let k: usize = 0; k < groupBytes; k += 64) {
      const quotients = minScales != 0 ? divideByShort(row + k, divisor) : divideByAny(row + k, divisor)
      const levels = i8x16.min_s(i8x16.max_s(quotients, lowest), highest)
      if (bits == 8) v128.store(packed + k / 4, levels)
      else {
        const nibbles = v128.and(levels, i8x16.splat(15))
        const pairs = v128.and(v128.or(nibbles, i16x8.shr_u(nibbles, 4)), i16x8.splat(255))
        v128.store64_lane(packed + k / 8, i8x16.narrow_i16x8_u(pairs, pairs), 0)
      }
    }
  }
  return true
}

/** Rounds the finite values at `row` in place, as stochastic-rounding.ts does, and stores each group's scale. */
export function roundStochastically(row: usize, groups: i32, bits: i32, scales: usize, counter: i32): void {
  const largest = <f32>((1 << (bits - 1)) - 1)
  const lowest = f32x4.splat(-largest)
  const highest = f32x4.splat(largest)
  let counters = i32x4.add(i32x4.splat(counter), i32x4(0, 1, 2, 3))
  for (; groups > 0; groups--, scales += 4) {
    const scale = roundScaleUp(sizeOfGreatest(greatestOfGroup(row)) / largest)
    store<f32>(scales, scale)
    const factor = f32x4.splat(scale)
    const divisor = f32x4.splat(scale == 0 ? Infinity : scale)
    for (const end = row + groupBytes; row < end; row += 16) {
      const levels = f32x4.floor(f32x4.add(f32x4.div(v128.load(row), divisor), uniformAt(counters)))
      v128.store(row, f32x4.mul(f32x4.pmin(f32x4.pmax(levels, lowest), highest), factor))
      counters = i32x4.add(counters, i32x4.splat(4))
    }
  }
}

// @ts-expect-error: decorator
@inline
function uniformAt(counters: v128): v128 {
  const first = i32x4.mul(v128.xor(counters, i32x4.shr_u(counters, 16)), i32x4.splat(0x7feb352d))
  const second = i32x4.mul(v128.xor(first, i32x4.shr_u(first, 15)), i32x4.splat(0x846ca68b))
  const odd = v128.or(i32x4.shr_u(second, 15), i32x4.splat(1))
  return f32x4.mul(f32x4.convert_i32x4_s(odd), f32x4.splat(1.0 / 131072.0))
}

/** Folds all values of a group by `greater`. */
// @ts-expect-error: decorator
@inline
function greatestOfGroup(row: usize): v128 {
  let seen = i32x4.splat(0)
  for (let k: usize = 0; k < groupBytes; k += 64) {
    seen = greater(greater(seen, v128.load(row + k)), v128.load(row + k, 16))
    seen = greater(greater(seen, v128.load(row + k, 32)), v128.load(row + k, 48))
  }
  return seen
}

// @ts-expect-error: decorator
@inline
function roundScaleUp(scale: f32): f32 {
  return reinterpret<f32>((reinterpret<u32>(scale) + droppedScaleBits) & ~droppedScaleBits)
}

/** Returns 16 rounded quotients as signed bytes. `divisor` has float64 lanes. */
// @ts-expect-error: decorator
@inline
function divideByAny(pointer: usize, divisor: v128): v128 {
  const first = i16x8.narrow_i32x4_s(levelsAt(pointer, divisor), levelsAt(pointer + 16, divisor))
  const second = i16x8.narrow_i32x4_s(levelsAt(pointer + 32, divisor), levelsAt(pointer + 48, divisor))
  return i8x16.narrow_i16x8_s(first, second)
}

/**
 * Like `divideByAny` in float32, for a divisor without the `droppedScaleBits`. Each tie (k + 1/2) * divisor is then a
 * float32 value. Its neighbours are too far away for their quotient to round to k + 1/2, so the levels are the same.
 */
// @ts-expect-error: decorator
@inline
function divideByShort(pointer: usize, divisor: v128): v128 {
  const first = i16x8.narrow_i32x4_s(shortLevelsAt(pointer, divisor), shortLevelsAt(pointer + 16, divisor))
  const second = i16x8.narrow_i32x4_s(shortLevelsAt(pointer + 32, divisor), shortLevelsAt(pointer + 48, divisor))
  return i8x16.narrow_i16x8_s(first, second)
}

// @ts-expect-error: decorator
@inline
function shortLevelsAt(pointer: usize, divisor: v128): v128 {
  // Adding 1.5 * 2^23 rounds a small number, and adds it to the bits of that constant.
  const shift = f32x4.splat(12582912)
  return i32x4.sub(f32x4.add(f32x4.div(v128.load(pointer), divisor), shift), shift)
}

/** Divides four values in float64, and rounds the quotients to whole numbers. Ties go to the even number. */
// @ts-expect-error: decorator
@inline
function levelsAt(pointer: usize, divisor: v128): v128 {
  // Adding 1.5 * 2^52 rounds a small number, and leaves it in the low 32 bits.
  const shift = f64x2.splat(6755399441055744.0)
  const x = v128.load(pointer)
  const lower = f64x2.add(f64x2.div(widenLower(x), divisor), shift)
  const upper = f64x2.add(f64x2.div(widenUpper(x), divisor), shift)
  return i32x4.shuffle(lower, upper, 0, 2, 4, 6)
}

/** Stores the signs of one group, and returns the mean size of its values. */
function packSigns(row: usize, packed: usize): f32 {
  const zero = f32x4.splat(0)
  for (let k: usize = 0; k < groupBytes; k += 32) {
    const lower = i32x4.bitmask(f32x4.ge(v128.load(row + k), zero))
    const upper = i32x4.bitmask(f32x4.ge(v128.load(row + k, 16), zero))
    store<u8>(packed + k / 32, lower | (upper << 4))
  }
  let sum: f64 = 0
  for (let k: usize = 0; k < groupBytes; k += 4) sum += abs(load<f32>(row + k))
  return <f32>(sum / 256)
}

/** Stores each value at `row`, plus level times scale, at `out`. Returns whether all sums are finite. */
export function addLevelsInto(out: usize, row: usize, groups: i32, bits: i32, scales: usize, packed: usize): bool {
  let seen = i32x4.splat(0)
  for (let group: i32 = 0; group < groups; group++, scales += 4) {
    const scale = v128.load32_splat(scales)
    for (const end = row + groupBytes; row < end; row += 64, out += 64, packed += 2 * bits) {
      const levels = sixteenLevels(packed, bits)
      const first = i16x8.extend_low_i8x16_s(levels)
      const second = i16x8.extend_high_i8x16_s(levels)
      seen = greater(seen, addScaled(out, row, i32x4.extend_low_i16x8_s(first), scale))
      seen = greater(seen, addScaled(out + 16, row + 16, i32x4.extend_high_i16x8_s(first), scale))
      seen = greater(seen, addScaled(out + 32, row + 32, i32x4.extend_low_i16x8_s(second), scale))
      seen = greater(seen, addScaled(out + 48, row + 48, i32x4.extend_high_i16x8_s(second), scale))
    }
  }
  return allFinite(seen)
}

/** Stores level times scale at `out`. */
export function unpackLevels(out: usize, groups: i32, bits: i32, scales: usize, packed: usize): void {
  for (; groups > 0; groups--, scales += 4) {
    const scale = v128.load32_splat(scales)
    for (const end = out + groupBytes; out < end; out += 64, packed += 2 * bits) {
      const levels = sixteenLevels(packed, bits)
      const first = i16x8.extend_low_i8x16_s(levels)
      const second = i16x8.extend_high_i8x16_s(levels)
      v128.store(out, f32x4.mul(f32x4.convert_i32x4_s(i32x4.extend_low_i16x8_s(first)), scale))
      v128.store(out, f32x4.mul(f32x4.convert_i32x4_s(i32x4.extend_high_i16x8_s(first)), scale), 16)
      v128.store(out, f32x4.mul(f32x4.convert_i32x4_s(i32x4.extend_low_i16x8_s(second)), scale), 32)
      v128.store(out, f32x4.mul(f32x4.convert_i32x4_s(i32x4.extend_high_i16x8_s(second)), scale), 48)
    }
  }
}

/** Unpacks 16 levels into signed bytes. */
// @ts-expect-error: decorator
@inline
function sixteenLevels(packed: usize, bits: i32): v128 {
  if (bits == 4) {
    const bytes = v128.load8x8_u(packed)
    const nibbles = v128.and(v128.or(bytes, i16x8.shl(bytes, 4)), i8x16.splat(15))
    return i8x16.sub(v128.xor(nibbles, i8x16.splat(8)), i8x16.splat(8))
  }
  if (bits == 8) return v128.load(packed)
  const bytes = i8x16.swizzle(v128.load16_splat(packed), i64x2(0, 0x0101010101010101))
  const isClear = i8x16.eq(v128.and(bytes, i64x2.splat(0x8040201008040201)), i8x16.splat(0))
  return v128.or(isClear, i8x16.splat(1))
}

// @ts-expect-error: decorator
@inline
function addScaled(out: usize, pointer: usize, levels: v128, scale: v128): v128 {
  const sum = f32x4.add(v128.load(pointer), f32x4.mul(f32x4.convert_i32x4_s(levels), scale))
  v128.store(out, sum)
  return sum
}

/**
 * Returns true if the groups are certainly valid: all levels are in range, and all scales are between +0 and 2^120, so
 * that no product overflows.
 */
export function areOrdinaryLevels(groups: i32, bits: i32, scales: usize, packed: usize): bool {
  for (let group: i32 = 0; group < groups; group++) if (load<u32>(scales + 4 * group) > 0x7b800000) return false
  if (bits == 1) return true
  const highMask = i8x16.splat(bits == 8 ? -1 : -16)
  const lowMask = i8x16.splat(bits == 8 ? 0 : 15)
  let found = i8x16.splat(0)
  for (const end = packed + 32 * bits * groups; packed < end; packed += 16) {
    const bytes = v128.load(packed)
    found = v128.or(found, i8x16.eq(v128.and(bytes, highMask), i8x16.splat(-128)))
    found = v128.or(found, i8x16.eq(v128.and(bytes, lowMask), i8x16.splat(8)))
  }
  return !v128.any_true(found)
}
