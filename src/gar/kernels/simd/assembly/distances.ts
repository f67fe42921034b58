/**
 * Computes squared distances in float64 with SIMD. Each distance has four partial sums, held in two registers.
 * The order of the additions must be the one that `Kernels.reduce` specifies.
 */
import { allFinite, greater, loadWide, widenLower, widenUpper } from './lanes'

/**
 * Converts `count` rows of `length` float32 values to float64. Writes the converted rows to `out`, `stride` bytes
 * apart. Returns whether all values are finite.
 *
 * The output consists of groups of four values. Each leftover value is padded to a group of its own:
 *
 *     a b c d e f   becomes   a b c d, e 0 0 0, f 0 0 0
 *
 * With this layout, `addSquaredDistances` adds in the same order as the TypeScript kernels.
 */
export function widen(rows: usize, count: i32, length: i32, out: usize, stride: usize): bool {
  const whole: usize = (length & ~3) * 4
  let seen = i32x4.splat(0)
  for (let i: i32 = 0; i < count; i++) {
    const row = load<usize>(rows + 4 * i)
    let wide = out + stride * i
    for (let pointer = row; pointer < row + whole; pointer += 16, wide += 32) {
      const lower = loadWide(pointer), upper = loadWide(pointer + 8)
      seen = greater(seen, v128.load(pointer))
      v128.store(wide, lower)
      v128.store(wide, upper, 16)
    }
    for (let k = whole; k < 4 * <usize>length; k += 4, wide += 32) {
      const x = load<f32>(row + k)
      seen = greater(seen, f32x4.splat(x))
      v128.store(wide, f64x2.replace_lane(f64x2.splat(0), 0, x))
      v128.store(wide, f64x2.splat(0), 16)
    }
  }
  return allFinite(seen)
}

/**
 * For each pair of rows i < j, adds their squared distance to sums[i * count + j].
 *
 * @param wide the address of the first of `count` float64 rows, which `widen` has written
 * @param bytes the size of one row
 * @param stride the number of bytes from the start of one row to the start of the next
 */
export function addSquaredDistances(wide: usize, count: i32, bytes: usize, stride: usize, sums: usize): void {
  for (let i: i32 = 0; i + 1 < count; i += 2) {
    const a = wide + stride * i
    const toA = sums + 8 * count * i
    const toB = toA + 8 * count
    addPair(a, a + stride, bytes, toA + 8 * (i + 1))
    let j = i + 2
    for (; j + 1 < count; j += 2) addFourPairs(a, a + stride, wide + stride * j, bytes, stride, toA + 8 * j, toB + 8 * j)
    if (j < count) {
      addPair(a, wide + stride * j, bytes, toA + 8 * j)
      addPair(a + stride, wide + stride * j, bytes, toB + 8 * j)
    }
  }
}

/**
 * Computes four squared distances at once, so that each row is loaded only once. Let d be the row after `c`.
 * Adds |a - c|^2 and |a - d|^2 to the two sums at `toA`, and |b - c|^2 and |b - d|^2 to the two sums at `toB`.
 */
function addFourPairs(a: usize, b: usize, c: usize, bytes: usize, stride: usize, toA: usize, toB: usize): void {
  let ac01 = f64x2.splat(0), ac23 = ac01, ad01 = ac01, ad23 = ac01
  let bc01 = ac01, bc23 = ac01, bd01 = ac01, bd23 = ac01
  const d = c + stride
  for (let k: usize = 0; k < bytes; k += 32) {
    let x = v128.load(a + k)
    let y = v128.load(b + k)
    let z = v128.load(c + k)
    let w = v128.load(d + k)
    ac01 = plusSquare(ac01, x, z)
    ad01 = plusSquare(ad01, x, w)
    bc01 = plusSquare(bc01, y, z)
    bd01 = plusSquare(bd01, y, w)
    x = v128.load(a + k, 16)
    y = v128.load(b + k, 16)
    z = v128.load(c + k, 16)
    w = v128.load(d + k, 16)
    ac23 = plusSquare(ac23, x, z)
    ad23 = plusSquare(ad23, x, w)
    bc23 = plusSquare(bc23, y, z)
    bd23 = plusSquare(bd23, y, w)
  }
  addTo(toA, ac01, ac23)
  addTo(toA + 8, ad01, ad23)
  addTo(toB, bc01, bc23)
  addTo(toB + 8, bd01, bd23)
}

function addPair(a: usize, b: usize, bytes: usize, to: usize): void {
  let sums01 = f64x2.splat(0), sums23 = sums01
  for (let k: usize = 0; k < bytes; k += 32) {
    sums01 = plusSquare(sums01, v128.load(a + k), v128.load(b + k))
    sums23 = plusSquare(sums23, v128.load(a + k, 16), v128.load(b + k, 16))
  }
  addTo(to, sums01, sums23)
}

