import { stateVectorCount } from '../../protocols/parse-optimiser.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { masksClasses } from '../class-mask.ts'
import { swarmError } from './errors.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'

/** Returns a warning if the server optimiser's momentum would amplify attacks on classes that nobody defends. */
export function hardMaskWarning({ settings, plan }: ResolvedSwarm): CodedError | undefined {
  const hasMomentum = stateVectorCount(plan.serverOptimiser) > 0
  const isHard = masksClasses(settings) && settings.training.softMask === undefined
  return hasMomentum && isHard && plan.f > 0 ? swarmError({ code: 'DAEMON_HARD_MASK' }) : undefined
}
