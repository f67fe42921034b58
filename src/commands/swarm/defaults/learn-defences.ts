/** Chooses the defences that `medoid init --learn` adds. docs/results.md has the measurements. */
import { repeatsExchanges, roundsPerStep } from '../../../agreement/profile.ts'
import { canDefendLearn, canWaitForSlow } from '../../../settings/defences.ts'
import { hasGradientBits } from '../../../settings/effects.ts'
import { canRelaxLearn } from '../../../settings/lookup-tables.ts'
import { masksClasses } from '../../../swarm-file/class-mask.ts'
import { swarmError } from '../../../swarm-file/errors.ts'
import type { ResolvedSwarm } from '../../../swarm-file/resolve-swarm.ts'
import type { CodedError } from '../../../util/coded-error.ts'
import { splitName } from '../../../util/parameter.ts'
import type { LearnRule } from '../../shared/choices.ts'
import { scriptDefences } from './defences.ts'
import { givenIn } from './given-value.ts'

/** MDA resists attackers best if honest members correct each other's classes more. The median then learns less. */
const softMasks: Readonly<Record<LearnRule, number>> = { mda: 2, median: 4 }

/**
 * Returns the `name=value` assignments that harden `draft`, the swarm of `learnDefaults` and of the user's `set`.
 *
 * Without NNM, an attacker that wins MDA's ties can choose which honest member is dropped.
 * Without the clamp, it can spend its whole norm on the coordinates that it chooses. Over many rounds, that switches
 * off a network's hidden units (the attack `switch-off`).
 */
export function learnDefences(rule: LearnRule, draft: ResolvedSwarm, { isForScript = false } = {}): string[] {
  const { settings } = draft
  // `normalise` contracts nothing, so it cannot serve an agreement on gradients of several exchanges.
  const isNormalised = rule === 'mda' && settings.f > 0 && !repeatsExchanges(draft.plan)
  return [
    ...(isNormalised ? ['agreement.rule=normalise>nnm>mda>clamp'] : []),
    ...(hasGradientBits(draft) ? ['agreement.gradientBits=4'] : []),
    ...(isForScript && settings.n > 1 ? ['agreement.equalModels=true'] : []),
    ...(canDefendLearn(settings) ? ['agreement.boundedTraffic=true'] : []),
    ...(masksClasses(settings) && !isForScript ? [`training.softMask=${softMasks[rule]}`] : []),
    ...(isForScript ? scriptDefences(settings) : []),
    ...(canWaitForSlow(settings) ? ['synchrony.waitForSlow=true'] : []),
    ...(isForScript && canDefendLearn(settings) ? ['synchrony.timetable=true'] : []),
  ]
}

/** Returns the assignments that relax the clamp of `draft` in embedding tables. */
export function learnTables(draft: ResolvedSwarm, set: readonly string[]): string[] {
  const isDeclined = givenIn(set)('lookupTables') === 'none'
  if (isDeclined || draft.plan.f === 0 || !canRelaxLearn(draft)) return []
  return ['agreement.tableLeeway=true', 'lookupTables=auto']
}

/** Returns a warning if the user's `set` has kept `--learn mda` from normalising. */
export function plainMdaWarning(swarm: ResolvedSwarm, set: readonly string[]): CodedError | undefined {
  const { plan } = swarm
  if (plan.f === 0 || plan.rule.text !== 'mda' || givenIn(set)('agreement.rule') !== undefined)
    return undefined
  return swarmError({ code: 'DAEMON_PLAIN_MDA' })
}

/** Returns a warning if the swarm aggregates the models of every round by MDA. */
export function mdaOnModelsWarning({ protocol, plan }: ResolvedSwarm): CodedError | undefined {
  if (!protocol.hasProfiles || plan.f === 0) return undefined

  const hasMda = plan.modelRule.text.split('>').some((stage) => splitName(stage).name === 'mda')
  const exchangesModels = roundsPerStep(plan, plan.rule, plan.modelRule, plan).model > 0
  return hasMda && exchangesModels ? swarmError({ code: 'SWARM_MDA_ON_MODELS' }) : undefined
}
