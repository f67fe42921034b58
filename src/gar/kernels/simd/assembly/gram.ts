/**
 * The inner products and distances of the differences `minuend - row`, with the order of additions that `Kernels.reduce` specifies.
 *
 * Of each four coordinates, the first two go to the partial sums s0 and s1, and the others to s2 and s3. These halves
 * are independent, so they are computed one after the other. A product then needs one register instead of two, and
 * eight or ten products share their loads.
 */
import { widenLower, widenUpper } from './lanes'

/** The size of a block of float32 values. */
export const blockBytes: usize = 4096
/** The loops take turns on parts of a block, so that their working memory stays in the first-level cache. */
export const partBytes: usize = 512
/** An odd number of cache lines, so that rows do not evict each other. */
const stride: usize = partBytes + 64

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
  clearSums(sums01, 2 * line * padded)
  for (const end = at + blockBytes; at < end; at += partBytes) {
    for (let i: i32 = 0; i < count; i += 4)
      widenFour(minuend + at, rows + 4 * i, count - i, at, lower + stride * i, upper + stride * i)
    multiplyRows(lower, count, sums01, line)
    multiplyRows(upper, count, sums23, line)
  }
  for (let i: i32 = 0; i < count; i++)
    for (let j = i; j < count; j++)
      addPartialSums(sums + 8 * (count * i + j), sums01 + line * i + 16 * j, sums23 + line * i + 16 * j)
}

export function clearSums(sums: usize, bytes: usize): void {
  for (const end = sums + bytes; sums < end; sums += 16) v128.store(sums, f64x2.splat(0))
}

/** Adds the four partial sums of a block, which lie at `s01` and `s23`, to the value at `sum`. */
// @ts-expect-error: decorator
@inline
export function addPartialSums(sum: usize, s01: usize, s23: usize): void {
  const block = load<f64>(s01) + load<f64>(s01, 8) + (load<f64>(s23) + load<f64>(s23, 8))
  store<f64>(sum, load<f64>(sum) + block)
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
  for (let k: usize = 0; k < partBytes; k += 16, lower += 16, upper += 16) {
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

/** For all rows i <= j, adds to the two partial sums at `out + line * i + 16 * j`. */
function multiplyRows(wide: usize, count: i32, out: usize, line: usize): void {
  for (let i: i32 = 0; i < count; i += 4) {
    multiplyAmongFour(wide + stride * i, out + line * i + 16 * i, line)
    for (let j = i + 4; j < count; j += 2)
      multiplyFourByTwo(wide + stride * i, wide + stride * j, out + line * i + 16 * j, line)
  }
}

function multiplyAmongFour(four: usize, out: usize, line: usize): void {
  let aa = v128.load(out), ab = v128.load(out, 16), ac = v128.load(out, 32), ad = v128.load(out, 48)
  let bb = v128.load(out + line, 16), bc = v128.load(out + line, 32), bd = v128.load(out + line, 48)
  let cc = v128.load(out + 2 * line, 32), cd = v128.load(out + 2 * line, 48), dd = v128.load(out + 3 * line, 48)
  for (const end = four + partBytes; four < end; four += 16) {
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
  let ax = v128.load(out), ay = v128.load(out, 16)
  let bx = v128.load(out + line), by = v128.load(out + line, 16)
  let cx = v128.load(out + 2 * line), cy = v128.load(out + 2 * line, 16)
  let dx = v128.load(out + 3 * line), dy = v128.load(out + 3 * line, 16)
  for (const end = four + partBytes; four < end; four += 16, two += 16) {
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

/**
 * Adds the squared distances of four rows from the part at `point` to their partial sums at `out`. The rows at `four`
 * take turns after each register. In this loop of their own, all sums stay in registers.
 */
export function addDistancesOfFour(four: usize, point: usize, out: usize): void {
  let a01 = v128.load(out, 0), a23 = v128.load(out, 16)
  let b01 = v128.load(out, 32), b23 = v128.load(out, 48)
  let c01 = v128.load(out, 64), c23 = v128.load(out, 80)
  let d01 = v128.load(out, 96), d23 = v128.load(out, 112)
  for (const end = point + partBytes; point < end; point += 16, four += 64) {
    const lower = widenLower(v128.load64_zero(point)), upper = widenLower(v128.load64_zero(point, 8))
    a01 = plusSquaredGap(a01, lower, v128.load64_zero(four, 0))
    a23 = plusSquaredGap(a23, upper, v128.load64_zero(four, 8))
    b01 = plusSquaredGap(b01, lower, v128.load64_zero(four, 16))
    b23 = plusSquaredGap(b23, upper, v128.load64_zero(four, 24))
    c01 = plusSquaredGap(c01, lower, v128.load64_zero(four, 32))
    c23 = plusSquaredGap(c23, upper, v128.load64_zero(four, 40))
    d01 = plusSquaredGap(d01, lower, v128.load64_zero(four, 48))
    d23 = plusSquaredGap(d23, upper, v128.load64_zero(four, 56))
  }
  storeTwo(out, a01, a23)
  storeTwo(out + 32, b01, b23)
  storeTwo(out + 64, c01, c23)
  storeTwo(out + 96, d01, d23)
}

// @ts-expect-error: decorator
@inline
function plusSquaredGap(sum: v128, wide: v128, narrow: v128): v128 {
  const gap = f64x2.sub(wide, widenLower(narrow))
  return plusProduct(sum, gap, gap)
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
