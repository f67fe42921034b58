/**
 * The types of gradient aggregation rules (GARs). A rule computes one vector from n vectors of length d, of which at
 * most f come from attackers. `rule-table.ts` lists the rules by name.
 *
 * A rule never reads the vectors itself. It is a generator that tells its caller what to compute:
 * - It yields requests (`Reduction`), such as "all pairwise squared distances", and gets the answers back.
 * - It returns a recipe for the result (`ResultRecipe`), such as "average vectors 0, 2 and 3".
 *
 * So the same rule runs on arrays, on several threads, and on vectors that do not fit into memory.
 */
import type { Random } from '../util/prng.ts'

/**
 * A rule decides how to combine n vectors into one. It is a generator that never reads the vectors. It yields requests
 * for squared distances: between all pairs of vectors, or from each vector to one point. The caller computes the
 * distances, and passes them back.
 *
 * Peers that have the same vectors must make the same choice, even if two vectors are equally good. Therefore callers
 * sort the vectors by the sender's peer id, and a rule must break ties by the lowest index.
 */
export type Rule = (context: StageContext) => Generator<Reduction, ResultRecipe, Float64Array>

/** Transforms the vectors before a rule runs, as `nnm` does in `nnm>trmean`. It may change the number of vectors. */
export type PreAggregator = (context: StageContext) => Generator<Reduction, Mix, Float64Array>

/**
 * A rule or pipeline that is ready to run. It combines vectors of equal length into one, and never writes to them. The
 * vectors must be finite, and sorted by the senders' peer ids. Equal arguments give the same result, bit for bit.
 */
export type AggregateFunction = (
  vectors: readonly Float32Array[],
  f: number,
  given?: ExtraInputs,
  /**
   * A vector to fill with the result and return. It must have the same length as each input. Reusing a vector is
   * faster, because allocating one takes as long as reading the inputs.
   */
  into?: Float32Array,
) => Float32Array

/** Inputs that some rules need besides the vectors. Other rules ignore them. */
export interface ExtraInputs extends Pick<StageContext, 'own' | 'random' | 'sizes'> {
  /** The vector from which the rule `centeredclipping` starts to iterate. It has the same length as each input. */
  readonly start?: Float32Array | undefined
  /**
   * For each vector, a bitmap of the coordinates that are present. Used by the rules `average-nan` and `median-nan`.
   * Coordinate k is present if bit `k % 8` of byte `floor(k / 8)` is set.
   */
  readonly valid?: readonly Uint8Array[] | undefined
}

/** The arguments of a stage. A stage is a rule or a pre-aggregator. */
export interface StageContext {
  /** Number of rows that this stage gets. Rows are the input vectors, or the outputs of the previous stage. */
  readonly n: number
  /** The largest number of vectors that may come from attackers. */
  readonly f: number
  /** The index of this member's own vector. Some rules, such as `monna`, use that vector as a trusted reference. */
  readonly own?: number | undefined
  /** For each vector, the number of records behind it, or 0 if that is unknown. Only the rule `lenient` uses them. */
  readonly sizes?: readonly number[] | undefined
  /** True if the n vectors are followed by one more: the starting point for the rule `centeredclipping`. */
  readonly hasStart?: boolean
  /**
   * Source of random numbers, for example for the permutation of bucketing. Peers that need equal results
   * must use the same seed.
   */
  readonly random?: Random | undefined
  /**
   * Draws a vector of standard normal numbers from `random`, and returns its dot product with each input. Only the
   * rules `smea-power1` and `caf:powerIters=1` need this function, to reproduce published runs.
   */
  readonly drawProjection?: (() => Projection) | undefined
}

/** The dot products of all input vectors with one random vector. */
export interface Projection {
  /** Entry i is the dot product of input vector i with the random vector. */
  readonly products: Float64Array
  /** The Euclidean norm of the random vector. */
  readonly length: number
}

