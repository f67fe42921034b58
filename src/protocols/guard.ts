/**
 * The guard of all protocols except LEARN, which has its own (agreement/guard.ts). It checks the numbers of members and
 * servers, and the wait policy.
 */
import type { AgreementWait } from '../agreement/averaging-agreement.ts'
import { type AgreementProblem, agreementError } from '../agreement/errors.ts'
import type { AgreementPlan, Guarantee, Phase, PhaseGuarantee } from '../agreement/guard.ts'
import { provenStanding } from '../agreement/standing-text.ts'
import type { CodedError } from '../util/coded-error.ts'
import type { Protocol, ProtocolPlan } from './protocol.ts'

export interface SizeRequirement {
  readonly phase: Phase
  readonly rule: string
  /** The required number of members, as a formula such as `n >= 2f+3` or `servers >= 3 f_s + 2`. */
  readonly bound: string
  readonly needed: number
  readonly has: number
  /** True if the protocol cannot run with fewer than `needed` members. False if it runs, but without a proof. */
  readonly isNeededToRun: boolean
}

export interface BoundsToAssess {
  readonly n: number
  readonly f: number
  /** The number of late honest members that the bounds allow for. @default 0 */
  readonly late?: number
  readonly policy: string
  readonly bounds: readonly SizeRequirement[]
  readonly promise: string
  /** False if no proof covers these settings, even when the swarm satisfies all `bounds`. @default true */
  readonly isProven?: boolean
}

export function assessBounds({
  n,
  f,
  late = 0,
  policy,
  bounds,
  promise,
  isProven = true,
}: BoundsToAssess): Guarantee {
  const failing = bounds.filter(({ needed, has }) => has < needed)
  const worst = failing.find(({ isNeededToRun }) => isNeededToRun) ?? failing[0]
  const phases = bounds.map((bound) => assessBound(bound, { n, f, late, policy, promise, isProven }))
  const sentence = provenStanding({ n, f }, promise)
  if (worst !== undefined) {
    const error = boundError(worst, { n, f, late, policy })
    const standing = worst.isNeededToRun ? 'impossible' : 'outside-proof'
    return { standing, sentence: error.message, error, phases }
  }
  if (isProven) return { standing: 'proven', sentence, phases }
  const error = agreementError({ code: 'AGREEMENT_NOTHING_PROVEN', n, f, promise })
  return { standing: 'outside-proof', sentence: error.message, error, phases }
}

function assessBound(
  bound: SizeRequirement,
  { n, f, late, policy, promise, isProven }: Omit<Required<BoundsToAssess>, 'bounds'>,
): PhaseGuarantee {
  const { phase, rule, needed, has, isNeededToRun } = bound
  const holds = has >= needed
  return {
    phase,
    rule,
    bound: bound.bound,
    needed,
    contraction: undefined,
    rounds: () => 1,
    standing: holds ? (isProven ? 'proven' : 'runnable') : isNeededToRun ? 'refused' : 'runnable',
    sentence: holds ? promise : boundError(bound, { n, f, late, policy }).message,
  }
}

function boundError(
  { phase, rule, bound, needed, isNeededToRun }: SizeRequirement,
  { n, f, late, policy }: Pick<Required<BoundsToAssess>, 'n' | 'f' | 'late' | 'policy'>,
): CodedError<AgreementProblem> {
  const code = isNeededToRun ? 'AGREEMENT_IMPOSSIBLE' : 'AGREEMENT_OUTSIDE_PROOF'
  return agreementError({ code, n, f, u: late, rule, phase, policy, bound, needed })
}

type SynchronousWait = Extract<AgreementWait, { readonly policy: 'synchronous' }>
type DirectWait = Exclude<AgreementWait, { readonly policy: 'reliable' }>

const synchronousOnly = 'synchronous'
const notReliable = 'synchronous or quorum'

/** Calls `assess` if the wait policy is `synchronous`, or else returns a refusal. For protocols that need deadlines. */
export function assessIfSynchronous<P extends Pick<AgreementPlan, 'policy'>>(
  plan: P,
  assess: (plan: P) => Guarantee,
): Guarantee {
  return plan.policy === 'synchronous' ? assess(plan) : refusePolicy(plan.policy, synchronousOnly)
}

/**
 * Returns `assess(plan)`, or a refusal if the wait policy is `reliable`. For protocols that do not support reliable
 * broadcast.
 */
export function assessUnlessReliable<P extends Pick<AgreementPlan, 'policy'>>(
  plan: P,
  assess: (plan: P) => Guarantee,
): Guarantee {
  return plan.policy === 'reliable' ? refusePolicy(plan.policy, notReliable) : assess(plan)
}

export function requireSynchronous(wait: AgreementWait): SynchronousWait {
  if (wait.policy === 'synchronous') return wait
  throw agreementError({ code: 'AGREEMENT_WRONG_POLICY', policy: wait.policy, allowed: synchronousOnly })
}

export function requireNotReliable(wait: AgreementWait): DirectWait {
  if (wait.policy !== 'reliable') return wait
  throw agreementError({ code: 'AGREEMENT_WRONG_POLICY', policy: wait.policy, allowed: notReliable })
}

function refusePolicy(policy: string, allowed: string): Guarantee {
  const error = agreementError({ code: 'AGREEMENT_WRONG_POLICY', policy, allowed })
  return { standing: 'impossible', sentence: error.message, error, phases: [] }
}

/** Returns a refusal if the plan has a server optimiser, which the protocol would ignore. */
export function refuseServerOptimiser(
  { localSteps }: Pick<Protocol, 'localSteps'>,
  { serverOptimiser }: Pick<ProtocolPlan, 'serverOptimiser'>,
): Guarantee | undefined {
  if (serverOptimiser === undefined || localSteps !== undefined) return undefined
  const error = agreementError({ code: 'AGREEMENT_NO_OPTIMISER', optimiser: serverOptimiser.kind })
  return { standing: 'impossible', sentence: error.message, error, phases: [] }
}

/** Returns a refusal if a rule remembers rounds, as `history` does, and the protocol would not keep its memory. */
export function refuseLostMemory(
  { rules, localSteps }: Pick<Protocol, 'rules' | 'localSteps'>,
  plan: Pick<AgreementPlan, 'rule' | 'modelRule'>,
): Guarantee | undefined {
  const lost = rules.find(
    (name) => plan[name].withRound && (name === 'modelRule' || localSteps === undefined),
  )
  if (lost === undefined) return undefined
  const error = agreementError({ code: 'AGREEMENT_NO_HISTORY', rule: plan[lost].text })
  return { standing: 'impossible', sentence: error.message, error, phases: [] }
}
