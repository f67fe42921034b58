import type { GivenValue } from './given-value.ts'

const sgdRate = 0.1

/** Stale gradients lag behind the model. Momentum adds to that lag, and a large learning rate makes it count. */
export function kardamDefaults(given: GivenValue): string[] {
  const isSgd = (given('training.optimiser.kind') ?? 'sgd') === 'sgd'
  return ['training.momentum=0', ...(isSgd ? [`training.learningRate.rate=${sgdRate}`] : [])]
}
