/**
 * A profile sets how many exchanges a step has, and so what is guaranteed. Below, the spread is how far apart the
 * honest members' vectors are, and t is the number of the step.
 *
 * - `practical`: one exchange of gradients and one of models. LEARN's theorem does not apply, but honest models stay
 *   close. Their spread settles near f/(n-3f) * learning rate * spread of the gradients (src/agreement/PROOFS.md 7).
 * - `proven`: as many exchanges as LEARN's theorem needs with the chosen rule (src/agreement/PROOFS.md 8). Each step shrinks the
 *   spread of models to 1/2, and the spread of gradients to 1/2^h. The setting `halvings` selects h.
 * - `garfield`: 1 + ceil(log2 t) exchanges of gradients and one of models, for every rule. LEARN's authors implemented
 *   this (Guerraoui et al., "Garfield: system support for Byzantine machine learning", DSN 2021).
 * - `single`: one exchange of gradients and none of models, as in published simulators.
 */
import type { Step } from '../messaging/mesh.ts'
import { type FaultModel, provenContraction, roundsForHalvings } from './contraction.ts'
import type { AgreementRule } from './rule.ts'

export const profiles = ['practical', 'proven', 'garfield', 'single'] as const
export type Profile = (typeof profiles)[number]

/**
 * The number of times that each step must halve the differences between honest gradients:
 * - `log2`: ceil(log2 t) times in step t, for example 3 times in step 8. Use this if the members' data differ.
 * - 0: no gradients are exchanged. Use this if the members' data are alike.
 * - a constant above 0: a compromise between these two.
 */
export type Halvings = 'log2' | number

export interface ProfileOptions {
  readonly profile: Profile
  /**
   * The number of times that each step must halve the differences between honest gradients. Only the profile `proven`
   * uses this setting.
   * @default 'log2', which means ceil(log2 t) times in step t
   */
  readonly halvings?: Halvings | undefined
  /**
   * Overrides the number of gradient exchanges per step, which normally follows from the field `profile`. With an
   * override, the proven guarantees no longer apply.
   */
  readonly rounds?: number | undefined
  /** Overrides the number of model exchanges per step, which normally follows from the field `profile`. */
  readonly modelRounds?: number | undefined
}

export interface RoundsPerStep {
  gradient(step: Step): number
  readonly model: number
}

export function halvingsAt(step: Step): number {
  return Math.ceil(Math.log2(step))
}

export function roundsPerStep(
  options: ProfileOptions,
  rule: AgreementRule,
  modelRule: AgreementRule,
  faults: FaultModel,
): RoundsPerStep {
  const { rounds, modelRounds } = options
  const byProfile = roundsByProfile(options, rule, modelRule, faults)
  return {
    gradient: rounds === undefined ? byProfile.gradient : () => rounds,
    model: modelRounds ?? byProfile.model,
  }
}

function roundsByProfile(
  { profile, halvings = 'log2' }: ProfileOptions,
  rule: AgreementRule,
  modelRule: AgreementRule,
  faults: FaultModel,
): RoundsPerStep {
  switch (profile) {
    case 'practical':
      return { gradient: () => 1, model: 1 }
    case 'proven':
      return {
        gradient: (step) => deriveRounds(halvings === 'log2' ? halvingsAt(step) : halvings, rule, faults),
        model: deriveRounds(1, modelRule, faults),
      }
    case 'garfield':
      return { gradient: (step) => 1 + halvingsAt(step), model: 1 }
    case 'single':
      return { gradient: () => 1, model: 0 }
    default:
      return profile satisfies never
  }
}

/**
 * Returns how many exchanges shrink the differences between honest vectors by a factor of 2^`halvings`. If nothing is
 * proven for the rule, assumes that each exchange halves the differences.
 */
export function deriveRounds(halvings: number, rule: AgreementRule, faults: FaultModel): number {
  const contraction = provenContraction(rule, faults)
  if (contraction === undefined || contraction.factor >= 1) return halvings
  return roundsForHalvings(halvings, contraction, faults)
}

export function claimsContraction(
  { profile, halvings = 'log2' }: ProfileOptions,
  phase: 'gradient' | 'model',
): boolean {
  return phase === 'model' ? profile !== 'single' : profile === 'proven' && halvings !== 0
}

/**
 * Returns a sentence for users that says what a profile, such as `practical` or `proven`, guarantees. Does not check
 * whether the swarm has enough members for that guarantee.
 */
export function describeGuarantee({ profile, halvings = 'log2' }: ProfileOptions): string {
  switch (profile) {
    case 'practical':
      return "practical: each exchange brings the members' models closer together, to a distance in proportion to the learning rate"
    case 'proven':
      return `proven: ${describeHalvings(halvings)}`
    case 'garfield':
      return "garfield: each exchange of models contracts; an exchange of gradients counts as a halving but need not be one, which is not LEARN's theorem"
    case 'single':
      return 'single: models are never exchanged, so nothing keeps them together'
    default:
      return profile satisfies never
  }
}

function describeHalvings(halvings: Halvings): string {
  if (halvings === 'log2')
    return "every round t halves the spread of gradients ceil(log2 t) times and that of models once, as LEARN's theorem requires"
  if (halvings === 0)
    return "every round halves the spread of models once, and gradients are not agreed on, as LEARN's theorem allows for IID data"
  return `every round halves the spread of gradients ${halvings} times and that of models once; the models' spread settles in proportion to the learning rate divided by 2^${halvings}, which is not LEARN's theorem`
}

/** Whether a step may exchange gradients more than once. */
export const repeatsExchanges = ({ profile, rounds = 1 }: ProfileOptions): boolean =>
  profile === 'proven' || profile === 'garfield' || rounds > 1
