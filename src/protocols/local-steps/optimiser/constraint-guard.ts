/**
 * Finds the values of a script's model whose constraints Nesterov momentum would break, such as a variance that falls quickly.
 *
 * A script declares no constraints, so they are read from the model, its lead and the rule's result. The guard has no
 * state of its own. So all members with these three vectors find the same values, also after a return.
 *
 * Attackers shape the rule's result, and can feign any constraint. So only the endangered values lose their momentum.
 * They keep the falling rate, because a point between two valid models has their signs and bounds.
 *
 * With w, g and a' as in src/protocols/local-steps/README.md, these are the cases for a tensor in w - g:
 *
 * - It has one sign, or lies between 0 and 1, as it does in w, and is not named like a bias. A value that the optimiser
 *   would move more than halfway to that limit becomes a'. Only this case applies to quantised models.
 * - It has zeros. One that the optimiser would move stays 0.
 * - It has several values at an extreme that the previous round had too. A value that would pass that bound becomes a', clipped.
 * - It holds covariance matrices. A value becomes a' if its matrix would move more than halfway to a singular one.
 *
 * With f = 0, the whole tensor becomes w - g instead, and covariance matrices do so in every round.
 */

import type { Layout, Slot } from '../../../model/flatten.ts'
import type { BlockPass } from '../../../util/block-pass.ts'
import { isBias } from '../../../util/is-bias.ts'
import { type BytesOrFile, readInto } from '../../../util/stored-data.ts'
import { bytesOf } from '../../../util/typed-array.ts'
import { isPositiveDefinite, looksLikeCovariances } from './covariance.ts'
import type { Exemption } from './optimiser-passes.ts'
import type { NesterovCoefficients } from './schedule.ts'

export interface GuardedRound extends NesterovCoefficients {
  /** The tensors that get the optimiser. */
  readonly layout: Layout
  readonly start: Float32Array
  readonly aggregate: Float32Array
  /** Undefined stands for zeros. */
  readonly lead: BytesOrFile | undefined
  /** Quantised updates keep no zeros, clipping bounds or symmetry, so the guard does not look for these. */
  readonly isQuantised: boolean
  readonly f: number
}

/** The same coordinates of one tensor at each stage of the optimiser. */
interface Stages {
  /** The model without its lead. */
  readonly previous: Float32Array
  readonly aggregate: Float32Array
  /** The result of the falling rate alone. */
  readonly stepped: Float32Array
  /** The optimiser's result, up to rounding. */
  readonly next: Float32Array
  /** Receives the values that replace those of `next`. The others are NaN. */
  readonly held: Float32Array
}

const blockLength = 2 ** 16
/** Values count as equal within this share of the tensor's largest one, because the rule rounds. */
const tolerance = 1e-6
/** The rule's clamp can give a covariance matrix a negative eigenvalue. This share of the largest value is allowed. */
const eigenvalueTolerance = 0.05

type Limits = readonly [low: number, high: number]

export const constrainedTensorsPass: BlockPass<GuardedRound, Exemption[]> = {
  name: 'constrained tensors',
  *run(round) {
    const found: Exemption[] = []
    for (const tensor of round.layout) found.push(...(yield* exemptionsIn(round, tensor)))
    return found
  },
}

function* exemptionsIn(round: GuardedRound, tensor: Slot): Generator<void, Exemption[]> {
  const limits = isBias(tensor) ? undefined : yield* limitsOf(round, tensor)
  if (limits === undefined && round.isQuantised) return []
  const found: Exemption[] = []
  // An unquantised model is small, and its structure shows only in a whole tensor.
  const length = round.isQuantised ? blockLength : tensor.end - tensor.start
  for (let start = tensor.start; start < tensor.end; start += length) {
    const end = Math.min(tensor.end, start + length)
    const stages = stagesOf(round, start, end)
    if (limits !== undefined) holdLimits(stages, limits)
    if (!round.isQuantised) holdStructure(stages, tensor.shape, round.f)
    if (!stages.held.every(Number.isNaN)) {
      // Without attackers, the whole tensor takes the rule's result. That also keeps a sum of 1.
      if (round.f === 0) return [tensor]
      found.push({ start, end, values: stages.held })
    }
    yield
  }
  return found
}

