/** The types of attacks on vectors, and the arithmetic that these attacks share. */
import type { AttackedRule, FloatVector } from '../gar/attacked-rule.ts'
import type { Layout } from '../model/flatten.ts'
import type { ProbeFunction } from '../model/learner.ts'
import type { Random } from '../util/prng.ts'

export { type AttackedRule, type FloatVector, roundingAggregate } from '../gar/attacked-rule.ts'

/** The point of the run at which an attacker forges a vector. */
export interface RoundFacts {
  /** The round, counted from 1. Under local steps, an agreement on models has the number of the next round. */
  readonly round: number
  /** The number of the run's last training round. */
  readonly rounds: number
  /** `gradient` for a training update, which members subtract from their model; `model` for a whole model. */
  readonly phase: string
  /** The attacker's model. Under local steps it is the swarm's model from before the round. */
  readonly model: Float32Array
}

/** What an attacker knows about the model, besides its parameters. */
export interface ModelAccess {
  /** The model's tensors, and their places in a vector. A model without named tensors has one, `parameters`. */
  readonly layout: Layout
  /**
   * Returns an objective and its gradient for any model, on the attacker's training samples. If the learner cannot, it
   * resolves with undefined, and the run gets the warning ATTACK_NO_GRADIENT.
   */
  readonly probe: ProbeFunction
}

/** The information available to an attacker when it forges a vector. Attacks must not modify it. */
export interface AttackView extends Partial<RoundFacts>, Partial<ModelAccess> {
  /**
   * The honest vectors that the attacker has received in this round, sorted by peer id. If no vector has arrived, the
   * list contains only `own`.
   */
  readonly honest: readonly Float32Array[]
  /**
   * True if `honest` holds the updates of the round before, because members commit to theirs before any is revealed
   * (`agreement.commitReveal`). In round 1 and after a restart, the list then contains only `own`.
   */
  readonly isHonestOld?: boolean | undefined
  /** The size of each member in `honest`, if the rule weighs sizes; 0 if it is unknown. */
  readonly sizes?: readonly number[] | undefined
  /** The vector that the attacker would send if it were honest. */
  readonly own: Float32Array
  /**
   * The vectors that the attackers would send if they were honest. The list has this attacker's vector, and any known
   * vectors of fellow attackers.
   */
  readonly colluding: readonly Float32Array[]
  /** The number of attackers, including this attacker. */
  readonly attackers: number
  /**
   * The position of this attacker in the list of all attackers, sorted by peer id and counted from 0. Always 0 if one
   * vector is forged for all attackers.
   */
  readonly rank: number
  /**
   * The function that honest members apply to a round's vectors: the rule, the trimmed mean of buffers, and the leeway of
   * tables. Pass the vectors of `honest`, followed by one for each attacker. Throws if there are too few vectors.
   *
   * It lacks a member's private inputs to a rule: its random numbers, its own vector, and its data.
   */
  readonly aggregate: AttackedRule
  readonly random: Random
}

/**
 * Returns the vector that an attacker sends instead of its own. The result depends only on `view`, except for attacks
 * that learn from round to round. Those must come from an `AttackFactory`.
 */
export type VectorAttack = (view: AttackView) => Float32Array

/**
 * Creates an attack with fresh state in its closure. Called once for each run, attacker and phase.
 *
 * A script's buffers, such as the statistics of BatchNorm, appear as 0 in the updates that the attack sees under local
 * steps. Under LEARN, the attack sees their true values.
 */
export type AttackFactory = () => (view: AttackView & RoundFacts) => Float32Array

/** A `VectorAttack` that may wait, for example for `probe`. */
export type AsyncVectorAttack = (view: AttackView) => Float32Array | Promise<Float32Array>

/** An `AttackFactory` whose attack uses the model's layout or gradients, and so may be async. */
export type AsyncAttackFactory = () => (
  view: AttackView & RoundFacts & ModelAccess,
) => Float32Array | Promise<Float32Array>

/**
 * Returns the forged vector that the attacker sends to one recipient. `recipientVector` is the honest vector that this
 * recipient has sent.
 */
export type PerRecipientAttack = (view: AttackView, recipientVector: Float32Array) => Float32Array

/** Vectors are summed in blocks of this many coordinates, so that the sums stay in the L1 cache. */
const blockLength = 1024

/** Returns the mean of the vectors, per coordinate, in float64. */
export function meanVector(vectors: readonly FloatVector[]): Float64Array {
  const sum = new Float64Array(vectors[0]?.length ?? 0)
  for (let from = 0; from < sum.length; from += blockLength) {
    const to = Math.min(from + blockLength, sum.length)
    for (const vector of vectors)
      for (let k = from; k < to; k++) sum[k] = (sum[k] as number) + (vector[k] as number)
    for (let k = from; k < to; k++) sum[k] = (sum[k] as number) / vectors.length
  }
  return sum
}

/**
 * Returns the standard deviation of each coordinate, given the mean `center`. As in NumPy, the divisor is the number of
 * vectors minus `ddof`. A single vector gives 0.
 */
export function standardDeviation(
  vectors: readonly Float32Array[],
  center: Float64Array,
  ddof: number,
): Float64Array {
  const squares = new Float64Array(center.length)
  const freedom = Math.max(1, vectors.length - ddof)
  for (let from = 0; from < squares.length; from += blockLength) {
    const to = Math.min(from + blockLength, squares.length)
    for (const vector of vectors)
      for (let k = from; k < to; k++) {
        const apart = (vector[k] as number) - (center[k] as number)
        squares[k] = (squares[k] as number) + apart * apart
      }
    for (let k = from; k < to; k++) squares[k] = Math.sqrt((squares[k] as number) / freedom)
  }
  return squares
}

/** Returns from + factor * direction, per coordinate. */
export function moveAlong(from: Float64Array, direction: FloatVector, factor: number): Float64Array {
  const result = new Float64Array(from.length)
  for (let k = 0; k < result.length; k++) result[k] = (from[k] as number) + factor * (direction[k] as number)
  return result
}

/** Returns |a - b|^2, in float64. */
export function squaredDistance(a: ArrayLike<number>, b: ArrayLike<number>): number {
  let sum = 0
  for (let k = 0; k < a.length; k++) {
    const apart = (a[k] ?? 0) - (b[k] ?? 0)
    sum += apart * apart
  }
  return sum
}

export function scalarProduct(a: ArrayLike<number>, b: ArrayLike<number>): number {
  let sum = 0
  for (let k = 0; k < a.length; k++) sum += (a[k] as number) * (b[k] ?? 0)
  return sum
}

/** Returns the inner product of `direction` and the rule's result if all attackers send `forged`. */
export function gainOf(forged: Float32Array, view: AttackView, direction: Float64Array): number {
  return scalarProduct(direction, view.aggregate([...view.honest, ...new Array(view.attackers).fill(forged)]))
}

/** Returns the Euclidean length of `a`, in float64. */
export function norm(a: ArrayLike<number>): number {
  let sum = 0
  for (let k = 0; k < a.length; k++) sum += (a[k] ?? 0) ** 2
  return Math.sqrt(sum)
}
