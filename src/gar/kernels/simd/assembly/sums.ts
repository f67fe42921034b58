/**
 * Adds up vectors (rows) in float64, always from the first row to the last. `rows` is a table of pointers. `bytes` is
 * the size of a float32 row in bytes, a multiple of 64. Each row is read sequentially, so the processor can prefetch
 * it.
 */
import { allFinite, greater, loadWide, narrow, put, sizeOfGreatest, widenLower, widenUpper } from './lanes'

/**
 * Sets out[k] = share * (sum of row[k] over all rows). `out` holds float64 if `wide`, otherwise float32. Returns
 * whether all inputs are finite.
 */
export function mean(rows: usize, count: i32, bytes: usize, share: f64, out: usize, wide: bool): bool {
  const shares = f64x2.splat(share)
  const end = rows + 4 * count
  let seen = i32x4.splat(0)
  for (let k: usize = 0; k < bytes; k += 32) {
    let a = f64x2.splat(0),
      b = a,
      c = a,
      d = a
    for (let row = rows; row < end; row += 4) {
      const pointer = load<usize>(row) + k
      const x = v128.load(pointer)
      const y = v128.load(pointer, 16)
      seen = greater(greater(seen, x), y)
      a = f64x2.add(a, widenLower(x))
      b = f64x2.add(b, widenUpper(x))
      c = f64x2.add(c, widenLower(y))
      d = f64x2.add(d, widenUpper(y))
    }
    put(out, k, f64x2.mul(a, shares), f64x2.mul(b, shares), wide)
    put(out, k + 16, f64x2.mul(c, shares), f64x2.mul(d, shares), wide)
  }
  return allFinite(seen)
}

/** Like `mean`, for rows of float64. The result is float32. `bytes` is the size of the result in bytes. */
export function meanOfWide(rows: usize, count: i32, bytes: usize, share: f64, out: usize): void {
  const shares = f64x2.splat(share)
  const end = rows + 4 * count
  for (let k: usize = 0; k < bytes; k += 32) {
    let a = f64x2.splat(0),
      b = a,
      c = a,
      d = a
    for (let row = rows; row < end; row += 4) {
      const pointer = load<usize>(row) + 2 * k
      a = f64x2.add(a, v128.load(pointer))
      b = f64x2.add(b, v128.load(pointer, 16))
      c = f64x2.add(c, v128.load(pointer, 32))
      d = f64x2.add(d, v128.load(pointer, 48))
    }
    v128.store(out + k, narrow(f64x2.mul(a, shares), f64x2.mul(b, shares)))
    v128.store(out + k, narrow(f64x2.mul(c, shares), f64x2.mul(d, shares)), 16)
  }
}

/** Writes the weighted sum of the rows to `out`, as float64 if `wide`. Returns whether all input values are finite. */
export function weighted(
  rows: usize,
  count: i32,
  weights: usize,
  bytes: usize,
  out: usize,
  wide: bool,
): bool {
  let seen = i32x4.splat(0)
  for (let k: usize = 0; k < bytes; k += 32) {
    let a = f64x2.splat(0),
      b = a,
      c = a,
      d = a
    for (let i: i32 = 0; i < count; i++) {
      const pointer = load<usize>(rows + 4 * i) + k
      const weight = v128.load64_splat(weights + 8 * i)
      const x = v128.load(pointer)
      const y = v128.load(pointer, 16)
      seen = greater(greater(seen, x), y)
      a = f64x2.add(a, f64x2.mul(weight, widenLower(x)))
      b = f64x2.add(b, f64x2.mul(weight, widenUpper(x)))
      c = f64x2.add(c, f64x2.mul(weight, widenLower(y)))
      d = f64x2.add(d, f64x2.mul(weight, widenUpper(y)))
    }
    put(out, k, a, b, wide)
    put(out, k + 16, c, d, wide)
  }
  return allFinite(seen)
}

