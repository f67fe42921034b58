/** The form of a rule that protocols provide, and that attacks try their vectors on. */

export type FloatVector = Float32Array | Float64Array

/** A rule as attacks call it: combines vectors of equal length into one. Forged vectors may be float64. */
export interface AttackedRule {
  (vectors: readonly FloatVector[], sizes?: readonly number[]): ArrayLike<number>
  /** For a rule that remembers rounds: ends a round with these vectors. Calls of the rule itself are only trials. */
  readonly remember?: (vectors: readonly Float32Array[]) => void
}

/**
 * Adapts a float32 rule so that it also accepts the float64 vectors that attacks compute. These vectors are rounded to
 * float32 first, as they would be when they are sent.
 */
export function roundingAggregate(
  rule: (vectors: readonly Float32Array[], sizes?: readonly number[]) => Float32Array,
): AttackedRule {
  const rounded = (one: FloatVector) => (one instanceof Float32Array ? one : Float32Array.from(one))
  return (vectors, sizes) => rule(vectors.map(rounded), sizes)
}
