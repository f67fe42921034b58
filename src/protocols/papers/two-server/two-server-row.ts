import { type AgreementProblem, agreementError } from '../../../agreement/errors.ts'
import type { PhaseGuarantee } from '../../../agreement/guard.ts'
import type { AgreementRule } from '../../../agreement/rule.ts'
import { provenStanding } from '../../../agreement/standing-text.ts'
import { assessIfSynchronous, requireSynchronous } from '../../../protocols/guard.ts'
import { protocolRow } from '../../../protocols/protocol.ts'
import { type CodedError, isCodedError } from '../../../util/coded-error.ts'
import { between, oneOf, whole } from '../../../util/parameter.ts'
import { type TwoServerProblem, twoServerError } from './errors.ts'
import { describeTwoServer, maxTraffic, stepTraffic } from './messages.ts'
import { computeRange, defaultFixedPoint, type FixedPoint } from './range-check.ts'
import { type DistanceRule, requireDistanceRule, selectWeights } from './selection.ts'
import { roleNames } from './step-channel.ts'
import { twoServer } from './two-server.ts'

export const twoServerRow = protocolRow(
  'Two-server aggregation: workers share their gradients between two servers, which apply the rule without seeing a gradient. The rule must only need distances.',
  {
    clipNorm: between(2 ** -20, 2 ** 20, defaultFixedPoint.clipNorm),
    fractionBits: whole(1, 40, defaultFixedPoint.fractionBits),
    checksRange: oneOf('true', 'false'),
  },
  ({ clipNorm, fractionBits, checksRange }) => {
    const settings = { fixedPoint: { clipNorm, fractionBits }, checksRange: checksRange === 'true' }
    return {
      trainer: roleNames.worker,
      servers: [roleNames.first, roleNames.second, roleNames.dealer],
      serverF: 0,
      resultRole: roleNames.first,
      rules: ['rule'],
      data: 'own',
      forgesAtLearner: true,
      // A worker only sends to the two servers, not to the dealer.
      maxRecipients: () => 2,
      assess: (plan) =>
        assessIfSynchronous(plan, (synchronous) => assessTwoServer({ ...synchronous, ...settings })),
      describe: ({ n, dimension }) => describeTwoServer(dimension, { workers: n, ...settings }),
      maxTraffic: ({ n, dimension }) => maxTraffic(dimension, { workers: n, ...settings }),
      cost: ({ n, dimension }) => stepTraffic(dimension, { workers: n, ...settings }),
      run: (mesh, learner, options) =>
        twoServer(mesh, learner, { ...options, ...settings, wait: requireSynchronous(options.wait) }),
    }
  },
)

export interface TwoServerPlan {
  readonly n: number
  /** Largest number of workers that are attackers or late. */
  readonly f: number
  readonly rule: AgreementRule
  readonly dimension: number
  readonly fixedPoint?: FixedPoint
  readonly checksRange?: boolean
}

type PlanError = CodedError<AgreementProblem> | CodedError<TwoServerProblem>

export type TwoServerAssessment = {
  readonly sentence: string
  readonly phases: readonly PhaseGuarantee[]
} & (
  | { readonly standing: 'proven' }
  | { readonly standing: 'outside-proof' | 'impossible'; readonly error: PlanError }
)

export function assessTwoServer(plan: TwoServerPlan): TwoServerAssessment {
  const { rule, f } = plan
  const error = findProblem(plan)
  const isImpossible = error !== undefined && error.code !== 'AGREEMENT_TWO_SERVER_UNCHECKED'
  const sentence = error?.message ?? describeGuarantee(plan)
  const phase: PhaseGuarantee = {
    phase: 'gradient',
    rule: rule.text,
    bound: rule.bound,
    needed: minWorkers(rule, f),
    contraction: undefined,
    rounds: () => 1,
    standing: isImpossible ? 'refused' : error === undefined ? 'proven' : 'runnable',
    sentence,
  }
  if (error === undefined) return { standing: 'proven', sentence, phases: [phase] }
  return { standing: isImpossible ? 'impossible' : 'outside-proof', sentence, error, phases: [phase] }
}

function describeGuarantee({ n, f, rule, fixedPoint = defaultFixedPoint }: TwoServerPlan): string {
  const precision = (2 ** -fixedPoint.fractionBits).toExponential(0)
  return provenStanding(
    { n, f, role: 'workers' },
    `each round uses the result of ${rule.text} on the workers' vectors, to ${precision} per coordinate, ` +
      'and each server and the dealer only learns what src/protocols/papers/two-server/README.md lists, unless two of them cooperate',
  )
}

function findProblem(plan: TwoServerPlan): PlanError | undefined {
  const { n, f, dimension, fixedPoint = defaultFixedPoint, checksRange = true } = plan
  try {
    computeRange(fixedPoint, dimension)
    const rule = requireDistanceRule(plan.rule)
    const needed = minWorkers(rule, f)
    if (n < needed)
      return agreementError({
        code: 'AGREEMENT_IMPOSSIBLE',
        ...{ n, f, u: 0, rule: rule.text, phase: 'gradient', policy: 'synchronous' },
        ...{ bound: plan.rule.bound, needed },
      })
    tryRule(rule, n, f)
    if (checksRange || f === 0) return undefined
    return twoServerError({ code: 'AGREEMENT_TWO_SERVER_UNCHECKED', n, f })
  } catch (error) {
    if (isTwoServerError(error)) return error
    throw error
  }
}

/**
 * Returns how many workers are needed so that the rule can run with up to f workers missing.
 *
 * Attackers and missing workers together may number at most f. So if s workers are missing, the rule gets s fewer
 * vectors, but must withstand only f - s attackers. The result covers every s from 0 to f.
 */
function minWorkers(rule: Pick<AgreementRule, 'minimum'>, f: number): number {
  return Math.max(...Array.from({ length: f + 1 }, (_, s) => rule.minimum(f - s) + s))
}

/** Runs the rule on dummy data, and throws if it needs anything besides the pairwise distances between vectors. */
function tryRule(rule: DistanceRule, n: number, f: number): void {
  const distances = Float64Array.from({ length: n * n }, (_, at) => (Math.floor(at / n) - (at % n)) ** 2)
  rule.check(
    Array.from({ length: n }, () => ({ length: 1 })),
    f,
  )
  selectWeights(distances, { rule, f })
}

function isTwoServerError(error: unknown): error is CodedError<TwoServerProblem> {
  return isCodedError(error) && error.code.startsWith('AGREEMENT_TWO_SERVER_')
}
