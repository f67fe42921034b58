/** Chooses the defences that `medoid init --learn` adds. docs/results.md has the measurements. */
import { canWaitForSlow } from '../../../settings/defences.ts'
import { masksClasses } from '../../../swarm-file/class-mask.ts'
import { swarmError } from '../../../swarm-file/errors.ts'
import type { ResolvedSwarm } from '../../../swarm-file/resolve-swarm.ts'
import type { CodedError } from '../../../util/coded-error.ts'
import type { LearnRule } from '../../shared/choices.ts'
import { givenIn } from './given-value.ts'

/** MDA resists attackers best if honest members correct each other's classes more. The median then learns less. */
const softMasks: Readonly<Record<LearnRule, number>> = { mda: 2, median: 4 }

/** A user who names an edition asks for the settings that its release wrote. */
const namesEdition = (set: readonly string[]) => givenIn(set)('edition') !== undefined

/** `normalise` contracts nothing, so it cannot serve an agreement on gradients of several exchanges. */
const repeatsExchanges = ({ plan: { profile, rounds = 1 } }: ResolvedSwarm) =>
  profile === 'proven' || profile === 'garfield' || rounds > 1

/**
 * Returns the `name=value` assignments that harden `draft`, the swarm of `learnDefaults` and of the user's `set`.
 *
 * Without NNM, an attacker that wins MDA's ties can choose which honest member is dropped.
 * The clamp costs plain SGD a little accuracy, and gains nothing. Adam and most scripts move all coordinates about
 * equally far, so there an attacker's norm does far more harm in the coordinates that it chooses.
 */
export function learnDefences(
  rule: LearnRule,
  draft: ResolvedSwarm,
  set: readonly string[],
  { isForScript = false } = {},
): string[] {
  if (namesEdition(set)) return []
  const { settings } = draft
  const isNormalised = rule === 'mda' && settings.f > 0 && !repeatsExchanges(draft)
  const isClamped = isForScript || settings.training.optimiser.kind !== 'sgd'
  return [
    ...(isNormalised ? [`agreement.rule=normalise>nnm>mda${isClamped ? '>clamp' : ''}`] : []),
    ...(masksClasses(settings) && !isForScript ? [`training.softMask=${softMasks[rule]}`] : []),
    ...(canWaitForSlow(settings) ? ['synchrony.waitForSlow=true'] : []),
  ]
}

/** Returns a warning if the user's `set` has kept `--learn mda` from normalising. */
export function plainMdaWarning(swarm: ResolvedSwarm, set: readonly string[]): CodedError | undefined {
  const { plan } = swarm
  if (plan.f === 0 || plan.rule.text !== 'mda' || givenIn(set)('agreement.rule') !== undefined)
    return undefined
  const problem = repeatsExchanges(swarm)
    ? { reason: 'it exchanges gradients several times in a step', remedy: 'Prefer the profile practical' }
    : { reason: 'a named edition keeps the settings of its release', remedy: 'Name no edition' }
  return swarmError({ code: 'DAEMON_PLAIN_MDA', ...problem })
}
