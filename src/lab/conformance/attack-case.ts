/**
 * Runs conformance cases of attacks. The input is the honest vectors, the answer is the vector that an attacker sends.
 */

import * as z from 'zod'
import { attackTable } from '../../attack/attack-table.ts'
import { alieZ } from '../../attack/hidden-attacks.ts'
import { parseAttack } from '../../attack/parse-attack.ts'
import {
  type AttackedRule,
  type FloatVector,
  squaredDistance,
  type VectorAttack,
} from '../../attack/vector-attack.ts'
import type { Combination, Mix, Point, Reduction } from '../../gar/gar.ts'
import { type Pipeline, parseRule } from '../../gar/pipeline.ts'
import { seededRandom } from '../../util/prng.ts'
import { type Case, readParameter } from './read-cases.ts'

/** Returns whether the case is about an attack. */
export function isAttackCase({ rule }: Case): boolean {
  return Object.hasOwn(attackTexts, rule) || Object.hasOwn(attackTable, rule)
}

/**
 * Runs the attack that a test case names, on the case's honest vectors. Returns the forged vector.
 *
 * @throws CONFORMANCE_BAD_CASE, and the errors of rules
 */
export function runAttackCase(one: Case): Float32Array {
  const attack: VectorAttack | undefined = parseAttack(attackTextOf(one)).forge?.()
  const own = one.vectors[0]
  if (attack === undefined || own === undefined) throw new TypeError(`${one.rule} forges no vector`)
  return attack({
    honest: one.vectors,
    own,
    colluding: [own],
    attackers: one.f ?? 1,
    rank: 0,
    aggregate: 'agg' in one.params ? attackedRule(one) : rejectSearch,
    random: seededRandom(1, one.id),
  })
}

/**
 * The attack ALIE shifts the mean of the honest vectors by z standard deviations. Returns z for each pair (n, f) that
 * the test case lists.
 */
export function alieStrengths({ rows = [] }: Case): readonly number[] {
  return rows.map(({ n, f }) => alieZ(n, f, 'honest'))
}

/**
 * For each attack name in the test case files, a function that translates a case into medoid's notation, such as
 * `ipm:tau=2`. The translation throws if medoid does not support a parameter's value.
 */
const attackTexts: Readonly<Record<string, (one: Case) => string>> = {
  mimic: (one) => `mimic:target=${readParameter(one, 'epsilon', z.int())}`,
  ipm: (one) => `ipm:tau=${readParameter(one, 'tau', z.number())}`,
  alie: (one) =>
    `alie:tau=${readParameter(one, 'tau', z.number())},ddof=${readParameter(one, 'ddof', z.int())}`,
  'alie-auto': (one) => requireParameters(one, { ddof: 1, sign: -1 }, 'alie:tau=auto,direction=down'),
  'opt-ipm': (one) => requireParameters(one, byzflSearch, 'opt-ipm'),
  'opt-alie': (one) => requireParameters(one, byzflSearch, 'opt-alie'),
  'epfl-little': (one) => requireParameters(one, epflSearch, 'epfl-little'),
  'epfl-empire': (one) => requireParameters(one, epflSearch, 'epfl-empire'),
  'min-max': (one) =>
    requireParameters(one, ndssSearch, `min-max:dev=${readParameter(one, 'dev', z.string())}`),
  'min-sum': (one) =>
    requireParameters(one, ndssSearch, `min-sum:dev=${readParameter(one, 'dev', z.string())}`),
}

const byzflSearch = { evals: 20, start: 0, delta: 10, ratio: 0.8 }
const epflSearch = { evals: 16, start: 0, delta: 1, ratio: 0.8 }
const ndssSearch = { gammaInit: 10, threshold: 1e-5, ddof: 1 }

function attackTextOf(one: Case): string {
  return attackTexts[one.rule]?.(one) ?? one.rule
}

function requireParameters(one: Case, values: Readonly<Record<string, number>>, text: string): string {
  for (const [name, value] of Object.entries(values)) readParameter(one, name, z.literal(value))
  return text
}

const shortNames: Readonly<Record<string, string>> = { brute: 'mda' }

