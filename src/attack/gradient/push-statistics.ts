/**
 * Attacks the running statistics of BatchNorm. They bypass the rule and get a trimmed mean, so no search is needed:
 * any value beyond the honest range moves that mean furthest.
 *
 * No learner differentiates statistics. But a layer computes scale * (x - mean) / sqrt(variance) + bias. So with a
 * positive scale, a lower mean acts like a higher bias, and a lower variance like a higher scale.
 */
import type { Layout } from '../../model/flatten.ts'

/**
 * `gradient` raises the attack's objective. The next two aim at the round in which statistics are frozen, and training
 * first depends on them: `low` inflates all activations, and `high` switches ReLUs off.
 */
export const statisticsPushes = ['gradient', 'low', 'high', 'none'] as const
export type StatisticsPush = (typeof statisticsPushes)[number]

/** How the names of a layer's tensors end: in PyTorch, in Keras and TensorFlow.js, and in Flax NNX. */
const namings = [
  { mean: 'running_mean', variance: 'running_var', scale: 'weight', bias: 'bias' },
  { mean: 'moving_mean', variance: 'moving_variance', scale: 'gamma', bias: 'beta' },
  { mean: 'mean', variance: 'var', scale: 'scale', bias: 'bias' },
] as const

const farMove = 1000

export interface StatisticsTarget {
  readonly push: StatisticsPush
  readonly layout: Layout
  /** How many of the model's last coordinates are buffers. */
  readonly buffers: number
  readonly model: Float32Array
  /** The update of the parameters that does harm. Members subtract an update from their model. */
  readonly direction: Float32Array
}

/** Overwrites the statistics in `update`. Without a gradient of its scale or bias, a statistic goes up. */
export function pushStatistics(update: Float32Array, target: StatisticsTarget): void {
  const { push, layout, buffers, model, direction } = target
  if (push === 'none') return
  const starts = new Map(layout.map(({ name, start }) => [name, start]))
  for (const { name, start, end } of layout.filter(({ start }) => start >= model.length - buffers)) {
    const naming = namings.find(({ mean, variance }) => name.endsWith(mean) || name.endsWith(variance))
    if (naming === undefined) continue
    const isMean = name.endsWith(naming.mean)
    const layer = name.slice(0, -(isMean ? naming.mean : naming.variance).length)
    const scale = starts.get(layer + naming.scale)
    const partner = isMean ? starts.get(layer + naming.bias) : scale
    const harmsIfLower = (channel: number) =>
      scale !== undefined &&
      partner !== undefined &&
      (direction[partner + channel] as number) * (model[scale + channel] as number) < 0
    for (let k = start; k < end; k++) {
      const goesDown = push === 'gradient' ? harmsIfLower(k - start) : push === 'low'
      // No honest variance is below 0.
      const wayDown = isMean ? farMove : (model[k] as number)
      update[k] = goesDown ? wayDown : -farMove
    }
  }
}

/** A falling variance may be extrapolated below 0, where the model computes NaN. It then gets its value in `model`. */
export function resetNegativeVariances(
  extrapolated: Float32Array,
  { layout, buffers, model }: Pick<StatisticsTarget, 'layout' | 'buffers' | 'model'>,
): void {
  for (const { name, start, end } of layout) {
    if (start < model.length - buffers || !/var(?:iance)?(?:_\d+)?$/i.test(name)) continue
    for (let k = start; k < end; k++)
      if ((extrapolated[k] as number) < 0) extrapolated[k] = model[k] as number
  }
}
