/**
 * Aggregates a script's exact tensors, coordinate by coordinate. The f smallest and the f largest values are moved to the
 * nearest other one, and all are then averaged by size: a winsorised mean. With f = 0 that is FedAvg.
 * Without sizes, as in an agreement on models, they get the trimmed mean, whose contraction is proven.
 *
 * The result lies between honest values, also after rounding. So it keeps every sign, bound and zero that they share.
 */
import { cappedShares, completeSizes } from '../gar/rules/lenient.ts'
import type { BlockPass } from '../util/block-pass.ts'
import { blockReader, type Vector } from '../util/stored-data.ts'

const blockLength = 2 ** 14

interface ExactMeanInput {
  /** At least 2f+1. */
  readonly vectors: readonly Vector[]
  readonly f: number
  readonly sizes: readonly number[] | undefined
  /** The coordinates `start` to `end - 1` of `into` receive the result. */
  readonly start: number
  readonly end: number
  readonly into: Float32Array
}

/** Returns the squared distance of each vector from the result. */
export const exactMeanPass: BlockPass<ExactMeanInput, Float64Array> = {
  name: 'exact mean',
  *run({ vectors, f, sizes, start, end, into }) {
    const shares = sizes && cappedShares(completeSizes(sizes, vectors.length), f)
    const readers = vectors.map((vector) => blockReader(vector, Math.min(blockLength, end - start)))
    const squared = new Float64Array(vectors.length)
    for (let from = start; from < end; from += blockLength) {
      const rows = readers.map((read) => read(from))
      averageBlock(rows, shares, f, into.subarray(from, Math.min(end, from + blockLength)), squared)
      yield
    }
    return squared
  },
}

function averageBlock(
  rows: readonly Float32Array[],
  shares: Float64Array | undefined,
  f: number,
  into: Float32Array,
  squared: Float64Array,
): void {
  const n = rows.length
  const [column, sorted] = [new Float64Array(n), new Float64Array(n)]
  for (let k = 0; k < into.length; k++) {
    for (let j = 0; j < n; j++) {
      const value = (rows[j] as Float32Array)[k] as number
      column[j] = value
      insertSorted(sorted, j, value)
    }
    const low = sorted[f] as number
    const high = sorted[n - 1 - f] as number
    let mean = 0
    if (shares === undefined) for (let j = f; j < n - f; j++) mean += (sorted[j] as number) / (n - 2 * f)
    else
      for (let j = 0; j < n; j++)
        mean += (shares[j] as number) * Math.min(high, Math.max(low, column[j] as number))
    // The error of the float64 sum is too small to carry a float32 past `low` or `high`.
    const result = Math.fround(mean)
    into[k] = result
    for (let j = 0; j < n; j++) {
      const distance = (column[j] as number) - result
      squared[j] = (squared[j] as number) + distance * distance
    }
  }
}

/** Inserts `value` among the first `count` values of `sorted`. */
function insertSorted(sorted: Float64Array, count: number, value: number): void {
  let at = count
  for (; at > 0 && (sorted[at - 1] as number) > value; at--) sorted[at] = sorted[at - 1] as number
  sorted[at] = value
}
