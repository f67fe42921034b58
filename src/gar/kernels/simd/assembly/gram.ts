/**
 * The inner products of the differences `minuend - row`, with the order of additions that `Kernels.reduce` specifies.
 *
 * Of each four coordinates, the first two go to the partial sums s0 and s1, and the others to s2 and s3. These halves
 * are independent, so they are computed one after the other. A product then needs one register instead of two, and
 * eight or ten products share their loads.
 */
import { widenLower, widenUpper } from './lanes'

/** The size of a block of float32 values, and so of half a block of float64 values. */
const blockBytes: usize = 4096
/** An odd number of cache lines, so that rows do not evict each other. */
const stride: usize = 4160

/** The size of the memory `work` for `count` rows. */
export function gramWorkBytes(count: i32): usize {
  const padded = (count + 3) & ~3
  return 2 * padded * (stride + 16 * padded)
}

/** For all rows i <= j, adds their product in the block at the offset `at` to sums[i * count + j]. */
export function addGramOfDifferences(rows: usize, count: i32, minuend: usize, at: usize, work: usize, sums: usize): void {
  // The products of the padding rows are never read.
  const padded = (count + 3) & ~3
  const line: usize = 16 * padded
  const lower = work, upper = lower + stride * padded
  const sums01 = upper + stride * padded, sums23 = sums01 + line * padded
  for (let i: i32 = 0; i < count; i += 4)
    widenFour(minuend + at, rows + 4 * i, count - i, at, lower + stride * i, upper + stride * i)
  multiplyRows(lower, count, sums01, line)
  multiplyRows(upper, count, sums23, line)
  for (let i: i32 = 0; i < count; i++)
    for (let j = i; j < count; j++) {
      const first = sums01 + line * i + 16 * j, second = sums23 + line * i + 16 * j
      const block = load<f64>(first) + load<f64>(first, 8) + (load<f64>(second) + load<f64>(second, 8))
      const sum = sums + 8 * (count * i + j)
      store<f64>(sum, load<f64>(sum) + block)
    }
}

/**
 * Widens the next four of `count` differences. The last row stands in for missing ones. The rows come from main memory,
 * and reading them side by side lets the CPU wait for all four at once.
 */
function widenFour(minuend: usize, rows: usize, count: i32, at: usize, lower: usize, upper: usize): void {
  const a = load<usize>(rows) + at
  const b = load<usize>(rows + 4 * min(1, count - 1)) + at
  const c = load<usize>(rows + 4 * min(2, count - 1)) + at
  const d = load<usize>(rows + 4 * min(3, count - 1)) + at
  for (let k: usize = 0; k < blockBytes; k += 16, lower += 16, upper += 16) {
    const origin = v128.load(minuend + k)
    const w = f32x4.sub(origin, v128.load(a + k)), x = f32x4.sub(origin, v128.load(b + k))
    const y = f32x4.sub(origin, v128.load(c + k)), z = f32x4.sub(origin, v128.load(d + k))
    storeInRows(lower, widenLower(w), widenLower(x), widenLower(y), widenLower(z))
    storeInRows(upper, widenUpper(w), widenUpper(x), widenUpper(y), widenUpper(z))
  }
}

// @ts-expect-error: decorator
@inline
function storeInRows(wide: usize, a: v128, b: v128, c: v128, d: v128): void {
  v128.store(wide, a)
  v128.store(wide, b, stride)
  v128.store(wide, c, 2 * stride)
  v128.store(wide, d, 3 * stride)
}

/** Writes two partial sums for all rows i <= j to `out + line * i + 16 * j`. */
function multiplyRows(wide: usize, count: i32, out: usize, line: usize): void {
  for (let i: i32 = 0; i < count; i += 4) {
    multiplyAmongFour(wide + stride * i, out + line * i + 16 * i, line)
    for (let j = i + 4; j < count; j += 2)
      multiplyFourByTwo(wide + stride * i, wide + stride * j, out + line * i + 16 * j, line)
  }
}

function multiplyAmongFour(four: usize, out: usize, line: usize): void {
  let aa = f64x2.splat(0), ab = aa, ac = aa, ad = aa, bb = aa, bc = aa, bd = aa, cc = aa, cd = aa, dd = aa
  for (const end = four + blockBytes; four < end; four += 16) {
    const a = v128.load(four), b = v128.load(four, stride), c = v128.load(four, 2 * stride)
    aa = plusProduct(aa, a, a)
    ab = plusProduct(ab, a, b)
    ac = plusProduct(ac, a, c)
    bb = plusProduct(bb, b, b)
    bc = plusProduct(bc, b, c)
    cc = plusProduct(cc, c, c)
    const d = v128.load(four, 3 * stride)
    ad = plusProduct(ad, a, d)
    bd = plusProduct(bd, b, d)
    cd = plusProduct(cd, c, d)
    dd = plusProduct(dd, d, d)
  }
  storeTwo(out, aa, ab)
  storeTwo(out + 32, ac, ad)
  v128.store(out + line + 16, bb)
  storeTwo(out + line + 32, bc, bd)
  storeTwo(out + 2 * line + 32, cc, cd)
  v128.store(out + 3 * line + 48, dd)
}

function multiplyFourByTwo(four: usize, two: usize, out: usize, line: usize): void {
  let ax = f64x2.splat(0), ay = ax, bx = ax, by = ax, cx = ax, cy = ax, dx = ax, dy = ax
  for (const end = four + blockBytes; four < end; four += 16, two += 16) {
    const x = v128.load(two), y = v128.load(two, stride)
    const a = v128.load(four)
    ax = plusProduct(ax, a, x)
    ay = plusProduct(ay, a, y)
    const b = v128.load(four, stride)
    bx = plusProduct(bx, b, x)
    by = plusProduct(by, b, y)
    const c = v128.load(four, 2 * stride)
    cx = plusProduct(cx, c, x)
    cy = plusProduct(cy, c, y)
    const d = v128.load(four, 3 * stride)
    dx = plusProduct(dx, d, x)
    dy = plusProduct(dy, d, y)
  }
  storeTwo(out, ax, ay)
  storeTwo(out + line, bx, by)
  storeTwo(out + 2 * line, cx, cy)
  storeTwo(out + 3 * line, dx, dy)
}

// @ts-expect-error: decorator
@inline
function plusProduct(sum: v128, x: v128, y: v128): v128 {
  return f64x2.add(sum, f64x2.mul(x, y))
}

// @ts-expect-error: decorator
@inline
function storeTwo(out: usize, first: v128, second: v128): void {
  v128.store(out, first)
  v128.store(out, second, 16)
}
