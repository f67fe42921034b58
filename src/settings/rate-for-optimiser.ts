/** Notices a learning rate that was left unchanged when somebody edited the optimiser. */

interface Training {
  readonly optimiser: { readonly kind: string }
  readonly learningRate: { readonly rate: number }
}

/**
 * The learning rates for models and data without tuned settings.
 * - SGD: medoid's momentum averages the gradients, whereas PyTorch's sums them. With momentum 0.9 the sum is ten times
 *   the average. So the learning rate 0.2 here corresponds to 0.02 in PyTorch.
 * - Adam: the learning rate is PyTorch's default.
 */
export const usualRates = { sgd: 0.2, adam: 0.001 } as const

/** Adam moves every weight by about its learning rate in a step, and initial weights are seldom larger than this. */
const excessiveForAdam = 0.1

/** Returns a sentence with the remedy, if the learning rate seems meant for another optimiser. */
export function describeUnfitRate({
  optimiser: { kind },
  learningRate: { rate },
}: Training): string | undefined {
  const isSgd = kind === 'sgd'
  const fits = isSgd ? rate > usualRates.adam : rate < excessiveForAdam
  if (fits) return undefined

  const [other, usual] = isSgd ? ['adam', usualRates.sgd] : ['sgd', usualRates.adam]
  return `training.learningRate.rate is ${rate}, which suits ${other}. With ${kind}, the model may learn nothing. Try ${usual}.`
}
