/** Runs an aggregation rule synchronously on the calling thread. */
import type { Combination, ExtraInputs, Mix, Reduction } from './gar.ts'
import { notFiniteError } from './inputs.ts'
import { defaultKernels } from './kernels/default-kernels.ts'
import { type Kernels, type Rows, stripeLength } from './kernels/kernels.ts'
import {
  type CombinationPass,
  distanceCount,
  mirrorDistances,
  type Plan,
  type ReductionPass,
} from './plan.ts'

export interface RunInputs extends Pick<ExtraInputs, 'start' | 'valid'> {
  /** The n input vectors, each with d coordinates. */
  readonly vectors: readonly Float32Array[]
  /** @default `defaultKernels()` */
  readonly kernels?: Kernels | undefined
  /** Receives the result. It must be as long as an input vector. @default a new vector */
  readonly into?: Float32Array | undefined
}

/**
 * Aggregates the input vectors into one vector of the same length. `plan` is the rule with its pre-aggregators.
 *
 * @throws GAR_NOT_FINITE
 */
export function runPlan(plan: Plan, inputs: RunInputs): Float32Array {
  const { kernels = defaultKernels() } = inputs
  let checked = false
  let pass = plan.next()
  while (pass.done !== true) {
    const sums = reducePass(kernels, pass.value, rowsOfPass(inputs, pass.value, checked))
    checked = true
    pass = plan.next(sums)
  }
  return runLastPass(pass.value, inputs, checked)
}

/**
 * Computes the aggregated vector that `pass` describes.
 *
 * @param checked true if the values are known to be finite
 * @throws GAR_NOT_FINITE
 */
export function runLastPass(pass: CombinationPass, inputs: RunInputs, checked: boolean): Float32Array {
  const { kernels = defaultKernels(), into } = inputs
  return combineRows(kernels, pass.combination, rowsOfPass(inputs, pass, checked), into)
}

/**
 * Runs a pre-aggregator on the input vectors, and returns its output vectors. There may be fewer outputs than inputs.
 *
 * @throws GAR_NOT_FINITE
 */
export function runPreAggregator(
  stage: Generator<Reduction, Mix, Float64Array>,
  { vectors, kernels = defaultKernels() }: RunInputs,
): Float32Array[] {
  let request = stage.next()
  while (request.done !== true) request = stage.next(reduceVectors(request.value, { vectors, kernels }))
  return combinationsOf(request.value).map((combination) =>
    combineRows(kernels, combination, { vectors, mixes: [] }),
  )
}

/** Returns how to compute each output vector of a pre-aggregator: as a mean or a weighted sum of the inputs. */
function combinationsOf(mix: Mix): Combination[] {
  if (mix.kind === 'means') return mix.of.map((positions) => ({ kind: 'mean', positions }))
  return Array.from(mix.by, (_, i) => ({
    kind: 'weighted',
    weights: mix.by.map((factor, j) => (i === j ? factor : 0)),
  }))
}

/**
 * Computes the squared distances that `reduction` asks for. Distances between all pairs of vectors form a square
 * matrix, stored row by row. Distances to a point are one value for each vector.
 */
export function reduceVectors(
  reduction: Reduction,
  { vectors, kernels = defaultKernels() }: RunInputs,
): Float64Array {
  const pass = { reduction, mixes: [], rows: vectors.length, withStart: false }
  return reducePass(kernels, pass, { vectors, mixes: [] })
}

/**
 * Bundles the vectors and options that the kernels need to read through the vectors once.
 *
 * @param checked true if the values are known to be finite. The kernels then do not test for NaN and infinity
 */
function rowsOfPass(
  { vectors, start, valid }: RunInputs,
  { mixes, withStart }: Pick<ReductionPass, 'mixes' | 'withStart'>,
  checked: boolean,
): Rows {
  return {
    vectors: withStart && start !== undefined ? [...vectors, start] : vectors,
    mixes,
    checked,
    ...(valid === undefined ? {} : { valid }),
  }
}

function combineRows(
  kernels: Kernels,
  combination: Combination,
  rows: Rows,
  result: Float32Array = new Float32Array(dimension(rows.vectors)),
): Float32Array {
  if (!kernels.combine(combination, rows, 0, result.length, result)) throw notFiniteError(rows.vectors)
  return result
}

function reducePass(kernels: Kernels, pass: ReductionPass, rows: Rows): Float64Array {
  const d = dimension(rows.vectors)
  const total = new Float64Array(distanceCount(pass))
  const stripe = new Float64Array(total.length)
  for (let from = 0; from < d; from += stripeLength) {
    stripe.fill(0)
    if (!kernels.reduce(pass.reduction, rows, from, Math.min(from + stripeLength, d), stripe))
      throw notFiniteError(rows.vectors)
    for (let i = 0; i < total.length; i++) total[i] = (total[i] as number) + (stripe[i] as number)
  }
  return mirrorDistances(pass, total)
}

function dimension(vectors: readonly Float32Array[]): number {
  return vectors[0]?.length ?? 0
}
