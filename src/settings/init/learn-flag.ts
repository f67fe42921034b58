/** The settings that `--learn` of `medoid init` and `medoid demo` stands for. */

import { commandError } from '../../util/command-errors.ts'
import { splitName } from '../../util/parameter.ts'
import type { LearnRule } from '../choices.ts'
import { resolveOwnSwarm } from '../swarm-file/swarm-file.ts'
import { applyAssignments } from './assignments.ts'
import { type GivenValue, givenIn } from './given-value.ts'

/** The median provably contracts nothing, so the trimmed mean stands in. Of four vectors, that is their median. */
export const contractingRules: Readonly<Record<LearnRule, string>> = { mda: 'mda', median: 'trmean' }

/** The smallest swarm that withstands an attacker under any rule. */
const leastMembers = 4

/** The profile `proven` is the paper's algorithm, which needs rules that contract. */
function ruleAssignments(rule: LearnRule, given: GivenValue): string[] {
  const isProven = given('agreement.profile') === 'proven'
  const mustContract = isProven && given('f') !== '0' && given('agreement.halvings') !== '0'
  return [
    'agreement.protocol=learn',
    `agreement.rule=${mustContract ? contractingRules[rule] : rule}`,
    ...(isProven ? [`agreement.modelRule=${contractingRules[rule]}`] : []),
  ]
}

/**
 * Returns the `name=value` assignments that select LEARN. The user's `set` must follow them, and overrides them.
 *
 * @throws COMMAND_CONFLICT if `set` names another protocol
 * @throws COMMAND_TOO_FEW_MEMBERS if it names an n that the rules are not proven for
 */
export function learnAssignments(rule: LearnRule, set: readonly string[]): string[] {
  const given = givenIn(set)
  if (splitName(given('agreement.protocol') ?? 'learn').name !== 'learn')
    throw commandError({ code: 'COMMAND_CONFLICT', options: '--learn and another agreement.protocol' })
  const { n, f, needed } = sizesUnder(rule, set)
  if (given('n') !== undefined && n < needed) {
    const withMedian = sizesUnder('median', set).needed
    throw commandError({ code: 'COMMAND_TOO_FEW_MEMBERS', rule, n, f, needed, fitsMedian: n >= withMedian })
  }
  return [...ruleAssignments(rule, given), `n=${learnMembers(rule, set)}`]
}

/** Returns the n of a swarm whose founder has chosen none. */
export function learnMembers(rule: LearnRule, set: readonly string[]): number {
  return Math.max(leastMembers, sizesUnder(rule, set).needed)
}

/** `needed` leaves out a rule of the user's `set` that no n suffices for. The guard refuses that rule. */
function sizesUnder(rule: LearnRule, set: readonly string[]) {
  const counted = set.filter((text) => /^(?:n=|f=|agreement[.=]|synchrony[.=])/.test(text))
  // The defences' own bounds would hide that of the rule.
  const { protocol, plan } = resolveOwnSwarm(
    applyAssignments([
      'defaults=plain',
      'synchrony.late=0',
      ...ruleAssignments(rule, givenIn(set)),
      ...counted,
    ]),
  )
  const bounds = protocol.assess(plan).phases.map(({ needed }) => needed)
  return { n: plan.n, f: plan.f, needed: Math.max(1, ...bounds.filter(Number.isFinite)) }
}
