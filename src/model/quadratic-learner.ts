/**
 * A learner for tests and simulations. Its loss is 0.5 * ||theta - center||^2, where theta are the parameters.
 * The gradient is exactly theta - center. So the effect of a protocol or an attack can be measured without
 * sampling noise.
 */
import { seededRandom } from '../util/prng.ts'
import { requireLength } from './flatten.ts'
import type { Evaluation, GradientOptions, Learner, ProbeOptions } from './learner.ts'
import { type LearningRateSchedule, learningRate } from './schedule.ts'

export interface QuadraticLearnerOptions {
  /** The parameters at which this peer's loss is smallest. Different centers simulate peers with different data. */
  readonly center: Float32Array
  /** The initial values of the parameters. @default zeros */
  readonly start?: Float32Array
  readonly schedule: LearningRateSchedule
  /**
   * The coefficient of the weight decay.
   * @default 0
   */
  readonly weightDecay?: number
  /**
   * Normal noise that is added to each coordinate of a gradient. `deviation` is its standard deviation.
   * @default none
   */
  readonly noise?: { readonly deviation: number; readonly seed: number; readonly member: number }
}

/**
 * Returns a learner for tests, whose loss is half the squared distance from its parameters to `center`. The noise in
 * its gradients depends only on `noise` and the step.
 */
export function quadraticLearner(options: QuadraticLearnerOptions): Learner {
  const { center, schedule, weightDecay = 0, noise } = options
  const dimension = center.length
  const theta = new Float32Array(dimension)
  if (options.start) {
    requireLength(options.start, dimension)
    theta.set(options.start)
  }
  return {
    dimension,
    async gradient({ step }: GradientOptions) {
      const random = noise && seededRandom(noise.seed, 'noise', noise.member, step)
      const deviation = noise?.deviation ?? 0
      return theta.map((value, i) => value - Number(center[i]) + (random ? deviation * random.normal() : 0))
    },
    async apply(direction, step) {
      requireLength(direction, dimension)
      const rate = learningRate(schedule, step)
      theta.forEach((value, i) => {
        theta[i] = value - rate * (Number(direction[i]) + weightDecay * value)
      })
    },
    async parameters() {
      return theta.slice()
    },
    async load(parameters) {
      requireLength(parameters, dimension)
      theta.set(parameters)
    },
    /** There are no samples to classify. So the accuracy is 1 if the parameters equal `center`, and otherwise 0. */
    async evaluate({ trial = theta } = {}): Promise<Evaluation> {
      const loss = trial.reduce((sum, value, i) => sum + 0.5 * (value - Number(center[i])) ** 2, 0)
      return { loss, accuracy: loss === 0 ? 1 : 0, samples: 0 }
    },
    async probe({ model }: ProbeOptions) {
      requireLength(model, dimension)
      const gradient = model.map((value, i) => value - Number(center[i]))
      return { loss: gradient.reduce((sum, value) => sum + 0.5 * value ** 2, 0), gradient }
    },
    async close() {},
  }
}
