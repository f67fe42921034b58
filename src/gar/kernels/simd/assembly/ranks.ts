/**
 * Kernels for rules such as the median. For each coordinate, they sort the values across the vectors, and average some
 * of them. These functions work for any number of vectors. `rank-kernels` has faster functions for few vectors.
 */
import { allFinite, greater, loadWide, narrow } from './lanes'

/**
 * Copies the rows to `out`, `stride` bytes apart, and sorts each column of the copy. Returns whether all values are
 * finite. For speed, the copy should fit into the L1 cache.
 *
 * @param network the address of a sorting network: a list of pairs of row indices to compare and swap
 * @param comparators the number of pairs in the list
 */
export function sortBy(
  network: usize,
  comparators: i32,
  rows: usize,
  count: i32,
  at: usize,
  bytes: usize,
  out: usize,
  stride: usize,
): bool {
  let seen = i32x4.splat(0)
  for (let i: i32 = 0; i < count; i++) {
    const row = load<usize>(rows + 4 * i) + at
    const copied = out + stride * i
    for (let k: usize = 0; k < bytes; k += 16) {
      const x = v128.load(row + k)
      seen = greater(seen, x)
      v128.store(copied + k, x)
    }
  }
  for (const end = network + 8 * comparators; network < end; network += 8) {
    const low = out + stride * load<usize>(network)
    const high = out + stride * load<usize>(network, 4)
    for (let k: usize = 0; k < bytes; k += 64) {
      exchange(low + k, high + k)
      exchange(low + k + 16, high + k + 16)
      exchange(low + k + 32, high + k + 32)
      exchange(low + k + 48, high + k + 48)
    }
  }
  return allFinite(seen)
}

// @ts-expect-error: decorator
@inline
function exchange(low: usize, high: usize): void {
  const a = v128.load(low)
  const b = v128.load(high)
  v128.store(low, f32x4.pmin(a, b))
  v128.store(high, f32x4.pmax(b, a))
}

/** Limits the row `out` in place to the interval between the rows `low` and `high`. NaN becomes `low`, and -0 +0. */
export function clamp(low: usize, high: usize, bytes: usize, out: usize): void {
  const zero = f32x4.splat(0)
  for (let k: usize = 0; k < bytes; k += 16) {
    const raised = f32x4.pmax(v128.load(low + k), v128.load(out + k))
    v128.store(out + k, f32x4.add(f32x4.pmin(raised, v128.load(high + k)), zero))
  }
}

/**
 * Computes, for each coordinate, the mean of the `keep` values nearest to a centre, such as the median.
 *
 * A window of `keep` values slides upwards over the sorted values. It moves on while the entering value is strictly
 * nearer to the centre than the leaving one.
 *
 * @param sorted `count` rows, `stride` bytes apart, with each column sorted
 * @param from the centre is the mean of rows `from` to `to` - 1
 * @param masks scratch memory of 32 * (count - keep) bytes
 */
export function nearestMean(
  sorted: usize,
  stride: usize,
  count: i32,
  from: i32,
  to: i32,
  keep: i32,
  bytes: usize,
  masks: usize,
  out: usize,
): void {
  const centreShares = f64x2.splat(1 / <f64>(to - from))
  const shares = f64x2.splat(1 / <f64>keep)
  const ahead = stride * keep
  for (let k: usize = 0; k < bytes; k += 16) {
    let centre = f64x2.splat(0), centreToo = centre
    for (let rank = from, value = sorted + stride * from + k; rank < to; rank++, value += stride) {
      centre = f64x2.add(centre, loadWide(value))
      centreToo = f64x2.add(centreToo, loadWide(value + 8))
    }
    centre = f64x2.mul(centre, centreShares)
    centreToo = f64x2.mul(centreToo, centreShares)
    let sum = f64x2.splat(0), sumToo = sum
    let value = sorted + k
    let rank: i32 = 0
    // Ranks that are averaged unless they are replaced. From rank `keep` on, they must also have replaced
    // another rank.
    for (; rank + keep < count; rank++, value += stride) {
      let x = loadWide(value)
      let y = loadWide(value + 8)
      const leaves = hasLeft(x, loadWide(value + ahead), centre)
      const leavesToo = hasLeft(y, loadWide(value + ahead + 8), centreToo)
      v128.store(masks + 32 * rank, leaves)
      v128.store(masks + 32 * rank, leavesToo, 16)
      if (rank >= keep) {
        x = v128.and(x, v128.load(masks + 32 * (rank - keep)))
        y = v128.and(y, v128.load(masks + 32 * (rank - keep), 16))
      }
      sum = f64x2.add(sum, v128.andnot(x, leaves))
      sumToo = f64x2.add(sumToo, v128.andnot(y, leavesToo))
    }
    // Ranks that are always averaged.
    for (; rank < keep; rank++, value += stride) {
      sum = f64x2.add(sum, loadWide(value))
      sumToo = f64x2.add(sumToo, loadWide(value + 8))
    }
    // Ranks that are averaged only if they have replaced another rank.
    for (let mask = masks + 32 * (rank - keep); rank < count; rank++, value += stride, mask += 32) {
      sum = f64x2.add(sum, v128.and(loadWide(value), v128.load(mask)))
      sumToo = f64x2.add(sumToo, v128.and(loadWide(value + 8), v128.load(mask, 16)))
    }
    v128.store(out + k, narrow(f64x2.mul(sum, shares), f64x2.mul(sumToo, shares)))
  }
}

// @ts-expect-error: decorator
@inline
function hasLeft(value: v128, other: v128, centre: v128): v128 {
  return f64x2.gt(f64x2.sub(centre, value), f64x2.sub(other, centre))
}
