/** Explains a result: the distances that the rule measured, its scores, and the weight of each input. */
import { type AggregateOptions, extraInputsOf, parseRuleOptions } from './aggregate.ts'
import type { Combination, Mix } from './gar.ts'
import { distancesFrom } from './matrix.ts'
import type { CombinationPass, Plan, ReductionPass } from './plan.ts'
import { type RunInputs, runLastPass, runPlan } from './run.ts'

export interface Explanation {
  /** The rule and its pre-aggregators as text in canonical form, such as `nnm>trmean`. */
  readonly rule: string
  /** The bound on n and f as text: `n >= 2f+3`. */
  readonly bound: string
  readonly result: Float32Array
  /**
   * How much each input vector contributes to the result: 1/n each for a plain mean. Absent for rules that choose
   * different inputs in each coordinate (median, trimmed mean, Bulyan).
   *
   * The sum can be below 1 if inputs were clipped, or if an iterative rule's start vector contributes too.
   *
   * These are the weights that the rule gave. The clamp may change coordinates afterwards.
   */
  readonly weights?: Float64Array
  /** The number of coordinates that the clamp changed. Absent if the rule has no clamp. */
  readonly clamped?: number
  /** Positions of the inputs whose weight is not 0, ascending. */
  readonly kept?: readonly number[]
  /**
   * The rule's score for each vector; the lowest is best. If there are pre-aggregators, the scores belong to their
   * output vectors, not to the original inputs.
   */
  readonly scores?: Float64Array
  /**
   * The distances that the rule measured. If it repeats a measurement, as iterative rules do, only the last result is
   * kept.
   */
  readonly measured: readonly MeasuredDistances[]
}

/** Euclidean distances that a rule measured: between all pairs of vectors, or from each vector to one point. */
export interface MeasuredDistances {
  readonly of: 'pairs' | 'zero' | 'middle ranks' | 'weighted sum'
  /** Number of pre-aggregators that ran before the measurement: 0 if the original inputs were measured. */
  readonly stage: number
  /**
   * The measured distances. Their layout depends on what was measured (the field `of`):
   * - For `pairs`, they form a square matrix, stored row by row. Entry i, j is the distance between vectors i and j.
   * - For a reference point such as `zero`, entry i is the distance from vector i to that point.
   *
   * If an iterative rule was given a starting vector, that vector counts as the last input.
   */
  readonly distances: Float64Array
}

/**
 * Returns the same result as `aggregate`, bit for bit, together with an explanation of it.
 *
 * @throws what `aggregate` throws
 */
export function explain(vectors: readonly Float32Array[], options: AggregateOptions): Explanation {
  const pipeline = parseRuleOptions(options)
  const { plan, inputs } = pipeline.prepare(vectors, options.f, extraInputsOf(options))
  const measured = new Map<string, MeasuredDistances>()
  const combinations: CombinationPass[] = []
  const result = runPlan(recordPasses(plan, measured, combinations), inputs)
  const weights = combinations[0] && weightsOf(combinations[0], vectors.length)
  const scores = combinations[0]?.scores
  const clamped = combinations[0] && countClamped(combinations[0], inputs, result)
  return {
    rule: pipeline.text,
    bound: pipeline.bound,
    result,
    ...(weights && { weights, kept: Array.from(weights.keys()).filter((i) => weights[i] !== 0) }),
    ...(scores && { scores }),
    ...(clamped !== undefined && { clamped }),
    measured: [...measured.values()],
  }
}

/** Repeats the last pass without the clamp, and counts the coordinates that differ from `result`. */
function countClamped(pass: CombinationPass, inputs: RunInputs, result: Float32Array): number | undefined {
  if (pass.combination.kind !== 'clamped') return undefined
  const unclamped = runLastPass({ ...pass, combination: pass.combination.combination }, inputs, true)
  return unclamped.reduce((count, value, k) => (value === result[k] ? count : count + 1), 0)
}

