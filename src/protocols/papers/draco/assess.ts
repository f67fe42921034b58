/**
 * DRACO's guard: checks whether the chosen error-correcting code works for n workers and f attackers. If not, the
 * protocol cannot run, even with `--outside-proof`.
 */
import type { PhaseGuarantee } from '../../../agreement/guard.ts'
import { provenStanding } from '../../../agreement/standing-text.ts'
import { type CodedError, createErrorFactory, type Sentences } from '../../../util/coded-error.ts'
import { cyclicCode, maxConditioning } from './cyclic-code.ts'

export const dracoCodes = ['repetition', 'cyclic'] as const
export type DracoCode = (typeof dracoCodes)[number]

export interface DracoPlan {
  readonly n: number
  readonly f: number
  readonly code: DracoCode
}

export type DracoAssessment = { readonly sentence: string; readonly phases: readonly PhaseGuarantee[] } & (
  | { readonly standing: 'proven' }
  | { readonly standing: 'impossible'; readonly error: CodedError<DracoProblem> }
)

export function assessDraco(plan: DracoPlan): DracoAssessment {
  const problem = findProblem(plan)
  const error = problem && dracoError(problem)
  const phases = [assessPhase(plan, error?.message)]
  if (error !== undefined) return { standing: 'impossible', sentence: error.message, error, phases }
  const sentence = provenStanding({ n: plan.n, f: plan.f, role: 'workers' }, describeGuarantee(plan))
  return { standing: 'proven', sentence, phases }
}

export function requireDraco(plan: DracoPlan): void {
  const problem = findProblem(plan)
  if (problem !== undefined) throw dracoError(problem)
}

function findProblem({ n, f, code }: DracoPlan): DracoProblem | undefined {
  const group = 2 * f + 1
  if (n < group) return { code: 'AGREEMENT_DRACO_TOO_FEW', n, f, needed: group }
  if (code === 'repetition')
    return n % group === 0 ? undefined : { code: 'AGREEMENT_DRACO_UNEVEN', n, f, group }
  const { conditioning } = cyclicCode(n, f)
  if (conditioning <= maxConditioning) return undefined
  const greatest = maxConditioning
  return { code: 'AGREEMENT_DRACO_ILL_CONDITIONED', n, f, conditioning, greatest }
}

function describeGuarantee({ f, code }: DracoPlan): string {
  const accuracy = code === 'repetition' ? 'bit for bit' : 'up to the rounding of float64'
  return `each round uses the mean gradient of all batches, ${accuracy}, whatever ${f} workers send, or is refused`
}

/**
 * Returns the guarantee for gradients.
 * Models need no guarantee, because only the trusted server publishes models.
 */
function assessPhase(plan: DracoPlan, refusal: string | undefined): PhaseGuarantee {
  const { f, code } = plan
  return {
    phase: 'gradient',
    rule: `${code} code`,
    bound: code === 'repetition' ? 'n = k (2f+1)' : 'n >= 2f+1, well conditioned',
    needed: 2 * f + 1,
    contraction: undefined,
    rounds: () => 1,
    standing: refusal === undefined ? 'proven' : 'refused',
    sentence: refusal ?? describeGuarantee(plan),
  }
}

type SizeProblem = Pick<DracoPlan, 'n' | 'f'>

export type DracoProblem =
  | (SizeProblem & { readonly code: 'AGREEMENT_DRACO_TOO_FEW'; readonly needed: number })
  | (SizeProblem & { readonly code: 'AGREEMENT_DRACO_UNEVEN'; readonly group: number })
  | (SizeProblem & {
      readonly code: 'AGREEMENT_DRACO_ILL_CONDITIONED'
      readonly conditioning: number
      readonly greatest: number
    })

export const dracoSentences: Sentences<DracoProblem> = {
  /** DRACO needs 2f+1 workers. */
  AGREEMENT_DRACO_TOO_FEW: ({ n, f, needed }) =>
    `n = ${n} workers, f = ${f}: DRACO needs n >= 2f+1 = ${needed}, so that each batch has an honest majority. Add workers, or declare a smaller f.`,
  /** The repetition code needs a multiple of 2f+1 workers. */
  AGREEMENT_DRACO_UNEVEN: ({ n, f, group }) =>
    `n = ${n} workers, f = ${f}: the repetition code needs n to be a multiple of 2f+1 = ${group}. Use ${n - (n % group)} or ${n - (n % group) + group} workers, or the cyclic code.`,
  /** The cyclic code is numerically unsafe for this n and f. */
  AGREEMENT_DRACO_ILL_CONDITIONED: ({ n, f, conditioning, greatest }) =>
    `n = ${n} workers, f = ${f}: the conditioning of the cyclic code is ${conditioning.toExponential(1)} and must be at most ${greatest.toExponential(0)}, otherwise attacks look like rounding errors. Use fewer workers, declare a smaller f, or use the repetition code.`,
}

export const dracoError = createErrorFactory(dracoSentences)
