/** Explains the rule for gradients that `medoid init --learn` chooses. */

import type { LearnRule } from '../../settings/choices.ts'
import { givenIn } from '../../settings/init/given-value.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'

/** Returns the line to print, if the swarm does not get the usual rule of `--learn`. */
export function learnRuleLines(
  rule: LearnRule | undefined,
  { plan }: ResolvedSwarm,
  set: readonly string[],
): string[] {
  if (rule === undefined || givenIn(set)('agreement.rule') !== undefined) return []
  if (plan.rule.text === 'trmean')
    return [
      'note         gradients get the trimmed mean, because repeated medians need not bring them together',
    ]
  if (plan.f > 0 && plan.rule.text === 'mda' && plan.profile === 'proven')
    return ['note         the theorem needs plain mda; on non-IID data, one attacker can then ruin the model']
  return []
}