/** Returns the limits of a tensor that is non-negative, non-positive or between 0 and 1. */
function* limitsOf(round: GuardedRound, { start, end }: Slot): Generator<void, Limits | undefined> {
  let [least, most] = [0, 0]
  for (let k = start; k < end; k++) {
    least = Math.min(least, round.start[k] as number, round.aggregate[k] as number)
    most = Math.max(most, round.start[k] as number, round.aggregate[k] as number)
    // The weights of an ordinary layer end here after a few values.
    if (least < 0 && most > 0) return undefined
    if (k % blockLength === 0) yield
  }
  return least < 0 ? [-Infinity, 0] : [0, most <= 1 ? 1 : Infinity]
}

/** Half of the way to a limit is too far, because a variance just above 0 does as much harm as a negative one. */
function twiceAsFar({ aggregate, next, held }: Stages, k: number): number {
  const result = Number.isNaN(held[k]) ? next[k] : held[k]
  return 2 * (result as number) - (aggregate[k] as number)
}

function holdLimits(stages: Stages, [low, high]: Limits): void {
  const { stepped, held } = stages
  for (let k = 0; k < held.length; k++) {
    const value = twiceAsFar(stages, k)
    if (value < low || value > high) held[k] = stepped[k] as number
  }
}

function holdStructure(stages: Stages, shape: readonly number[], f: number): void {
  const { aggregate, next, held } = stages
  const largest = Math.max(extremeOf(aggregate, 1), extremeOf(aggregate, -1))
  const slack = tolerance * largest
  holdClippingBound(stages, 1, slack)
  holdClippingBound(stages, -1, slack)
  for (let k = 0; k < held.length; k++) if (aggregate[k] === 0 && next[k] !== 0) held[k] = 0
  if (!looksLikeCovariances(aggregate, shape, slack)) return
  if (f === 0) held.set(aggregate)
  else holdDefiniteness(stages, shape.at(-1) as number, eigenvalueTolerance * largest)
}

/** A clipping bound is an extreme that several values share, and that the previous round had too. */
function holdClippingBound(stages: Stages, sign: 1 | -1, slack: number): void {
  const { previous, aggregate, stepped, next, held } = stages
  const bound = extremeOf(aggregate, sign)
  const isBound =
    Math.abs(extremeOf(previous, sign) - bound) <= slack &&
    aggregate.filter((value) => sign * value >= bound - slack).length > 1
  if (!isBound) return
  for (let k = 0; k < held.length; k++)
    if (sign * (next[k] as number) > bound + slack)
      held[k] = sign * Math.min(bound, sign * (stepped[k] as number))
}

/** Definiteness belongs to a whole matrix. Other held values can break it too, so this check comes last. */
function holdDefiniteness(stages: Stages, size: number, ridge: number): void {
  const { aggregate, stepped, held } = stages
  for (let from = 0; from < held.length; from += size * size) {
    const matrix = aggregate.subarray(from, from + size * size)
    const overshot = matrix.map((_, k) => twiceAsFar(stages, from + k))
    if (isPositiveDefinite(matrix, size, ridge) && !isPositiveDefinite(overshot, size))
      held.set(stepped.subarray(from, from + matrix.length), from)
  }
}

/** Returns the largest of `sign * value`. */
function extremeOf(values: Float32Array, sign: 1 | -1): number {
  let extreme = -Infinity
  for (let k = 0; k < values.length; k++) extreme = Math.max(extreme, sign * (values[k] as number))
  return extreme
}

function stagesOf(round: GuardedRound, from: number, to: number): Stages {
  const { rate, beta } = round
  const [start, aggregate] = [round.start.subarray(from, to), round.aggregate.subarray(from, to)]
  const zeros = () => new Float32Array(to - from)
  const [previous, stepped, next] = [zeros(), zeros(), zeros()]
  if (round.lead !== undefined) readInto(round.lead, 4 * from, bytesOf(previous))
  for (let k = 0; k < next.length; k++) {
    const value = rate * (aggregate[k] as number) + (1 - rate) * (start[k] as number)
    previous[k] = (start[k] as number) - (previous[k] as number)
    stepped[k] = value
    next[k] = value + beta * (value - (previous[k] as number))
  }
  return { previous, aggregate, stepped, next, held: zeros().fill(Number.NaN) }
}
