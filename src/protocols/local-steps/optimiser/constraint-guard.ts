/**
 * Finds the tensors of a script whose constraints Nesterov momentum would break, such as a variance that falls quickly.
 * In that round, they keep the rule's result.
 *
 * A script declares no constraints, so they are read from the model, its lead and the rule's result. The guard has no
 * state of its own. So all members with these three vectors find the same tensors, also after a return.
 */

import type { Layout, Slot } from '../../../model/flatten.ts'
import type { BlockPass } from '../../../util/block-pass.ts'
import { isBias } from '../../../util/is-bias.ts'
import { type BytesOrFile, readInto } from '../../../util/stored-data.ts'
import { bytesOf } from '../../../util/typed-array.ts'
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
}

/** The same coordinates of one tensor at each stage of the optimiser. */
interface Stages {
  /** The model without its lead. */
  readonly previous: Float32Array
  readonly aggregate: Float32Array
  /** The optimiser's result, up to rounding. */
  readonly next: Float32Array
}

const blockLength = 2 ** 16
/** Values count as equal within this share of the tensor's largest one, because the rule rounds. */
const tolerance = 1e-6

export const constrainedTensorsPass: BlockPass<GuardedRound, Slot[]> = {
  name: 'constrained tensors',
  *run(round) {
    const found: Slot[] = []
    for (const tensor of round.layout) {
      const losesSign = !isBias(tensor) && (yield* approachesLimit(round, tensor))
      if (losesSign || (!round.isQuantised && losesStructure(round, tensor))) found.push(tensor)
    }
    return found
  },
}

/** Whether the tensor is non-negative, non-positive or between 0 and 1, and the optimiser would overshoot towards a limit. */
function* approachesLimit(round: GuardedRound, { start, end }: Slot): Generator<void, boolean> {
  let [least, most] = [0, 0]
  for (let k = start; k < end; k++) {
    least = Math.min(least, round.start[k] as number, round.aggregate[k] as number)
    most = Math.max(most, round.start[k] as number, round.aggregate[k] as number)
    // The weights of an ordinary layer end here after a few values.
    if (least < 0 && most > 0) return false
    if (k % blockLength === 0) yield
  }
  const [low, high] = least < 0 ? [-Infinity, 0] : [0, most <= 1 ? 1 : Infinity]
  for (let from = start; from < end; from += blockLength) {
    if (overshoots(stagesOf(round, from, Math.min(end, from + blockLength)), low, high)) return true
    yield
  }
  return false
}

/** Half of the way to a limit is too far, because a variance just above 0 does as much harm as a negative one. */
function overshoots({ aggregate, next }: Stages, low: number, high: number): boolean {
  for (let k = 0; k < next.length; k++) {
    const twiceAsFar = 2 * (next[k] as number) - (aggregate[k] as number)
    if (twiceAsFar < low || twiceAsFar > high) return true
  }
  return false
}

/** An unquantised model is small, so this takes the whole tensor at once. */
function losesStructure(round: GuardedRound, { start, end, shape }: Slot): boolean {
  const stages = stagesOf(round, start, end)
  const { aggregate, next } = stages
  const slack = tolerance * Math.max(extremeOf(aggregate, 1), extremeOf(aggregate, -1))
  return (
    aggregate.some((value, k) => value === 0 && next[k] !== 0) ||
    passesClippingBound(stages, 1, slack) ||
    passesClippingBound(stages, -1, slack) ||
    isCovariance(aggregate, shape, slack)
  )
}

/** A clipping bound is an extreme that several values share, and that the previous round had too. */
function passesClippingBound({ previous, aggregate, next }: Stages, sign: 1 | -1, slack: number): boolean {
  const bound = extremeOf(aggregate, sign)
  return (
    extremeOf(next, sign) > bound + slack &&
    Math.abs(extremeOf(previous, sign) - bound) <= slack &&
    aggregate.filter((value) => sign * value >= bound - slack).length > 1
  )
}

/** Whether the last two axes hold symmetric matrices that have a positive diagonal, and are not all constant. */
function isCovariance(values: Float32Array, shape: readonly number[], slack: number): boolean {
  const size = shape.at(-1) ?? 0
  if (size < 2 || shape.at(-2) !== size || values.every((value) => value === values[0])) return false
  return values.every((value, k) => {
    const [row, column] = [Math.floor(k / size) % size, k % size]
    const mirrored = values[k + (column - row) * (size - 1)] as number
    return row === column ? value > 0 : Math.abs(value - mirrored) <= slack
  })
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
  const [previous, next] = [new Float32Array(to - from), new Float32Array(to - from)]
  if (round.lead !== undefined) readInto(round.lead, 4 * from, bytesOf(previous))
  for (let k = 0; k < next.length; k++) {
    const stepped = rate * (aggregate[k] as number) + (1 - rate) * (start[k] as number)
    previous[k] = (start[k] as number) - (previous[k] as number)
    next[k] = stepped + beta * (stepped - (previous[k] as number))
  }
  return { previous, aggregate, next }
}
