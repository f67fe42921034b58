/** Refuses MDA as the rule for models, which only a stored run may keep. */
import { roundsPerStep } from '../../agreement/profile.ts'
import { splitName } from '../../util/parameter.ts'
import { isPlain } from '../defaults/with-defaults.ts'
import { swarmError } from './errors.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'

/** @throws SWARM_MDA_ON_MODELS, unless the user has asked for the algorithm of LEARN's paper */
export function checkNewSwarm(swarm: ResolvedSwarm): void {
  const { filled } = swarm
  if (filled !== undefined && !isPlain(filled.written) && hasMdaOnModels(swarm))
    throw swarmError({ code: 'SWARM_MDA_ON_MODELS' })
}

/** Whether LEARN aggregates the models of every round by MDA, although no theorem asks for that. */
export function hasMdaOnModels({ protocol, plan }: ResolvedSwarm): boolean {
  if (!protocol.hasProfiles || plan.f === 0 || plan.profile === 'proven') return false
  const hasMda = plan.modelRule.text.split('>').some((stage) => splitName(stage).name === 'mda')
  return hasMda && roundsPerStep(plan, plan.rule, plan.modelRule, plan).model > 0
}