/** Sets out[k] = factor * row[k]. Multiplies in float64, and rounds the product to float32. */
export function scale(row: usize, factor: f64, bytes: usize, out: usize): void {
  const factors = f64x2.splat(factor)
  for (let k: usize = 0; k < bytes; k += 16) {
    const lower = f64x2.mul(factors, loadWide(row + k))
    const upper = f64x2.mul(factors, loadWide(row + k + 8))
    v128.store(out + k, narrow(lower, upper))
  }
}

/** Copies `row` to `out`, bit for bit. */
export function copy(row: usize, bytes: usize, out: usize): void {
  memory.copy(out, row, bytes)
}

/**
 * Copies `bytes` bytes from offset `at` of each row to the corresponding address in `copies`. `bytes` must be a
 * multiple of 64.
 */
export function gather(rows: usize, copies: usize, count: i32, at: usize, bytes: usize): void {
  for (const end = rows + 4 * count; rows < end; rows += 4, copies += 4) {
    const row = load<usize>(rows) + at
    const copied = load<usize>(copies)
    for (let k: usize = 0; k < bytes; k += 64) {
      const a = v128.load(row + k)
      const b = v128.load(row + k, 16)
      const c = v128.load(row + k, 32)
      const d = v128.load(row + k, 48)
      v128.store(copied + k, a)
      v128.store(copied + k, b, 16)
      v128.store(copied + k, c, 32)
      v128.store(copied + k, d, 48)
    }
  }
}

/** Whether all values of all rows are finite. */
export function areFinite(rows: usize, count: i32, bytes: usize): bool {
  const end = rows + 4 * count
  let seen = i32x4.splat(0),
    seenToo = seen
  for (let k: usize = 0; k < bytes; k += 64) {
    for (let row = rows; row < end; row += 4) {
      const pointer = load<usize>(row) + k
      seen = greater(greater(seen, v128.load(pointer)), v128.load(pointer, 16))
      seenToo = greater(greater(seenToo, v128.load(pointer, 32)), v128.load(pointer, 48))
    }
  }
  return allFinite(i32x4.max_u(seen, seenToo))
}

export function largestSize(row: usize, length: i32): f32 {
  let seen = i32x4.splat(0)
  for (const end = row + 4 * (length & ~3); row < end; row += 16) seen = greater(seen, v128.load(row))
  for (const end = row + 4 * (length & 3); row < end; row += 4) seen = greater(seen, v128.load32_zero(row))
  return sizeOfGreatest(seen)
}

/**
 * Prefetches the rows into the CPU cache, by reading one word of each cache line. The return value is meaningless: it
 * only keeps the compiler from removing the loop.
 */
export function touch(rows: usize, count: i32, bytes: usize): i32 {
  const end = rows + 4 * count
  let words = 0
  for (let k: usize = 0; k < bytes; k += 64) {
    for (let row = rows; row < end; row += 4) words |= load<i32>(load<usize>(row) + k)
  }
  return words
}

/**
 * Sums the float32 values at `pointer`. `bytes` is their total size, and must be a multiple of 128. Benchmarks use this
 * function to measure the memory bandwidth.
 */
export function sum(pointer: usize, bytes: usize): f32 {
  let a = f32x4.splat(0),
    b = a,
    c = a,
    d = a,
    e = a,
    f = a,
    g = a,
    h = a
  for (const end = pointer + bytes; pointer < end; pointer += 128) {
    a = f32x4.add(a, v128.load(pointer))
    b = f32x4.add(b, v128.load(pointer, 16))
    c = f32x4.add(c, v128.load(pointer, 32))
    d = f32x4.add(d, v128.load(pointer, 48))
    e = f32x4.add(e, v128.load(pointer, 64))
    f = f32x4.add(f, v128.load(pointer, 80))
    g = f32x4.add(g, v128.load(pointer, 96))
    h = f32x4.add(h, v128.load(pointer, 112))
  }
  a = f32x4.add(f32x4.add(f32x4.add(a, b), f32x4.add(c, d)), f32x4.add(f32x4.add(e, f), f32x4.add(g, h)))
  return (
    f32x4.extract_lane(a, 0) + f32x4.extract_lane(a, 1) + f32x4.extract_lane(a, 2) + f32x4.extract_lane(a, 3)
  )
}
