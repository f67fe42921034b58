/**
 * Leeway of the clamp in look-up tables. The clamp alone never moves a row that at most f members use.
 *
 * - Formula: in each table, widen the clamp's interval at both ends by M / n. M is the (f+1)-th largest of the inputs'
 *   largest absolute values in that table. This equals moving the clamped result towards the unclamped one by at most M / n.
 * - Cost: two more passes over the tables.
 * - Bound: f attackers cannot raise M above every honest input's largest value (docs/PROOFS.md 14).
 */
import { type BlockPass, finishPass } from '../util/block-pass.ts'
import type { Vector } from '../util/stored-data.ts'
import { largestSize } from '../util/typed-array.ts'
import type { AggregateFunction } from './gar.ts'
import { squaredDistanceInRange } from './kernels/reference-loops.ts'
import type { Pipeline, ReadyRule } from './pipeline.ts'
import type { CombinationPass, Plan } from './plan.ts'
import { runPlan } from './run.ts'
import { combineRange, originsOf, type StoredInputs } from './threads/stored-passes.ts'

/** The coordinates `start` to `end - 1` of a model. */
export interface TensorRange {
  readonly name: string
  readonly start: number
  readonly end: number
}

/** A rule's inputs and its `result`, with its last pass as that would be without the clamp. */
export interface ClampedRound extends Pick<StoredInputs, 'origins' | 'start'> {
  readonly pass: CombinationPass
  readonly f: number
  readonly result: Float32Array
}

interface Leeway {
  readonly tables: readonly TensorRange[]
  /** The number of members, however many inputs have arrived. */
  readonly n: number
}

type Rule = ReadyRule & Partial<Pick<Pipeline, 'prepare' | 'prepareStored'>>

/** Returns a copy of `rule` to run once. `roundOf` then describes that run, if the rule is built in and has clamped. */
export function watchClamp<R extends Rule>(rule: R) {
  let last: CombinationPass | undefined
  function* watch(plan: Plan): Plan {
    last = yield* plan
    return last
  }
  const watched = <Run extends { readonly plan: Plan }>(run: Run) => ({ ...run, plan: watch(run.plan) })
  const { prepare, prepareStored } = rule
  const methods: Partial<Rule> | undefined = prepare &&
    prepareStored && {
      prepare: (...call) => watched(prepare(...call)),
      prepareStored: (...call) => watched(prepareStored(...call)),
      aggregate(vectors, f, extra, into) {
        const { plan, inputs } = prepare(vectors, f, extra)
        return runPlan(watch(plan), { ...inputs, into })
      },
    }
  const roundOf = (vectors: readonly Vector[], result: Float32Array, start?: Float32Array) => {
    const origins = originsOf(vectors)
    if (last?.combination.kind !== 'clamped' || origins === undefined) return undefined
    const { combination, f } = last.combination
    return { origins, start, pass: { ...last, combination }, f, result } satisfies ClampedRound
  }
  return { rule: { ...rule, ...methods } as R, roundOf }
}

/** Changes `result` in the tables. Returns by how much that changes each input's squared distance from it. */
export const leewayPass: BlockPass<ClampedRound & Leeway, Float64Array> = {
  name: 'leeway',
  *run({ tables, n, f, result, ...round }) {
    let changes = new Float64Array(round.origins.length)
    for (const table of tables) {
      let largest = new Float64Array(changes.length)
      for (const { rows } of combineRange(round, table)) {
        largest = largest.map((most, j) => Math.max(most, largestSize(rows[j] as Float32Array)))
        yield
      }
      const room = (largest.sort().at(-f - 1) as number) / n
      for (const { from, rows, combined } of combineRange(round, table)) {
        const block = result.subarray(from, from + combined.length)
        const distance = (j: number) =>
          squaredDistanceInRange(rows[j] as Float32Array, block, 0, block.length)
        changes = changes.map((sum, j) => sum - distance(j))
        approach(block, combined, room)
        changes = changes.map((sum, j) => sum + distance(j))
        yield
      }
    }
    return changes
  },
}

/** Moves each value towards its goal, by at most `room`. A goal that is NaN moves nothing. */
function approach(values: Float32Array, goals: Float32Array, room: number): void {
  for (let k = 0; k < values.length; k++) {
    const value = values[k] as number
    const goal = goals[k] as number
    if (goal > value) values[k] = Math.min(goal, value + room)
    else if (goal < value) values[k] = Math.max(goal, value - room)
  }
}

/** Returns the rule with leeway as one function of vectors in memory. */
export function withLeeway(strict: Rule, leeway: Leeway): AggregateFunction {
  return (vectors, f, extra, into) => {
    const { rule, roundOf } = watchClamp(strict)
    const result = rule.aggregate(vectors, f, extra, into)
    const round = roundOf(vectors, result, extra?.start)
    if (round !== undefined) finishPass(leewayPass, { ...round, ...leeway })
    return result
  }
}
