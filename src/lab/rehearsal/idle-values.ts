/** Says before a rehearsal which of its settings and attacks have no effect. */
import { parseAttack, splitAttacks } from '../../attack/parse-attack.ts'
import { whyRuleIsIdle } from '../../settings/effects.ts'
import { isScriptPath, readScriptFile } from '../../settings/script-file.ts'
import {
  idleAttackWarnings,
  idleModelWarnings,
  idleSettingWarnings,
} from '../../settings/swarm-file/idle-settings.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { AttackFlags } from './members.ts'

const namedIn = (attacks = '') =>
  splitAttacks(attacks)
    .map((text) => text.trim())
    .filter(Boolean)

/** Returns a warning for each attack of `--attack` that `--byzantine` leaves without an attacker. */
export function unassignedAttackLines({ attack, byzantine }: AttackFlags): string[] {
  return namedIn(attack)
    .slice(byzantine ?? Number.POSITIVE_INFINITY)
    .map(
      (text) =>
        `warning: the attack ${text} has no effect, because --byzantine ${byzantine} leaves no attacker for it`,
    )
}

/** Returns the warnings that members would log at their start. A stress test keeps those logs in files. */
export async function idleValueLines(
  swarm: ResolvedSwarm,
  { trainer, attack }: AttackFlags & { readonly trainer?: string | undefined },
): Promise<string[]> {
  const warnings = trainer === undefined ? idleModelWarnings(swarm) : scriptWarnings(swarm)
  for (const text of new Set(namedIn(attack))) {
    const parsed = isScriptPath(text) ? (await readScriptFile(text)).attack : parseAttack(text)
    warnings.push(...idleAttackWarnings(parsed, swarm))
  }
  return warnings.map(({ message }) => `warning: ${message}`)
}

/** A file that is not for a script can have settings for a built-in model, which nobody has chosen. */
function scriptWarnings(swarm: ResolvedSwarm) {
  return idleSettingWarnings(swarm, ([section]) => swarm.isForScript === true || section === 'agreement')
}

/** Names the rules that run, and the protocol unless it is the default: `LEARN, mda on gradients and trmean on models`. */
export function describeRules(swarm: ResolvedSwarm): string {
  const { protocol, plan, settings } = swarm
  const rules = [
    ...(whyRuleIsIdle('rule', swarm) ? [] : [`${plan.rule.text} on gradients`]),
    ...(whyRuleIsIdle('modelRule', swarm) ? [] : [`${settings.agreement.modelRule} on models`]),
  ].join(' and ')
  if (protocol.localSteps !== undefined) return rules
  return [protocol.hasProfiles ? 'LEARN' : protocol.text, rules].filter(Boolean).join(', ')
}
