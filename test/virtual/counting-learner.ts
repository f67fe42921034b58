/** A learner whose weights count the rounds, so that lost training shows, however soon a model converges again. */

import { maxExactParameters } from '../../src/gar/kernels/quantisation.ts'
import type { Learner } from '../../src/model/learner.ts'

/** A dimension for each encoding of updates (src/protocols/local-steps/README.md). */
export const encodings = { exact: 24, quantised: 10_240, compressed: 2 ** 17 } as const
export type Encoding = keyof typeof encodings

/**
 * How far each kind of weight moves in a round. All kinds share each block of the quantiser. So an update that spans
 * many rounds rounds the slow ones away.
 */
export const speeds = [1, 0.3, 0.06, 0.001] as const

/** The share by which a member's speeds differ from `speeds`. */
const unevenness = 0.05

/** The counters have blocks of their own, so that they do not drown the first coordinates. */
const firstCounter = (dimension: number) => (dimension > maxExactParameters ? 256 : 8)

/**
 * Appends counters to the parameters of `inner`.
 *
 * @param uniform returns random numbers from 0 to 1
 */
export function countingLearner(inner: Learner, dimension: number, uniform: () => number): Learner {
  const model = new Float32Array(dimension)
  const first = firstCounter(dimension)
  const own = Array.from(
    { length: 4 * speeds.length },
    (_, i) => Number(speeds[i % speeds.length]) * (1 + unevenness * (2 * uniform() - 1)),
  )
  const descent = model.map((_, i) => (i < first ? 0 : -Number(own[i % own.length])))
  return {
    dimension,
    async gradient(options) {
      const gradient = descent.slice()
      gradient.set(await inner.gradient(options))
      return gradient
    },
    async apply(direction, step) {
      await inner.apply(direction.subarray(0, inner.dimension), step)
      for (let i = first; i < dimension; i++) model[i] = Number(model[i]) - Number(direction[i])
    },
    async parameters() {
      const parameters = model.slice()
      parameters.set(await inner.parameters())
      return parameters
    },
    async load(parameters) {
      model.set(parameters)
      await inner.load(parameters.subarray(0, inner.dimension))
    },
    evaluate: () => inner.evaluate(),
    close: () => inner.close(),
  }
}

/** Returns the mean of the weights of each speed. */
export function countersOf(model: Float32Array): number[] {
  const counters = model.subarray(firstCounter(model.length))
  return speeds.map((_, kind) => {
    let sum = 0
    for (let i = kind; i < counters.length; i += speeds.length) sum += Number(counters[i])
    return sum / (counters.length / speeds.length)
  })
}
