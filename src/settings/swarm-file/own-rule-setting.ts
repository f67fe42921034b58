/**
 * Lets a swarm aggregate gradients by a rule that its members wrote themselves.
 *
 * Members never send each other code. The swarm's settings only identify the rule, as `agreement.rule: own:ID`. Each
 * member supplies its own copy, and a member without a matching copy does not start.
 */
import type { AgreementRule } from '../../agreement/rule.ts'
import { ownRule } from '../../gar/own-rule.ts'
import type { ReadyRule } from '../../gar/pipeline.ts'
import { swarmError } from './errors.ts'

/** One member's copy of a user's rule. */
export interface OwnRuleCopy {
  readonly rule: ReadyRule
  /** Identifies the rule and its version, in letters, digits, `-` and `_`. The commands use a hash of the file. */
  readonly id: string
}

/** Returns the value of `agreement.rule` that selects a user's own rule. */
export function ownRuleSetting({ id }: OwnRuleCopy): string {
  return `own:${id}`
}

export function isOwnRuleSetting(setting: string): boolean {
  return /^own:[\w-]{1,64}$/.test(setting)
}

/**
 * Returns a stand-in for a user's rule, so that a swarm's settings can be checked without the rule's code. It has the
 * default bound of `ownRule` and no proofs, and cannot aggregate.
 */
export function standInFor(setting: string): AgreementRule {
  // The protocol `two-server` accepts only generators. The user's rule may be one, so the stand-in must be one too.
  const { text, bound, sameForAll, minimum, check, plan } = ownRule({
    name: setting,
    *run() {
      yield { kind: 'squared-distances' }
      return { kind: 'copy', position: 0 }
    },
  })
  const aggregate = () => {
    throw swarmError({ code: 'DAEMON_WRONG_RULE', setting })
  }
  return { text, bound, sameForAll, minimum, check, plan, aggregate }
}

/**
 * Checks that this member has the user-written rule that the swarm asks for, and returns that rule. Returns undefined
 * if the swarm uses a built-in rule.
 *
 * @param setting the swarm's `agreement.rule`
 * @throws DAEMON_WRONG_RULE if the member's rule is missing, different or not asked for
 */
export function matchOwnRule(setting: string, copy: OwnRuleCopy | undefined): ReadyRule | undefined {
  const given = copy && ownRuleSetting(copy)
  if (given === setting || (given === undefined && !isOwnRuleSetting(setting))) return copy?.rule
  throw swarmError({ code: 'DAEMON_WRONG_RULE', setting, given })
}
