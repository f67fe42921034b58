/** Compares the swarm of a script with the defences that `medoid init --script` would have written for it. */
import { needsMeasuring } from '../../../agreement/measuring-round.ts'
import type { Layout } from '../../../model/flatten.ts'
import { canMeasure } from '../../../settings/defences.ts'
import { swarmError } from '../../../swarm-file/errors.ts'
import { isEvaluationRun } from '../../../swarm-file/evaluation-run.ts'
import type { ResolvedSwarm } from '../../../swarm-file/resolve-swarm.ts'
import type { CodedError } from '../../../util/coded-error.ts'
import { splitName } from '../../../util/parameter.ts'
import { scriptDefences } from './defences.ts'
import { givenIn } from './given-value.ts'
import { learnDefences } from './learn-defences.ts'

interface MissingDefence {
  /** The setting with its value, as in a swarm file. */
  readonly setting: string
  /** Completes the sentence "An attacker can ...". */
  readonly harm: string
}

/**
 * Returns one warning for all defences that the swarm lacks, although its founder has not declined them.
 *
 * @param layout the tensors of the script's model, which `swarm` must then include. Undefined if the script has not run
 */
export function missingDefencesWarning(swarm: ResolvedSwarm, layout?: Layout): CodedError | undefined {
  if (isEvaluationRun(swarm.settings)) return undefined
  const missing = [...missingRule(swarm), ...missingMeasuringRound(swarm, layout)]
  if (missing.length === 0) return undefined

  return swarmError({
    code: 'SWARM_MISSING_DEFENCES',
    settings: missing.map(({ setting }) => setting),
    harms: missing.map(({ harm }) => harm),
  })
}

/** Finds MDA without some of its stages. Any other rule is the user's choice, as is any rule in a file for a script. */
function missingRule(swarm: ResolvedSwarm): MissingDefence[] {
  const { protocol, plan, isForScript } = swarm
  if (isForScript || splitName(protocol.text).name !== 'learn') return []
  const wanted = givenIn(learnDefences('mda', swarm, { isForScript: true }))('agreement.rule')
  if (wanted === undefined || wanted === plan.rule.text) return []

  const stages = plan.rule.text.split('>')
  if (!stages.includes('mda') || !stages.every((stage) => wanted.split('>').includes(stage))) return []
  return [{ setting: `agreement.rule: ${wanted}`, harm: `do far more harm under ${plan.rule.text}` }]
}

function missingMeasuringRound(
  { settings, plan }: ResolvedSwarm,
  layout: Layout | undefined,
): MissingDefence[] {
  const isWanted = givenIn(scriptDefences(settings))('agreement.measuringRound') === 'true'
  if (!isWanted || settings.agreement.measuringRound !== undefined || !canMeasure(settings)) return []
  if (layout !== undefined && !needsMeasuring({ ...plan, measuringRound: true }, layout)) return []

  const harm = `ruin the model through its BatchNorm statistics${layout === undefined ? ', if it has any' : ''}`
  return [{ setting: 'agreement.measuringRound: true', harm }]
}
