/**
 * LEARN's guard: checks whether n members suffice for f Byzantine and u late members, with the given wait policy and
 * rules.
 *
 * The guard assesses gradients and models separately, and gives one of three answers:
 * - proven: the swarm has the guarantee requested in the setting `agreement.profile`.
 * - outside the proof: the swarm can run, but without that guarantee. It starts only with --outside-proof.
 * - impossible: the rule needs more vectors than are sure to arrive. For example, the wait policies `quorum` and
 *   `reliable` ensure only n - f vectors.
 */
import type { CodedError } from '../util/coded-error.ts'
import { type Contraction, effectiveLate, type FaultModel, provenContraction } from './contraction.ts'
import { type AgreementProblem, agreementError } from './errors.ts'
import { claimsContraction, describeGuarantee, type ProfileOptions, roundsPerStep } from './profile.ts'
import { type AgreementRule, parseAgreementRule } from './rule.ts'
import { provenStanding } from './standing-text.ts'

/** The settings that the guard assesses. */
export interface AgreementPlan extends FaultModel, ProfileOptions {
  /** The rule for gradients. */
  readonly rule: AgreementRule
  readonly modelRule: AgreementRule
}

export type Phase = 'gradient' | 'model'

/** The guard's result for a swarm: its guarantee, or the error that explains why it has none. */
export type Guarantee = { readonly sentence: string; readonly phases: readonly PhaseGuarantee[] } & (
  | { readonly standing: 'proven' }
  | { readonly standing: 'outside-proof' | 'impossible'; readonly error: CodedError }
)

/** The guard's result for one phase: for the exchanges of gradients, or for the exchanges of models. */
export interface PhaseGuarantee {
  readonly phase: Phase
  readonly rule: string
  /**
   * The condition, such as `n >= 3f+1`, under which the rule provably brings honest vectors closer together. For a rule
   * without such a proof: the condition under which it can run at all.
   */
  readonly bound: string
  /** The smallest n that satisfies `bound`; Infinity if no n does. */
  readonly needed: number
  readonly contraction: Contraction | undefined
  /** Returns how many exchanges this phase has in the given step. */
  readonly rounds: (step: number) => number
  readonly standing: 'proven' | 'runnable' | 'refused'
  readonly sentence: string
}

/** The rule that replaces the chosen rule if too few vectors arrive: trimmed mean, which needs 2f+1 vectors. */
export const fallbackRule: AgreementRule = parseAgreementRule('trmean')

/** Returns the smallest number of vectors with which an exchange may end. */
export function minVectors({ n, f }: { readonly n: number; readonly f: number }): number {
  return Math.max(n - f, fallbackRule.minimum(f))
}

/** Returns the guarantee for a swarm that runs LEARN with these settings. */
export function assessLearn(plan: AgreementPlan): Guarantee {
  const [gradient, model] = [assessPhase(plan, 'gradient'), assessPhase(plan, 'model')]
  const phases = [gradient.guarantee, model.guarantee]
  // Models need the larger n, so their problem is reported first.
  const problems = [model.problem, gradient.problem].filter((problem) => problem !== undefined)
  const problem = problems.find(({ code }) => code === 'AGREEMENT_IMPOSSIBLE') ?? problems[0]
  if (problem === undefined) {
    const sentence = provenStanding(
      { n: plan.n, f: plan.f, late: effectiveLate(plan) },
      describeGuarantee(plan),
    )
    return { standing: 'proven', sentence, phases }
  }
  const error = agreementError(problem)
  const standing = problem.code === 'AGREEMENT_IMPOSSIBLE' ? 'impossible' : 'outside-proof'
  return { standing, sentence: error.message, error, phases }
}

interface PhaseAssessment {
  readonly guarantee: PhaseGuarantee
  readonly problem: AgreementProblem | undefined
}