/** Returns the aggregation that the attack tries to defeat. The test case gives its rule, pre-aggregators and f. */
function attackedRule(one: Case): AttackedRule {
  const named = readParameter(one, 'agg', z.string())
  const rule = shortNames[named] ?? named
  const before = 'preAgg' in one.params ? readParameter(one, 'preAgg', preAggregatorStages) : []
  const preAggregators = before.flatMap((stage) =>
    Object.entries(stage).map(([name, value]) => (name === 'clipping' ? `clipping:c=${value}` : name)),
  )
  const pipeline = parseRule([...preAggregators, rule + parametersOf(one, rule)].join('>'))
  return (vectors) => aggregateInFloat64(pipeline, vectors, one.f ?? 0)
}

const preAggregatorStages = z.array(z.record(z.string(), z.number()))

function parametersOf(one: Case, rule: string): string {
  const n = one.vectors.length + (one.f ?? 0)
  if (rule === 'krum')
    return `:neighbors=n-f-${n - (one.f ?? 0) - readParameter(one, 'krumNeighbors', z.int())}`
  if (rule === 'geomed') return ':init=zero,nu=0.1,T=3'
  const even = rule === 'median' && 'even' in one.params ? readParameter(one, 'even', z.string()) : undefined
  return even === undefined ? '' : `:even=${even}`
}

function rejectSearch(): never {
  throw new TypeError('the case names no rule to search with')
}

/**
 * Aggregates `vectors` into one vector, entirely in float64. Some attacks search for their most harmful vector
 * in steps that are too small for float32. Meant for small test cases: it keeps all intermediate vectors in memory.
 *
 * Does not check the bound on n and f, because some cases attack plain averaging.
 */
export function aggregateInFloat64(
  pipeline: Pipeline,
  vectors: readonly FloatVector[],
  f: number,
): FloatVector {
  const plan = pipeline.plan({ n: vectors.length, f })
  let pass = plan.next()
  while (pass.done !== true) {
    const { reduction, mixes } = pass.value
    pass = plan.next(reduced(reduction, mixes.reduce(mixed, vectors)))
  }
  const { combination, mixes } = pass.value
  return combined(combination, mixes.reduce(mixed, vectors))
}

function reduced(reduction: Reduction, rows: readonly FloatVector[]): Float64Array {
  if (reduction.kind === 'squared-distances')
    return Float64Array.from(rows.flatMap((row) => rows.map((other) => squaredDistance(row, other))))
  if (reduction.kind === 'inner-products') {
    const product = (a: FloatVector, b: FloatVector) =>
      [...a].reduce((sum, x, k) => sum + x * (b[k] as number), 0)
    return Float64Array.from(rows.flatMap((row) => rows.map((other) => product(row, other))))
  }
  const point = pointAmong(rows, reduction.point)
  return Float64Array.from(rows, (row) => squaredDistance(row, point))
}

function pointAmong(rows: readonly FloatVector[], point: Point): FloatVector {
  if (point.kind === 'zero') return coordinates(rows, () => 0)
  if (point.kind === 'weights') return combined({ kind: 'weighted', weights: point.weights }, rows)
  return combined({ ...point, kind: 'rank-mean' }, rows)
}

function mixed(rows: readonly FloatVector[], mix: Mix): readonly FloatVector[] {
  if (mix.kind === 'means') return mix.of.map((positions) => combined({ kind: 'mean', positions }, rows))
  return rows.map((row, i) => Float64Array.from(row, (x) => x * (mix.by[i] ?? 0)))
}

function combined(combination: Combination, rows: readonly FloatVector[]): FloatVector {
  switch (combination.kind) {
    case 'copy':
      return rows[combination.position] ?? new Float64Array()
    case 'mean':
      return coordinates(rows, (column) => meanOf(combination.positions.map((i) => column[i] ?? 0)))
    case 'weighted':
      return coordinates(rows, (column) =>
        column.reduce((sum, x, i) => sum + x * (combination.weights[i] ?? 0), 0),
      )
    case 'rank-mean':
      return coordinates(rows, (column) => meanOf(sorted(column).slice(combination.from, combination.to)))
    default:
      throw new RangeError(`no case searches against a rule that ends in ${combination.kind}`)
  }
}

function coordinates(
  rows: readonly FloatVector[],
  value: (column: readonly number[]) => number,
): Float64Array {
  return Float64Array.from(rows[0] ?? [], (_, k) => value(rows.map((row) => row[k] ?? 0)))
}

function sorted(column: readonly number[]): number[] {
  return [...column].sort((a, b) => a - b)
}

function meanOf(values: readonly number[]): number {
  return values.reduce((sum, x) => sum + x, 0) / values.length
}
