import { predictsClass } from '../data/data-settings.ts'
import { type CommonSettings, samplesOf } from './defaults/draft.ts'

/**
 * Whether the loss masks the classes that a member lacks, so that `training.softMask` has an effect. A script has its own
 * loss, and a private member adds the logarithms of its noisy class counts instead.
 *
 * Under the soft mask, a site with one class contributes that class. Without it, the site's gradient is 0. The mask
 * does not change the calibration.
 */
export function masksClasses({ task, data, model, training, privacy }: CommonSettings): boolean {
  const hasClasses = samplesOf({ task }) === 'mnist' || predictsClass(data)
  const isCrossEntropy = training.loss === 'auto' || training.loss === 'cross-entropy'
  const isBalanced = privacy === undefined && training.batches !== 'uniform'
  return typeof model !== 'number' && hasClasses && isCrossEntropy && isBalanced
}
