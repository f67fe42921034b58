/** Conversions between four float32 lanes and two registers of float64 lanes, and checks for finite values. */

/** Converts lanes 0 and 1 to float64. */
// @ts-expect-error: decorator
@inline
export function widenLower(x: v128): v128 {
  return f64x2.promote_low_f32x4(x)
}

/** Converts lanes 2 and 3 to float64. */
// @ts-expect-error: decorator
@inline
export function widenUpper(x: v128): v128 {
  return f64x2.promote_low_f32x4(i64x2.shuffle(x, x, 1, 1))
}

/** Loads two consecutive float32 values, and converts them to float64. */
// @ts-expect-error: decorator
@inline
export function loadWide(pointer: usize): v128 {
  return f64x2.promote_low_f32x4(v128.load64_zero(pointer))
}

/** Rounds two registers of float64 lanes to one register of four float32 lanes. */
// @ts-expect-error: decorator
@inline
export function narrow(lower: v128, upper: v128): v128 {
  return i64x2.shuffle(f32x4.demote_f64x2_zero(lower), f32x4.demote_f64x2_zero(upper), 0, 2)
}

/**
 * Stores four values in the array at `out`: two from `lower`, then two from `upper`.
 *
 * @param k where to store them, as a byte offset into a float32 array. For a float64 array, the function doubles it
 * @param wide true if the array holds float64, false if it holds float32
 */
// @ts-expect-error: decorator
@inline
export function put(out: usize, k: usize, lower: v128, upper: v128, wide: bool): void {
  if (wide) {
    v128.store(out + 2 * k, lower)
    v128.store(out + 2 * k, upper, 16)
  } else {
    v128.store(out + k, narrow(lower, upper))
  }
}

/**
 * Drops the sign bit by shifting left by one. Compared as unsigned integers, the results sort by absolute value, with
 * NaN above infinity.
 */
// @ts-expect-error: decorator
@inline
export function withoutSign(x: v128): v128 {
  return i32x4.add(x, x)
}

/**
 * Returns true if no infinity or NaN has been seen.
 *
 * @param greatest the running maximum that the function `greater` has collected
 */
// @ts-expect-error: decorator
@inline
export function allFinite(greatest: v128): bool {
  // Only infinity and NaN have all eight exponent bits set.
  return !v128.any_true(i32x4.ge_u(greatest, i32x4.splat(0xff000000)))
}

/**
 * Updates the running maximum `greatest` with the four floats in `x`, lane by lane. The floats' bit patterns are
 * compared as unsigned integers, without the sign. This comparison ranks infinity and NaN above all finite values. So
 * they stay in the maximum, where `allFinite` finds them afterwards.
 */
// @ts-expect-error: decorator
@inline
export function greater(greatest: v128, x: v128): v128 {
  return i32x4.max_u(greatest, withoutSign(x))
}

/** Returns the largest absolute value that the function `greater` has collected. */
// @ts-expect-error: decorator
@inline
export function sizeOfGreatest(seen: v128): f32 {
  const ofPairs = i32x4.max_u(seen, i32x4.shuffle(seen, seen, 2, 3, 0, 1))
  const ofAll = i32x4.max_u(ofPairs, i32x4.shuffle(ofPairs, ofPairs, 1, 0, 3, 2))
  return reinterpret<f32>(i32x4.extract_lane(ofAll, 0) >>> 1)
}

// @ts-expect-error: decorator
@inline
export function sumOfLanes(x: v128): f32 {
  return f32x4.extract_lane(x, 0) + f32x4.extract_lane(x, 1) + f32x4.extract_lane(x, 2) + f32x4.extract_lane(x, 3)
}
