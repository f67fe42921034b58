/**
 * Gradients of softmax and of normalisation layers. `x` is the input, and `y` is the output. `g` is the
 * gradient of the loss with respect to `y`.
 */

import { axesOf } from '../builder.ts'
import { floatOf, intOf } from '../graph.ts'
import { normaliseAxis } from '../shapes.ts'
import type { Gradients } from './gradient.ts'

export const normalisation: Gradients = {
  // y = e^x / Σe^x, so the gradient of x is y (g - Σ g y).
  Softmax: ({ b, g, y: raw, ...node }) => {
    // A row that a mask hides completely is NaN. PyTorch's attention replaces it by zeros, and its gradient is 0.
    const isChecked = b.steps.some(
      ({ operation, inputs }) => operation === 'IsNaN' && inputs[0]?.name === raw.name,
    )
    const y = isChecked ? b.where(b.one('IsNaN', [raw]), 0, raw) : raw
    const product = b.mul(g, y)
    return [
      b.sub(product, b.mul(y, b.sum(product, [normaliseAxis(intOf(node, 'axis', -1), y.shape.length)]))),
    ]
  },
  // y = x - log Σe^x, so the gradient of x is g - e^y Σg.
  LogSoftmax: ({ b, g, y, ...node }) => {
    const total = b.sum(g, [normaliseAxis(intOf(node, 'axis', -1), y.shape.length)])
    return [b.sub(g, b.mul(b.exp(y), total))]
  },
  // y = h scale + bias, where h = (x - mean) / deviation is the normalised input. With k = g scale, the
  // gradient of x is (k - mean(k) - h mean(k h)) / deviation.
  LayerNormalization: ({ b, g, outputs: [, mean, inverse], ...node }, x, scale) => {
    if (mean === undefined || inverse === undefined) return []
    const rank = x.shape.length
    const axes = axesOf(rank).slice(normaliseAxis(intOf(node, 'axis', -1), rank))
    const normalised = b.mul(b.sub(x, mean), inverse)
    const scaled = b.mul(g, scale)
    const correction = b.add(b.mean(scaled, axes), b.mul(normalised, b.mean(b.mul(scaled, normalised), axes)))
    return [b.mul(b.sub(scaled, correction), inverse), b.mul(g, normalised), g]
  },
  // y = (x - mean) scale / √(variance + ε) + bias. The mean and the variance are usually stored, but a layer without
  // running statistics computes them from x.
  BatchNormalization: ({ b, g, inputs: [, , , mean, variance], ...node }, x, scale) => {
    if (mean === undefined || variance === undefined) return []
    const rest = axesOf(x.shape.length).toSpliced(1, 1)
    const perChannel = (value: typeof mean) =>
      b.reshape(value, [value.shape[0] ?? 1, ...rest.slice(1).map(() => 1)])
    const deviation = b.sqrt(b.add(variance, floatOf(node, 'epsilon', 1e-5)))
    const normalised = b.div(b.sub(x, perChannel(mean)), perChannel(deviation))
    const factor = b.div(scale, deviation)
    const [ofScale, ofBias] = [b.sum(b.mul(g, normalised), rest, false), b.sum(g, rest, false)]
    return [
      b.mul(g, perChannel(factor)),
      ofScale,
      ofBias,
      b.neg(b.mul(ofBias, factor)),
      b.mul(b.mul(ofScale, b.div(factor, deviation)), -0.5),
    ]
  },
}
