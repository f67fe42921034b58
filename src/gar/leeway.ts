/**
 * Leeway of the clamp, in the two cases in which it would remove much of what honest members have learned.
 *
 * In embedding tables, the clamp alone never moves a row that at most f members use.
 * - Formula: in each table, widen the clamp's interval at both ends by M / n. M is the (f+1)-th largest of the inputs'
 *   largest absolute values in that table. This equals moving the clamped result towards the unclamped one by at most M / n.
 * - Cost: two more passes over the tables.
 * - Bound: f attackers cannot raise M above every honest input's largest value (src/agreement/PROOFS.md 14).
 *
 * During an outage the clamp's interval shrinks, and among 2f+1 inputs it holds only their median.
 * - Formula: in each coordinate, widen the interval at both ends by three times the (f+1)-th largest absolute value.
 * - Cost: one more pass over the parameters.
 * - Bound: in each coordinate, the result is at most four times as large as an honest input (src/agreement/PROOFS.md 15).
 */
import { finishPass } from '../util/block-pass.ts'
import type { Vector } from '../util/stored-data.ts'
import { bytesOf, copyInto } from '../util/typed-array.ts'
import type { AggregateFunction } from './gar.ts'
import { blockMemory } from './kernels/block-memory.ts'
import type { Pipeline, ReadyRule } from './pipeline.ts'
import type { CombinationPass, Plan } from './plan.ts'
import { runPlan } from './run.ts'
import { toFirstRow } from './spread.ts'
import {
  addTerm,
  dividedPass,
  type Range,
  type RangeWork,
  type Sweep,
  type Sweeps,
} from './threads/divided-pass.ts'
import { combineRange, originsOf, readRange, type StoredInputs } from './threads/stored-passes.ts'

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

export interface Leeway {
  readonly tables: readonly TensorRange[]
  /** The number of members, however many inputs have arrived. */
  readonly n: number
  /** The number of leading coordinates whose interval is widened because members are absent. @default 0 */
  readonly widened?: number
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
    // Other threads cannot read a member's own gradient, so an unused start would keep all passes on this thread.
    const used = last.withStart ? start : undefined
    return { origins, start: used, pass: { ...last, combination }, f, result } satisfies ClampedRound
  }

  /** Describes a median or trimmed mean as a clamp on the share that input `own` has in the plain mean. */
  const trimmedRoundOf = (vectors: readonly Vector[], result: Float32Array, own: number) => {
    const origins = originsOf(vectors)
    const inner = last?.combination.kind === 'clamped' ? last.combination.combination : last?.combination
    if (inner?.kind !== 'rank-mean' || last?.mixes.length !== 0 || origins === undefined) return undefined
    const weights = Float64Array.from(vectors, (_, j) => (j === own ? 1 / vectors.length : 0))
    const pass: CombinationPass = { ...last, combination: { kind: 'weighted', weights } }
    return { origins, start: undefined, pass, f: inner.from, result } satisfies ClampedRound
  }
  return { rule: { ...rule, ...methods } as R, roundOf, trimmedRoundOf }
}

/** Gives `result` its leeway. Returns by how much that changes each input's squared distance from it. */
export const leewayPass = dividedPass(
  'leeway',
  function* ({ tables, n, widened = 0, ...round }: ClampedRound & Leeway): Sweeps<Float64Array> {
    const width = round.origins.length
    const changes = new Float64Array(width)
    const widen = (range: Range, room: Widening['room']): Sweep<Widening> => {
      const onTerm = (term: Float64Array) => addTerm(changes, term)
      return { work: widenRows, input: { ...round, room }, range, width, onTerm }
    }
    yield widen({ start: 0, end: widened }, 'outage')
    for (const table of tables) {
      let largest = new Float64Array(width)
      const onTerm = (sizes: Float64Array) => {
        largest = largest.map((most, j) => Math.max(most, sizes[j] as number))
      }
      yield { work: measureRows, input: round.origins, range: table, width, onTerm }
      yield widen(table, (largest.sort().at(-round.f - 1) as number) / n)
    }
    return changes
  },
)

/** Its terms are each input's largest absolute value in a row. */
export const measureRows: RangeWork<ClampedRound['origins']> = {
  name: 'measure',
  *run(origins, range, onTerm) {
    for (const rows of readRange(origins, range))
      yield onTerm(Float64Array.from(rows, (row) => blockMemory().largestSize(row)))
    return true
  },
}

interface Widening extends ClampedRound {
  readonly room: number | 'outage'
}

/** Its terms take away each input's squared distance from a row of the result, and add the new one. */
export const widenRows: RangeWork<Widening> = {
  name: 'widen',
  *run({ result, f, room, ...round }, range, onTerm) {
    for (const { from, rows, combined } of combineRange(round, range)) {
      const stored = bytesOf(result.subarray(from, from + combined.length))
      // `combineRange` keeps its result in row 0, and the m inputs in the rows 1 to m.
      const block = blockMemory().row(rows.length + 1, combined.length)
      copyInto(stored, bytesOf(block))

      onTerm(squaredDistances(block, rows).map((squared) => -squared))
      approach(block, combined, room === 'outage' ? outageRoom(rows, f) : room)
      copyInto(bytesOf(block), stored)
      yield onTerm(squaredDistances(block, rows))
    }
    return true
  },
}

function squaredDistances(center: Float32Array, rows: readonly Float32Array[]): Float64Array {
  const sums = new Float64Array(1 + rows.length)
  const all = { vectors: [center, ...rows], mixes: [], checked: true, isCached: true }
  blockMemory().kernels.reduce(toFirstRow(sums.length), all, 0, center.length, sums)
  return sums.subarray(1)
}

/** How far values may move: one limit for all coordinates, or one for each. */
type Room = number | Float32Array

/**
 * With the factor 1, the result could hardly take the sign of a site that opposes all others. But a site does that in
 * the weights of a class that it alone has.
 */
const outageFactor = 3

/** Returns the room of each coordinate of a block during an outage. It is valid until the next pause. */
function outageRoom(rows: readonly Float32Array[], f: number): Float32Array {
  const memory = blockMemory()
  const [m, length] = [rows.length, rows[0]?.length ?? 0]
  // The rows up to m + 1 are in use.
  const result = memory.row(m + 2, length)
  const vectors = rows.map((row, j) => {
    const magnitudes = memory.row(m + 3 + j, length)
    for (let k = 0; k < length; k++) magnitudes[k] = Math.abs(row[k] as number)
    return magnitudes
  })
  const rank = { kind: 'rank-mean', from: m - f - 1, to: m - f } as const
  memory.kernels.combine(rank, { vectors, mixes: [], checked: true, isCached: true }, 0, length, result)
  for (let k = 0; k < length; k++) result[k] = outageFactor * (result[k] as number)
  return result
}

/** Moves each value towards its goal, by at most `room`. A goal that is NaN moves nothing. */
function approach(values: Float32Array, goals: Float32Array, room: Room): void {
  for (let k = 0; k < values.length; k++) {
    const value = values[k] as number
    const goal = goals[k] as number
    const most = typeof room === 'number' ? room : (room[k] as number)
    if (goal > value) values[k] = Math.min(goal, value + most)
    else if (goal < value) values[k] = Math.max(goal, value - most)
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