/** The sums over all coordinates that a rule or pre-aggregator asks its caller to compute. */
export type Reduction =
  /** The squared distances between all n vectors, as a full n-by-n matrix. The pair (i, j) is at index i * n + j. */
  | { readonly kind: 'squared-distances' }
  /** The inner products of all n vectors, in the same layout. They give lengths and angles in a single pass. */
  | { readonly kind: 'inner-products' }
  /** The squared distance from each vector to `point`. */
  | { readonly kind: 'squared-distances-to'; readonly point: Point }

/**
 * Describes a point to which a rule measures distances, such as the median of the vectors. The point is never stored:
 * each coordinate is computed in float64 when it is needed.
 */
export type Point =
  | { readonly kind: 'zero' }
  /** A median or trimmed mean: sorts each coordinate's values, and averages those at indices `from` to `to` - 1. */
  | { readonly kind: 'ranks'; readonly from: number; readonly to: number }
  /** The weighted sum of the vectors, added first to last. */
  | { readonly kind: 'weights'; readonly weights: Float64Array }

/** A pre-aggregator's recipe for turning its input vectors into output vectors. Outputs are rounded to float32. */
export type Mix =
  /**
   * Each output vector is a mean of input vectors. `of[i]` lists the indices of the inputs to average for output i.
   * They are summed in that order, in float64.
   *
   * Normally output i replaces input i, so a member can still find its own vector by its index. `regroups` is true if
   * the indices lose this meaning. For example, `bucketing` shuffles the inputs and outputs one mean for each group.
   */
  | { readonly kind: 'means'; readonly of: readonly (readonly number[])[]; readonly regroups?: true }
  /** Output vector i is input vector i times `by[i]`. With `equalises`, all get one norm, so no factor is a penalty. */
  | { readonly kind: 'scales'; readonly by: Float64Array; readonly equalises?: true }

/**
 * A rule's return value: a recipe for combining the vectors, such as "average vectors 0, 2 and 3". The recipe is
 * applied to each coordinate separately. Sums are float64, and the result is float32.
 */
export type ResultRecipe = Combination & {
  /**
   * The vectors are combined only after these transformations have been applied to them, in order. For example, the
   * rule Bulyan uses a transformation to drop the vectors that it has not selected.
   */
  readonly after?: readonly Mix[]
  /** The score of each vector, which `explain` reports. The lowest score is best. */
  readonly scores?: Float64Array
}

export type Combination =
  /** An exact copy of the vector at `position`. */
  | { readonly kind: 'copy'; readonly position: number }
  /** The mean of the vectors at `positions`, summed in this order. */
  | { readonly kind: 'mean'; readonly positions: readonly number[] }
  /** The weighted sum of the vectors, added first to last. */
  | { readonly kind: 'weighted'; readonly weights: Float64Array }
  /** A median or trimmed mean: sorts each coordinate's values, and averages those at indices `from` to `to` - 1. */
  | { readonly kind: 'rank-mean'; readonly from: number; readonly to: number }
  /** Sorts each coordinate's values, and averages the two at indices `from` and `to` - 1. */
  | { readonly kind: 'rank-midpoint'; readonly from: number; readonly to: number }
  /**
   * For each coordinate:
   * 1. Sorts the values, and averages those at indices `from` to `to` - 1. This gives a centre, such as the median.
   * 2. Selects the `keep` values nearest to the centre. Ties go to the smaller value.
   * 3. Returns their mean, summed from the smallest up.
   */
  | { readonly kind: 'nearest-mean'; readonly from: number; readonly to: number; readonly keep: number }
  /** The mean of the values that are not missing, or 0 if all are missing. */
  | { readonly kind: 'mean-of-valid' }
  /** The median of the values that are not missing, or 0 if all are missing. */
  | { readonly kind: 'median-of-valid'; readonly even: 'mean-of-middles' | 'lower' | 'upper' }
  /**
   * The result of `combination`, limited in each coordinate to the interval from the (f+1)-th smallest to the (f+1)-th
   * largest of the first n input vectors, before any `Mix`. NaN becomes the lower end, and -0 becomes +0.
   */
  | { readonly kind: 'clamped'; readonly combination: Combination; readonly n: number; readonly f: number }
