/**
 * Turns a pipeline of pre-aggregators and a rule, such as `nnm>trmean`, into a sequence of passes over the vectors. The
 * vectors that pre-aggregators produce are never stored: each pass recomputes them from the inputs.
 */
import type { Combination, Mix, PreAggregator, Reduction, Rule, StageContext } from './gar.ts'

/** One pass over all coordinates. */
interface Pass {
  /** The pre-aggregation steps that turn the input vectors into the rows that this pass reads. */
  readonly mixes: readonly Mix[]
  /**
   * True if the starting point of an iterative rule is appended to the input vectors as one more row. Pre-aggregators
   * never get this row.
   */
  readonly withStart: boolean
}

/** A pass that computes squared distances: between all pairs of vectors, or from each vector to one point. */
export interface ReductionPass extends Pass {
  readonly reduction: Reduction
  /** The number of vectors that remain after pre-aggregation (`mixes`). */
  readonly rows: number
}

/** The last pass, which computes the aggregated vector. */
export interface CombinationPass extends Pass {
  readonly combination: Combination
  readonly scores?: Float64Array
}

export type Plan = Generator<ReductionPass, CombinationPass, Float64Array>

/**
 * Yields the passes of all stages, from the first stage to the last. Each stage sees the rows that the stages before it
 * returned.
 */
export function* planPasses(
  preAggregators: readonly PreAggregator[],
  rule: Rule,
  context: StageContext,
): Plan {
  const { hasStart = false } = context
  const mixes: Mix[] = []
  let current = context
  for (const preAggregator of preAggregators) {
    const input = { mixes: [...mixes], rows: current.n, withStart: false }
    const mix = yield* runStage(input, preAggregator(current))
    mixes.push(mix)
    current = contextAfter(mix, current)
  }
  const { n } = current
  const input = hasStart
    ? { mixes: withStartRow(mixes, context.n), rows: n + 1, withStart: true }
    : { mixes, rows: n, withStart: false }
  const { after = [], ...decision } = yield* runStage(input, rule(current))
  const { scores, ...combination } = decision
  const pass = { combination, mixes: [...input.mixes, ...after], withStart: hasStart }
  return scores === undefined ? pass : { ...pass, scores }
}

/**
 * Returns the context for the stage that follows a pre-aggregator, whose output `mix` describes. Removes
 * `drawProjection`, which works only on the original input vectors.
 */
function contextAfter(mix: Mix, { own, ...current }: StageContext): StageContext {
  const isRegrouped = mix.kind === 'means' && mix.regroups === true
  return {
    ...current,
    n: rowCount(mix),
    own: isRegrouped ? undefined : own,
    drawProjection: undefined,
  }
}

/**
 * Runs a rule or pre-aggregator, and returns its result. Whenever it asks for distances, yields the pass that computes
 * them.
 */
function* runStage<Decision>(
  input: Omit<ReductionPass, 'reduction'>,
  stage: Generator<Reduction, Decision, Float64Array>,
): Generator<ReductionPass, Decision, Float64Array> {
  let request = stage.next()
  while (request.done !== true) request = stage.next(yield { ...input, reduction: request.value })
  return request.value
}

/** The number of vectors that the pre-aggregation step `mix` produces. */
export function rowCount(mix: Mix): number {
  return mix.kind === 'means' ? mix.of.length : mix.by.length
}

/**
 * Returns pre-aggregation steps that also pass one extra row through unchanged: the starting point of an iterative
 * rule. This row follows the n input vectors, and stays last after each step.
 */
function withStartRow(mixes: readonly Mix[], n: number): Mix[] {
  let startRow = n
  return mixes.map((mix) => {
    const start = startRow
    startRow = rowCount(mix)
    if (mix.kind === 'scales') return { kind: 'scales', by: Float64Array.of(...mix.by, 1) }
    return { kind: 'means', of: [...mix.of, [start]] }
  })
}

/** Number of values that a reduction returns. */
export function sumCount({ reduction, rows }: ReductionPass): number {
  return reduction.kind === 'squared-distances' ? rows * rows : rows
}

/**
 * If `sums` is a matrix of pairwise distances, copies its upper triangle to the lower one, which kernels do not write.
 * Returns `sums`.
 */
export function mirrorDistances({ reduction, rows }: ReductionPass, sums: Float64Array): Float64Array {
  if (reduction.kind === 'squared-distances')
    for (let i = 0; i < rows; i++)
      for (let j = 0; j < i; j++) sums[i * rows + j] = sums[j * rows + i] as number
  return sums
}