function assessPhase(plan: AgreementPlan, phase: Phase): PhaseAssessment {
  const rule = ruleOf(plan, phase)
  const contraction = provenContraction(rule, plan)
  const contracts = contraction !== undefined && plan.n >= contraction.needed
  const rounds = roundsPerStep(plan, plan.rule, plan.modelRule, plan)
  const problem = findImpossibility(plan, phase) ?? findProofGap(plan, phase)
  const standing =
    problem?.code === 'AGREEMENT_IMPOSSIBLE'
      ? 'refused'
      : problem === undefined && (contracts || agreesTrivially(plan, rule))
        ? 'proven'
        : 'runnable'
  const guarantee: PhaseGuarantee = {
    phase,
    rule: rule.text,
    ...boundOf(plan, phase),
    contraction: contracts ? contraction : undefined,
    rounds: phase === 'gradient' ? rounds.gradient : () => rounds.model,
    standing,
    sentence: problem === undefined ? describePhase(plan, phase, standing) : agreementError(problem).message,
  }
  return { guarantee, problem }
}

function describePhase(plan: AgreementPlan, phase: Phase, standing: PhaseGuarantee['standing']): string {
  const contraction = provenContraction(ruleOf(plan, phase), plan)
  if (standing !== 'proven') return `the profile ${plan.profile} requires no contraction of ${phase}s`
  if (contraction === undefined) return 'with f = 0 and u = 0 all members compute the same result'
  return `each exchange leaves at most ${contraction.factor.toFixed(3)} of the honest ${contraction.measure} (${contraction.source})`
}

function ruleOf(plan: AgreementPlan, phase: Phase): AgreementRule {
  return phase === 'gradient' ? plan.rule : plan.modelRule
}

/** Whether all members receive the same vectors and compute the same result, so that agreement needs no proof. */
function agreesTrivially(plan: AgreementPlan, rule: AgreementRule): boolean {
  return plan.f === 0 && effectiveLate(plan) === 0 && rule.sameForAll !== 'never'
}

function maxVectors(plan: AgreementPlan): number {
  return plan.policy === 'synchronous' ? plan.n : Math.min(plan.n, minVectors(plan))
}

function boundOf(plan: AgreementPlan, phase: Phase): Pick<PhaseGuarantee, 'bound' | 'needed'> {
  const rule = ruleOf(plan, phase)
  const contraction = provenContraction(rule, plan)
  if (contraction !== undefined) return { bound: contraction.bound, needed: contraction.needed }
  if (plan.policy === 'synchronous') return { bound: rule.bound, needed: rule.minimum(plan.f) }
  return { bound: `n - f vectors with ${rule.bound}`, needed: rule.minimum(plan.f) + plan.f }
}

function boundDetails(plan: AgreementPlan, phase: Phase) {
  const { n, f, policy } = plan
  return {
    n,
    f,
    u: effectiveLate(plan),
    rule: ruleOf(plan, phase).text,
    phase,
    policy,
    ...boundOf(plan, phase),
  }
}

function findImpossibility(plan: AgreementPlan, phase: Phase): AgreementProblem | undefined {
  const { n, f, policy } = plan
  const code = 'AGREEMENT_IMPOSSIBLE'
  if (policy === 'reliable' && n < 3 * f + 1)
    return { code, ...boundDetails(plan, phase), bound: 'n >= 3f+1', needed: 3 * f + 1 }
  if (ruleOf(plan, phase).minimum(f) <= maxVectors(plan) && minVectors(plan) <= n) return undefined
  return { code, ...boundDetails(plan, phase) }
}

function findProofGap(plan: AgreementPlan, phase: Phase): AgreementProblem | undefined {
  const { n, f, profile } = plan
  const roundsByHand = phase === 'gradient' ? plan.rounds : plan.modelRounds
  if (roundsByHand !== undefined) return { code: 'AGREEMENT_ROUNDS_BY_HAND', phase, rounds: roundsByHand }
  if (!claimsContraction(plan, phase))
    return phase === 'model' ? { code: 'AGREEMENT_NO_MODELS', profile } : undefined
  const rule = ruleOf(plan, phase)
  const contraction = provenContraction(rule, plan)
  if (contraction === undefined)
    return agreesTrivially(plan, rule)
      ? undefined
      : { code: 'AGREEMENT_UNPROVEN_RULE', rule: rule.text, phase, f }
  if (n >= contraction.needed) return undefined
  return { code: 'AGREEMENT_OUTSIDE_PROOF', ...boundDetails(plan, phase) }
}
