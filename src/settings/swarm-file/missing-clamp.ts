import type { CodedError } from '../../util/coded-error.ts'
import { splitName } from '../../util/parameter.ts'
import { hasMda } from '../defaults/defences.ts'
import { swarmError } from './errors.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'
import { swarmSchema } from './swarm-schema.ts'

/** Whether the swarm has the rule that a file gets if it names none and takes no defaults. That rule has no clamp. */
export const hasPlainRule = ({ settings, protocol }: ResolvedSwarm): boolean =>
  protocol.recommendsClamp === true && settings.agreement.rule === swarmSchema.parse({}).agreement.rule

/** Returns a warning if LEARN's MDA or the plain rule has no clamp, as in a run that began before the clamp was a default. */
export function missingClampWarning(swarm: ResolvedSwarm): CodedError | undefined {
  const { settings, plan } = swarm
  // LEARN's theorem holds only without the clamp.
  if (plan.f === 0 || plan.profile === 'proven' || plan.rule.isInHonestRange) return undefined
  const isLearn = splitName(settings.agreement.protocol).name === 'learn'
  // The default protocol's private rule has no clamp on purpose.
  if (!isLearn && settings.privacy !== undefined) return undefined
  const lacksClamp = hasPlainRule(swarm) || (isLearn && hasMda(settings))
  return lacksClamp ? swarmError({ code: 'DAEMON_MISSING_CLAMP' }) : undefined
}
