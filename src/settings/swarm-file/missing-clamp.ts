import type { CodedError } from '../../util/coded-error.ts'
import { splitName } from '../../util/parameter.ts'
import { hasMda } from '../defaults/defences.ts'
import { swarmError } from './errors.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'

/** Returns a warning if LEARN's MDA has no clamp, as in a stored run that began before the clamp was a default. */
export function missingClampWarning({ settings, plan }: ResolvedSwarm): CodedError | undefined {
  const isLearnMda = splitName(settings.agreement.protocol).name === 'learn' && hasMda(settings)
  // LEARN's theorem holds only without the clamp.
  if (!isLearnMda || plan.f === 0 || plan.profile === 'proven' || plan.rule.isInHonestRange) return undefined
  return swarmError({ code: 'DAEMON_MISSING_CLAMP' })
}
