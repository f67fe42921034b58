/**
 * The types of gradient aggregation rules (GARs). A rule computes one vector from n vectors of length d, of which at
 * most f are arbitrary. `rule-table.ts` lists the rules by name.
 *
 * A rule is a generator that never reads coordinates. It yields a `Reduction`, for example a request for all pairwise
 * distances, and gets the sums back. At the end it returns a `Decision`: how each coordinate of the result is computed.
 * So the same rule runs on arrays, on several threads, and on vectors that do not fit into memory.
 */
import type { Random } from '../util/prng.ts'

/**
 * A rule: computes one vector from n vectors. It yields requests for sums over all coordinates, such as the squared
 * distances between the vectors, and gets the sums back as float64.
 *
 * A rule that selects inputs must break ties by the lowest position. Callers sort the vectors by the sender's peer id,
 * so peers with the same vectors compute the same bits.
 */
export type Rule = (context: StageContext) => Generator<Reduction, Decision, Float64Array>

/** Transforms the vectors before a rule runs, as `nnm` does in `nnm>trmean`. It may change the number of vectors. */
export type PreAggregator = (context: StageContext) => Generator<Reduction, Mix, Float64Array>

/**
 * A rule or pipeline that is ready to run: [n][d] to [d]. The inputs must be finite, and sorted by the
 * senders' peer ids. The function never writes to the inputs. The result depends on the arguments alone, to
 * the bit.
 */
export type AggregateFunction = (
  vectors: readonly Float32Array[],
  f: number,
  given?: ExtraInputs,
  /**
   * The vector [d] that receives the result and is returned. Pass one to save time: allocating a new vector takes as
   * long as reading the inputs.
   */
  into?: Float32Array,
) => Float32Array

/** Inputs that some rules need besides the vectors. Other rules ignore them. */
export interface ExtraInputs extends Pick<StageContext, 'own' | 'random'> {
  /** The starting point of centeredclipping: [d]. */
  readonly start?: Float32Array | undefined
  /**
   * One bitmap for each vector, for average-nan and median-nan. Bit k % 8 of byte k / 8 is 1 if coordinate k is
   * present.
   */
  readonly valid?: readonly Uint8Array[] | undefined
}

/** The arguments of a stage: a rule or a pre-aggregator. */
export interface StageContext {
  /** Number of rows that this stage gets. Rows are the input vectors, or the outputs of the previous stage. */
  readonly n: number
  /** The largest number of rows that may be Byzantine. */
  readonly f: number
  /** Position of the caller's own vector, for rules that trust it (monna). */
  readonly own?: number | undefined
  /** True if an extra row follows the n vectors: the point from which centeredclipping starts to iterate. */
  readonly hasStart?: boolean
  /**
   * Source of random numbers, for example for the permutation of bucketing. Peers that need equal results
   * must use the same seed.
   */
  readonly random?: Random | undefined
  /**
   * Draws a standard normal direction [d] from `random` and projects the inputs on it. Only `smea-power1` and
   * `caf:powerIters=1` use projections, to reproduce published runs.
   */
  readonly drawProjection?: (() => Projection) | undefined
}

/** The projections of the inputs on a direction r. */
export interface Projection {
  /** The dot product of each input with the direction of the projection: [n]. */
  readonly products: Float64Array
  /** The Euclidean length of the direction on which the inputs were projected. */
  readonly length: number
}

/** A request for sums over all coordinates: one sum for each row x_i, or for each pair of rows. */
export type Reduction =
  /** |x_i - x_j|^2 for all pairs: [n * n], row by row, symmetric, zeros on the diagonal. */
  | { readonly kind: 'squared-distances' }
  /** |x_i - p|^2 for every row, where p is `point`: [n]. */
  | { readonly kind: 'squared-distances-to'; readonly point: Point }

/**
 * A recipe for a point, such as the median of the rows, to which a rule measures distances. The point is never stored:
 * each coordinate is computed in float64 when it is needed.
 */
export type Point =
  | { readonly kind: 'zero' }
  /** In each coordinate, the mean of `sortedValues.slice(from, to)`: a median or a trimmed mean. */
  | { readonly kind: 'ranks'; readonly from: number; readonly to: number }
  /** The weighted sum of the rows, added in the order of the rows. */
  | { readonly kind: 'weights'; readonly weights: Float64Array }

/** How a pre-aggregator computes new rows from old rows, coordinate by coordinate. Each value is rounded to float32. */
export type Mix =
  /**
   * New row i is the mean of the old rows at the positions `of[i]`, summed in this order in float64.
   *
   * `regroups` is true if the new rows stand for groups of members, as in bucketing. No row then counts as the caller's
   * own vector.
   */
  | { readonly kind: 'means'; readonly of: readonly (readonly number[])[]; readonly regroups?: true }
  /** New row i is old row i times `by[i]`. */
  | { readonly kind: 'scales'; readonly by: Float64Array }

/**
 * How each coordinate of the result is computed from the rows' values at that coordinate. Sums are float64, the result
 * is float32.
 */
export type Decision = Combination & {
  /**
   * Transformations of the rows that run after the rule has decided, and before the rows are combined into the result.
   * Bulyan uses them to keep only the rows that its first phase selected.
   */
  readonly after?: readonly Mix[]
  /** The score of each row, which `explain` reports. The lowest score is best. */
  readonly scores?: Float64Array
}

export type Combination =
  /** An exact copy of the row at `position`. */
  | { readonly kind: 'copy'; readonly position: number }
  /** The mean of the rows at `positions`, summed in this order. */
  | { readonly kind: 'mean'; readonly positions: readonly number[] }
  /** The weighted sum of the rows, added in the order of the rows. */
  | { readonly kind: 'weighted'; readonly weights: Float64Array }
  /** In each coordinate, the mean of `sortedValues.slice(from, to)`. */
  | { readonly kind: 'rank-mean'; readonly from: number; readonly to: number }
  /**
   * In each coordinate, the mean of the `keep` values nearest to a centre. The centre is the mean of
   * `sortedValues.slice(from, to)`. If two values are equally near, the smaller is kept. The kept values are summed
   * from the smallest up.
   */
  | { readonly kind: 'nearest-mean'; readonly from: number; readonly to: number; readonly keep: number }
  /** The mean of the values that are not missing, or 0 if all are missing. */
  | { readonly kind: 'mean-of-valid' }
  /** The median of the values that are not missing, or 0 if all are missing. */
  | { readonly kind: 'median-of-valid'; readonly even: 'mean-of-middles' | 'lower' | 'upper' }
