/**
 * Momentum against attackers. Each member sends a running mean of its gradients. A running mean has less variance than
 * a gradient, so an attack can hide less well among the honest vectors.
 *
 * Sources of this method: Karimireddy, He and Jaggi, "Learning from history for Byzantine robust optimization", 2021;
 * Farhadkhani et al., "Byzantine machine learning made easy by resilient averaging of momentums", 2022.
 */

import { copyVector, inSlices } from '../../util/block-pass.ts'
import type { GradientOptions, Learner, StepsOptions } from '../learner.ts'
import { wrapLearner } from '../learner.ts'
import type { MomentumPlacement } from '../learner-options.ts'

/** The running mean of a learner's gradients. */
export interface RunningMean {
  readonly vector: Float32Array
  /** Counts one more gradient, and returns the weight of the old mean. The gradient has the rest of the weight. */
  betaFor(options: GradientOptions): number
}

export interface LearnerWithMean extends Learner {
  /** Like `takeSteps`, but updates `mean` on the GPU too, and steps along it. */
  readonly takeStepsAlong?: (mean: RunningMean, options: StepsOptions) => Promise<void>
}

export interface MomentumOptions {
  readonly momentum: number
  readonly isServer?: boolean
  /**
   * How many of the last coordinates are buffers. They get no momentum, under which a falling variance would overshoot
   * and become negative.
   * @default 0
   */
  readonly buffers?: number | undefined
}

/**
 * Adds momentum to `learner`. `place` says where:
 * - `worker`: to the gradients that it computes. A server computes none, so its learner is returned unchanged.
 * - `step`: to the updates that it applies to its parameters.
 */
export function withMomentumAt(
  place: MomentumPlacement,
  learner: Learner,
  { momentum, isServer = false, buffers }: MomentumOptions,
): Learner {
  if (place === 'step') return withStepMomentum(learner, momentum, buffers)
  return isServer ? learner : withMomentum(learner, momentum, buffers)
}

/**
 * Adds momentum to a learner's gradients. `gradient` then gives a running mean m of the plain gradients g:
 *
 *     m = beta * m + (1 - beta) * g,   starting from m = 0
 *
 * Each call updates m, so call `gradient` exactly once per step.
 *
 * A member that rejoins the run does not start from 0, because its vector would then have a much smaller norm than the
 * others'. Instead it uses the plain mean of its new gradients for the first 1 / (1 - beta) steps.
 *
 * @param beta the momentum coefficient, 0 <= beta < 1. With 0, `gradient` returns plain gradients
 */
export function withMomentum(learner: LearnerWithMean, beta: number, buffers = 0): Learner {
  if (beta === 0) return learner
  const vector = new Float32Array(learner.dimension - buffers)
  let hasMomentum = false
  let gradientsSinceReturn = Number.POSITIVE_INFINITY
  const betaFor = (options: GradientOptions) => {
    const isReturning = options.isReturning || (!hasMomentum && options.step > 1)
    hasMomentum = true
    gradientsSinceReturn = isReturning ? 1 : gradientsSinceReturn + 1
    return Math.min(beta, 1 - 1 / gradientsSinceReturn)
  }
  const { takeStepsAlong } = learner
  return wrapLearner(learner, {
    async gradient(options) {
      const gradient = await learner.gradient(options)
      const weight = betaFor(options)
      if (weight === 0) {
        await copyVector(gradient.subarray(0, vector.length), vector)
        return gradient
      }
      await updateMomentum(vector, weight, gradient)
      // Write to the gradient's array. This avoids allocating another vector in each step.
      return copyVector(vector, gradient)
    },
    takeSteps:
      takeStepsAlong &&
      ((options) => {
        // The old mean may be infinite, and the weight 0 would not remove it.
        if (options.batches[0]?.isReturning) vector.fill(0)
        return takeStepsAlong({ vector, betaFor }, options)
      }),
  })
}

/**
 * Adds momentum to a learner's model updates, for protocols in which members send plain gradients. `apply` then uses a
 * running mean m in place of its argument `direction`: m = beta * m + (1 - beta) * direction, starting from m = 0.
 *
 * @param beta the momentum coefficient, 0 <= beta < 1. With 0, there is no momentum
 */
export function withStepMomentum(learner: Learner, beta: number, buffers = 0): Learner {
  if (beta === 0) return learner
  const momentum = new Float32Array(learner.dimension)
  return wrapLearner(learner, {
    apply: async (direction, step) => {
      await updateMomentum(momentum, beta, direction)
      const firstBuffer = momentum.length - buffers
      momentum.set(direction.subarray(firstBuffer), firstBuffer)
      return learner.apply(momentum, step)
    },
  })
}

function updateMomentum(momentum: Float32Array, beta: number, vector: Float32Array): Promise<void> {
  const rest = 1 - beta
  return inSlices(momentum.length, (from, to) => {
    for (let i = from; i < to; i++)
      momentum[i] = beta * (momentum[i] as number) + rest * (vector[i] as number)
  })
}
