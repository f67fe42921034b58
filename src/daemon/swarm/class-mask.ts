import { predictsClass } from '../../data/data-settings.ts'
import type { SwarmSettings } from './swarm-schema.ts'

/**
 * Whether the loss masks the classes that a member lacks, so that `training.softMask` has an effect. A script has its own
 * loss, and a private member adds the logarithms of its noisy class counts instead.
 */
export function masksClasses({ task, data, model, training, privacy }: SwarmSettings): boolean {
  const hasClasses = task.data === 'mnist' || predictsClass(data)
  const isCrossEntropy = training.loss === 'auto' || training.loss === 'cross-entropy'
  const isBalanced = privacy === undefined && training.batches !== 'uniform'
  return typeof model !== 'number' && hasClasses && isCrossEntropy && isBalanced
}