/**
 * Wraps `plan` to tell `onWeights` how much each of the n input vectors contributes to the result. `onWeights` is not
 * called if the weights differ between coordinates, as for a median. After `normalise`, they are the weights of the
 * scaled vectors: a large site that is scaled down still counts in full.
 */
export function* watchWeights(plan: Plan, n: number, onWeights: (weights: Float64Array) => void): Plan {
  const pass = yield* plan
  const mixes = pass.mixes.filter((mix) => !(mix.kind === 'scales' && mix.equalises))
  const weights = weightsOf({ ...pass, mixes }, n)
  if (weights !== undefined) onWeights(weights)
  return pass
}

/**
 * Wraps a rule's `plan` to record what the rule does, without changing the result.
 *
 * @param measured receives the distances that the rule measures
 * @param combinations receives the description of how the rule finally combines the vectors
 */
function* recordPasses(
  plan: Plan,
  measured: Map<string, MeasuredDistances>,
  combinations: CombinationPass[],
): Plan {
  let pass = plan.next()
  while (pass.done !== true) {
    const sums = yield pass.value
    const stage = pass.value.mixes.length
    for (const [of, squared] of distancesIn(pass.value, sums))
      measured.set(`${of}/${stage}`, { of, stage, distances: squared.map(Math.sqrt) })
    pass = plan.next(sums)
  }
  combinations.push(pass.value)
  return pass.value
}

/** Returns the squared distances that follow from the result of a pass. */
function distancesIn(
  { reduction, rows: n }: ReductionPass,
  values: Float64Array,
): [MeasuredDistances['of'], Float64Array][] {
  if (reduction.kind === 'squared-distances') return [['pairs', values]]
  const names = { zero: 'zero', ranks: 'middle ranks', weights: 'weighted sum' } as const
  if (reduction.kind === 'squared-distances-to') return [[names[reduction.point.kind], values]]
  return [
    ['zero', values.filter((_, at) => at % (n + 1) === 0)],
    ['pairs', distancesFrom({ n, values }).values],
  ]
}

/**
 * Returns how much each of the n input vectors contributes to the result: 1/n each for a plain mean. Undefined for
 * rules such as the median, which choose different inputs in each coordinate.
 */
function weightsOf({ combination, mixes, withStart }: CombinationPass, n: number): Float64Array | undefined {
  const last = rowWeights(combination)
  if (last === undefined) return undefined
  const rows = withStart ? n + 1 : n
  const weights = mixes.reduceRight<ReadonlyMap<number, number>>(undoMix, last)
  return Float64Array.from({ length: rows }, (_, i) => weights.get(i) ?? 0).subarray(0, n)
}

/** Maps the index of each combined vector to its weight. Undefined if the weights differ between coordinates. */
function rowWeights(combination: Combination): ReadonlyMap<number, number> | undefined {
  switch (combination.kind) {
    case 'copy':
      return new Map([[combination.position, 1]])
    case 'mean':
      return equalWeights(combination.positions)
    case 'weighted':
      return new Map(combination.weights.entries())
    case 'clamped':
      return rowWeights(combination.combination)
    default:
      return undefined
  }
}

/**
 * Traces weights back through a pre-aggregation (`mix`), from its output vectors to its input vectors. For example, if
 * an output with weight 0.5 is the mean of two inputs, it adds 0.25 to the weight of each.
 */
function undoMix(weights: ReadonlyMap<number, number>, mix: Mix): ReadonlyMap<number, number> {
  const before = new Map<number, number>()
  for (const [row, weight] of weights) {
    const parts = mix.kind === 'means' ? equalWeights(mix.of[row] ?? []) : new Map([[row, mix.by[row] ?? 0]])
    for (const [position, part] of parts) before.set(position, (before.get(position) ?? 0) + weight * part)
  }
  return before
}

function equalWeights(positions: readonly number[]): ReadonlyMap<number, number> {
  return new Map(positions.map((position) => [position, 1 / positions.length]))
}
