/** Explains the rule for gradients that `medoid init --learn` chooses. */
import type { ResolvedSwarm } from '../../../swarm-file/resolve-swarm.ts'
import type { LearnRule } from '../../shared/choices.ts'
import { givenIn } from './given-value.ts'
import { plainMdaWarning } from './learn-defences.ts'

/** Returns the line to print, if the swarm does not get the usual rule of `--learn`. */
export function learnRuleLines(
  rule: LearnRule | undefined,
  swarm: ResolvedSwarm,
  set: readonly string[],
): string[] {
  if (rule === undefined || givenIn(set)('agreement.rule') !== undefined) return []
  if (swarm.plan.rule.text === 'trmean')
    return [
      'note         gradients get the trimmed mean, because repeated medians need not bring them together',
    ]

  const warning = plainMdaWarning(swarm, set)
  if (warning === undefined) return []

  // The theorem leaves no choice, so there is nothing to correct.
  if (swarm.plan.profile === 'proven')
    return ['note         the theorem needs plain mda; on non-IID data, one attacker can then ruin the model']
  return [`warning      ${warning.message}`]
}
