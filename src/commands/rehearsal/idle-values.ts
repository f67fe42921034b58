/** Says before a rehearsal which of its settings and attacks have no effect. The members say so only in their logs. */
import { parseAttack, splitAttacks } from '../../attack/parse-attack.ts'
import { whyRuleIsIdle } from '../../settings/effects.ts'
import { isScriptPath, readScriptFile } from '../../settings/script-file.ts'
import { idleAttackWarnings, idleModelWarnings, idleSettingWarnings } from '../../swarm-file/idle-settings.ts'
import type { ResolvedSwarm } from '../../swarm-file/resolve-swarm.ts'

interface Staging {
  readonly trainer?: string | undefined
  /** The option `--attack`. */
  readonly attack?: string | undefined
  readonly byzantine?: number | undefined
}

export async function idleValueLines(
  swarm: ResolvedSwarm,
  { trainer, attack, byzantine }: Staging,
): Promise<string[]> {
  const named =
    attack === undefined
      ? []
      : splitAttacks(attack)
          .map((text) => text.trim())
          .filter(Boolean)
  const staged = named.slice(0, byzantine)
  const warnings = trainer === undefined ? idleModelWarnings(swarm) : scriptWarnings(swarm)
  for (const text of new Set(staged)) {
    const parsed = isScriptPath(text) ? (await readScriptFile(text)).attack : parseAttack(text)
    warnings.push(...idleAttackWarnings(parsed, swarm))
  }
  return [
    ...warnings.map(({ message }) => `warning: ${message}`),
    ...named
      .slice(staged.length)
      .map(
        (text) =>
          `warning: the attack ${text} has no effect, because --byzantine ${byzantine} leaves no attacker for it`,
      ),
  ]
}

/** Without `--script`, `medoid init` itself writes settings for a built-in model. */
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