/** Like `addSquaredDistances`, for the inner products of the rows i <= j. Takes the rows a, b and c, d at a time. */
export function addInnerProducts(wide: usize, count: i32, bytes: usize, stride: usize, sums: usize): void {
  for (let i: i32 = 0; i < count; i += 2)
    for (let j = i; j < count; j += 2) {
      const a = wide + stride * i, b = wide + stride * min(i + 1, count - 1)
      const c = wide + stride * j, d = wide + stride * min(j + 1, count - 1)
      let ac01 = f64x2.splat(0), ac23 = ac01, ad01 = ac01, ad23 = ac01
      let bc01 = ac01, bc23 = ac01, bd01 = ac01, bd23 = ac01
      for (let k: usize = 0; k < bytes; k += 32) {
        let x = v128.load(a + k), y = v128.load(b + k), z = v128.load(c + k), w = v128.load(d + k)
        ac01 = f64x2.add(ac01, f64x2.mul(x, z))
        ad01 = f64x2.add(ad01, f64x2.mul(x, w))
        bc01 = f64x2.add(bc01, f64x2.mul(y, z))
        bd01 = f64x2.add(bd01, f64x2.mul(y, w))
        x = v128.load(a + k, 16), y = v128.load(b + k, 16), z = v128.load(c + k, 16), w = v128.load(d + k, 16)
        ac23 = f64x2.add(ac23, f64x2.mul(x, z))
        ad23 = f64x2.add(ad23, f64x2.mul(x, w))
        bc23 = f64x2.add(bc23, f64x2.mul(y, z))
        bd23 = f64x2.add(bd23, f64x2.mul(y, w))
      }
      const to = sums + 8 * (count * i + j)
      addTo(to, ac01, ac23)
      if (j > i) addTo(to + 8 * count, bc01, bc23)
      if (j + 1 == count) continue
      addTo(to + 8, ad01, ad23)
      addTo(to + 8 * count + 8, bd01, bd23)
    }
}

/**
 * For each row i, adds its squared distance from `point` to sums[i]. Reads `length` coordinates. `point` is float64.
 * Returns whether all values are finite.
 */
export function addSquaredDistancesTo(rows: usize, count: i32, point: usize, length: i32, sums: usize): bool {
  const whole: usize = (length & ~3) * 4
  const last = count - 1
  let seen = i32x4.splat(0)
  // Process two rows at a time, because each addition waits for the one before. If the number of rows is odd, the last
  // row is computed twice.
  for (let i: i32 = 0; i < count; i += 2) {
    const a = load<usize>(rows + 4 * i)
    const b = load<usize>(rows + 4 * min(i + 1, last))
    let a01 = f64x2.splat(0), a23 = a01, b01 = a01, b23 = a01
    for (let k: usize = 0; k < whole; k += 16) {
      const x = v128.load(a + k)
      const y = v128.load(b + k)
      const p01 = v128.load(point + 2 * k)
      const p23 = v128.load(point + 2 * k, 16)
      seen = greater(greater(seen, x), y)
      a01 = plusSquare(a01, widenLower(x), p01)
      a23 = plusSquare(a23, widenUpper(x), p23)
      b01 = plusSquare(b01, widenLower(y), p01)
      b23 = plusSquare(b23, widenUpper(y), p23)
    }
    for (let k = whole; k < 4 * <usize>length; k += 4) {
      const x = f32x4.splat(load<f32>(a + k))
      const y = f32x4.splat(load<f32>(b + k))
      const p = v128.load64_zero(point + 2 * k)
      seen = greater(greater(seen, x), y)
      // The coordinate is added to sum 0. Lane 1 of both operands is 0, so sum 1 does not change.
      a01 = plusSquare(a01, f64x2.replace_lane(widenLower(x), 1, 0), p)
      b01 = plusSquare(b01, f64x2.replace_lane(widenLower(y), 1, 0), p)
    }
    addTo(sums + 8 * i, a01, a23)
    if (i < last) addTo(sums + 8 * (i + 1), b01, b23)
  }
  return allFinite(seen)
}

// @ts-expect-error: decorator
@inline
function plusSquare(sum: v128, x: v128, y: v128): v128 {
  const difference = f64x2.sub(x, y)
  return f64x2.add(sum, f64x2.mul(difference, difference))
}

// @ts-expect-error: decorator
@inline
function addTo(sum: usize, sums01: v128, sums23: v128): void {
  const block =
    f64x2.extract_lane(sums01, 0) + f64x2.extract_lane(sums01, 1) +
    (f64x2.extract_lane(sums23, 0) + f64x2.extract_lane(sums23, 1))
  store<f64>(sum, load<f64>(sum) + block)
}
