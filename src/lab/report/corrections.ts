/**
 * The settings for which medoid's behaviour has been corrected, so that results of earlier releases must not be reused.
 * A correction's text is part of the digest of its runs: rewording it repeats them.
 */
import { takesFirstVectors } from '../../attack/attackers-first.ts'
import { correctionOfAttack, lateForgeries } from '../../attack/corrected-attacks.ts'
import { resolveArm } from '../scenarios/resolve-arm.ts'
import type { ArmSettings } from '../scenarios/scenario-schema.ts'

/** Returns what earlier releases did wrong in an arm, if anything. */
export function correctionOf(settings: ArmSettings): string | undefined {
  if (settings.trainer !== undefined) return "medoid up to 0.13.0 let the members' scripts share one folder"
  if (settings.agreement.gradientBits === 4)
    return 'medoid up to 0.13.0 lacked the rotated signs that all but small models now use'
  const { attacks, protocol } = resolveArm(settings)
  const poisons = attacks.values().some(({ poison }) => poison !== undefined)
  if (poisons && settings.task.data === 'quadratic')
    return 'medoid up to 0.8.0 did not report that quadratic has no data to poison'
  if (protocol.hasProfiles && settings.synchrony.roundLimitMs !== undefined)
    return 'medoid up to 0.8.0 ignored the round limit under LEARN'
  const plan = { policy: settings.synchrony.policy, f: settings.f }
  if (takesFirstVectors({ protocol, plan }) && attacks.values().some(({ isRushing }) => isRushing))
    return lateForgeries
  return attacks.values().map(correctionOfAttack).find(Boolean)
}
