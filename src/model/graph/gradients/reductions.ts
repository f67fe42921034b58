/**
 * Gradients of sums, means, maxima and norms over axes. The comment above each entry of the table shows the
 * derivative of the result `y` with respect to one element `x` of the input.
 */
import type { Builder } from '../builder.ts'
import { reducedAxes, type Value } from '../shapes.ts'
import type { Backward, Gradient, Gradients } from './gradient.ts'

interface Reduction {
  readonly b: Builder
  /** The gradient of the result. The reduced axes are kept as axes of size 1. */
  readonly g: Value
  /** The result. The reduced axes are kept as axes of size 1. */
  readonly y: Value
  readonly axes: readonly number[]
}

/**
 * Builds the gradient function of a reduction, such as ReduceSum, from the formula `rule`. The formula can ignore
 * `keepdims`: it always sees the reduced axes as axes of size 1.
 */
const reduction =
  (rule: (at: Reduction, x: Value) => Value): Gradient =>
  (at: Backward, x) => {
    const axes = reducedAxes(at)
    const kept = x.shape.map((size, axis) => (axes.includes(axis) ? 1 : size))
    const { b } = at
    return [b.expand(rule({ b, g: b.reshape(at.g, kept), y: b.reshape(at.y, kept), axes }, x), x.shape)]
  }

/**
 * The gradient of a maximum or minimum. If several elements equal the result, they share its gradient equally,
 * as in PyTorch.
 */
const extremum = reduction(({ b, g, y, axes }, x) => {
  const winner = b.equal(x, y)
  return b.where(winner, b.div(g, b.sum(b.cast(winner, x.type), axes)), 0)
})

export const reductions: Gradients = {
  // (Σx)' = 1
  ReduceSum: reduction(({ g }) => g),
  // (Σx / n)' = 1 / n
  ReduceMean: reduction(({ b, g, axes }, x) => b.mul(g, 1 / b.count(x, axes))),
  ReduceMax: extremum,
  ReduceMin: extremum,
  // (Πx)' = y / x. The gradient of an element that is 0 is NaN.
  ReduceProd: reduction(({ b, g, y }, x) => b.div(b.mul(g, y), x)),
  // (Σ|x|)' = sign(x)
  ReduceL1: reduction(({ b, g }, x) => b.mul(g, b.sign(x))),
  // (√Σx²)' = x / y, and 0 for a vector of zeros
  ReduceL2: reduction(({ b, g, y }, x) => b.mul(x, b.where(b.greater(y, 0), b.div(g, y), 0))),
  // (Σx²)' = 2x
  ReduceSumSquare: reduction(({ b, g }, x) => b.mul(b.mul(g, 2), x)),
  // (log Σe^x)' = e^(x - y)
  ReduceLogSumExp: reduction(({ b, g, y }, x) => b.mul(g, b.exp(b.sub(x, y)))),
}
