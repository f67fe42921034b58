/** A claim that a scenario tests, with the criteria that its results must meet. */
import * as z from 'zod'
import { scenarioError } from '../errors.ts'

export interface ScenarioClaim {
  /** Completes the sentence "This run supports the claim that ...". */
  readonly text: string
  /** A run with fewer rounds is too short to test the claim. */
  readonly minRounds: number
  /** The results support the claim only if they meet every criterion. */
  readonly criteria: readonly Criterion[]
}

/** A figure of the results, with the bounds that the claim implies. At least one bound is required. */
export interface Criterion {
  /** Names the figure, such as `Krum's lowest accuracy under attack`. */
  readonly figure: string
  readonly measure: (finals: FinalFigures) => number
  readonly atLeast?: number
  readonly atMost?: number
}

/** Returns the final figures of the arm with a label, as means over its seeds. */
export interface FinalFigures {
  /** A run that diverged counts as 0. */
  readonly accuracy: (label: string) => number
  /** The largest distance between two honest models. A run that diverged counts as infinite. */
  readonly spread: (label: string) => number
}

const criterionSchema = z
  .strictObject({
    figure: z.string().min(1),
    measure: z.custom((value) => typeof value === 'function'),
    atLeast: z.number().optional(),
    atMost: z.number().optional(),
  })
  .refine(({ atLeast, atMost }) => atLeast !== undefined || atMost !== undefined)

const claimSchema = z.strictObject({
  text: z.string().min(1).max(900),
  minRounds: z.int().min(1),
  criteria: z.array(criterionSchema).min(1),
})

/** @throws SCENARIO_BAD_VALUE */
export function checkClaim(value: unknown): ScenarioClaim {
  const [problem] = claimSchema.safeParse(value).error?.issues ?? []
  if (problem === undefined) return value as ScenarioClaim
  throw scenarioError({
    code: 'SCENARIO_BAD_VALUE',
    field: 'claim',
    value: problem.path.length === 0 ? 'malformed' : `malformed at ${problem.path.join('.')}`,
    allowed:
      'a text, minRounds and a list of criteria, each with a figure, a function measure, and atLeast or atMost',
  })
}
