/** Chooses the rule, and the defences beside it. docs/results.md has the measurements. */
import { claimsContraction, repeatsExchanges } from '../../agreement/profile.ts'
import { masksClasses } from '../class-mask.ts'
import { canDefendLearn, canWaitForSlow, hasMeasuringProtocol } from '../defences.ts'
import { hasGradientBits } from '../effects.ts'
import { canRelaxLearn } from '../lookup-tables.ts'
import {
  type ChosenValues,
  type CommonSettings,
  type Draft,
  hasBuiltInLearner,
  protocolName,
} from './draft.ts'
import { privateRule } from './private-training.ts'

/**
 * Without NNM, an attacker that wins MDA's ties can choose which honest member is dropped. Without the clamp, it can
 * spend its whole norm on the coordinates that it chooses. Over many rounds, that switches off a network's hidden units
 * (the attack `switch-off`).
 */
const defendedMda = ['normalise', 'nnm', 'mda', 'clamp']

/** Returns the rule for gradients if none is named, and completes LEARN's MDA. Any other rule is the user's choice. */
export function ruleDefaults(draft: Draft): ChosenValues {
  const rule = draft.isStated('agreement.rule') ? completedMda(draft) : defaultRule(draft)
  const isSame = draft.isStated('agreement.rule') && rule === draft.settings.agreement.rule
  return rule === undefined || isSame ? {} : { 'agreement.rule': rule }
}

function defaultRule({ settings, protocol, plan }: Draft): string | undefined {
  if (protocolName(settings) === 'local-steps') return settings.privacy ? privateRule : 'lenient>clamp'
  // The trimmed mean contracts, and needs no clamp, because it stays between honest values.
  if (protocol.hasProfiles && claimsContraction(plan, 'gradient')) return 'trmean'
  return protocol.recommendsClamp ? 'arc>caf>clamp' : undefined
}

function completedMda({ settings, plan }: Draft): string | undefined {
  const { f, agreement } = settings
  if (protocolName(settings) !== 'learn' || f === 0 || typeof agreement.rule !== 'string') return undefined
  const stages = agreement.rule.split('>')
  const isPart = stages.join() === defendedMda.filter((stage) => stages.includes(stage)).join()
  // The profile `proven` asks for LEARN's theorem, which holds for no other form of MDA.
  if (!isPart || !stages.includes('mda') || plan.profile === 'proven') return undefined

  // `normalise` contracts nothing, so it cannot serve an agreement of several exchanges.
  const wanted = repeatsExchanges(plan) ? [...stages, 'clamp'] : defendedMda
  return defendedMda.filter((stage) => wanted.includes(stage)).join('>')
}

export const hasMda = ({ agreement: { rule } }: CommonSettings): boolean =>
  typeof rule === 'string' && /\bmda\b/.test(rule)

/**
 * Lower values lose what masking gains on non-IID data, and higher ones resist attackers less. LEARN's MDA resists them
 * best if honest members correct each other's classes more, whereas its median then learns less.
 */
const softMask = (settings: CommonSettings) =>
  protocolName(settings) === 'learn' && hasMda(settings) ? 2 : 4

/** The published protocols get no defences, because each is the algorithm of its paper. */
export function defenceDefaults(draft: Draft): ChosenValues {
  const { settings, isForScript } = draft
  if (!hasMeasuringProtocol(settings)) return {}
  const measures = isForScript && settings.f > 0 && settings.privacy === undefined
  return {
    ...(hasBuiltInLearner(draft) && masksClasses(settings) && { 'training.softMask': softMask(settings) }),
    ...(measures && { 'agreement.measuringRound': true }),
    ...(canWaitForSlow(settings) && { 'synchrony.waitForSlow': true }),
    ...(protocolName(settings) === 'learn' ? learnDefences(draft) : localStepsDefences(settings)),
  }
}

/** The value `auto` stays valid if an arm of a scenario or a run of a study changes f, the protocol or the policy. */
function localStepsDefences({ f, privacy, synchrony }: CommonSettings): ChosenValues {
  return {
    ...(f > 0 && synchrony.policy === 'synchronous' && { 'agreement.commitReveal': 'auto' }),
    ...(f > 0 && privacy === undefined && { 'agreement.serverOptimiser': 'auto' }),
  }
}

function learnDefences(draft: Draft): ChosenValues {
  const { settings, isForScript } = draft
  return {
    ...(hasGradientBits(draft) && { 'agreement.gradientBits': 1 }),
    ...(isForScript && settings.n > 1 && { 'agreement.equalModels': true }),
    ...(canDefendLearn(settings) && { 'agreement.boundedTraffic': true }),
    ...(isForScript && canDefendLearn(settings) && { 'synchrony.timetable': true }),
  }
}

/** Relaxes the clamp in embedding tables. */
export function tableDefaults(draft: Draft): ChosenValues {
  const { settings } = draft
  if (protocolName(settings) === 'local-steps') return settings.privacy ? {} : { lookupTables: 'auto' }
  if (settings.lookupTables === 'none' || settings.f === 0 || !canRelaxLearn(draft)) return {}
  return { 'agreement.tableLeeway': true, lookupTables: 'auto' }
}
