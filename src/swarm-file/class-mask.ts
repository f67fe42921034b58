import { predictsClass } from '../data/data-settings.ts'
import { stateVectorCount } from '../protocols/parse-optimiser.ts'
import type { CodedError } from '../util/coded-error.ts'
import { swarmError } from './errors.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'
import type { SwarmSettings } from './swarm-schema.ts'

/**
 * Whether the loss masks the classes that a member lacks, so that `training.softMask` has an effect. A script has its own
 * loss, and a private member adds the logarithms of its noisy class counts instead.
 *
 * Under the soft mask, a site with one class contributes that class. Without it, the site's gradient is 0. The mask
 * does not change the calibration.
 */
export function masksClasses({ task, data, model, training, privacy }: SwarmSettings): boolean {
  const hasClasses = task.data === 'mnist' || predictsClass(data)
  const isCrossEntropy = training.loss === 'auto' || training.loss === 'cross-entropy'
  const isBalanced = privacy === undefined && training.batches !== 'uniform'
  return typeof model !== 'number' && hasClasses && isCrossEntropy && isBalanced
}

/** Returns a warning if the server optimiser's momentum would amplify attacks on classes that nobody defends. */
export function hardMaskWarning({ settings, plan }: ResolvedSwarm): CodedError | undefined {
  const hasMomentum = stateVectorCount(plan.serverOptimiser) > 0
  const isHard = masksClasses(settings) && settings.training.softMask === undefined
  return hasMomentum && isHard && plan.f > 0 ? swarmError({ code: 'DAEMON_HARD_MASK' }) : undefined
}
