/** Decodes what a script has predicted for each case. No message quotes a value, because messages go into the log. */
import * as z from 'zod'
import type { Cases, ScoredCases } from '../../data/cases.ts'
import { fitsScale, scoreScales } from '../../util/score-scale.ts'
import { maxCaseClasses, maxCaseNumbers } from './case-limits.ts'
import { decodeScores } from './decode-scores.ts'

/** `z.array` would copy a list before it checks the length, and make an issue for each wrong entry. */
function listOf<Entry>(most: number, entries: string, isEntry: (entry: unknown) => boolean) {
  const isList = (list: unknown) =>
    Array.isArray(list) && list.length > 0 && list.length <= most && list.every(isEntry)
  return z.custom<readonly Entry[]>(isList, { error: `must be a list of 1 to ${most} ${entries}` })
}

const isName = (name: unknown) => typeof name === 'string' && name.length <= 128
const isIndex = (index: unknown) => Number.isInteger(index) && Number(index) >= 0
const numbers = listOf<number>(maxCaseNumbers, 'finite numbers', Number.isFinite)

const reportedSchema = z.object({
  /** By default the classes are named by their numbers. */
  classes: listOf<string>(maxCaseClasses, 'names of at most 128 characters', isName).optional(),
  /** For each case, the index of its class. */
  labels: listOf<number>(maxCaseNumbers, 'class numbers from 0', isIndex).optional(),
  /** For each case in turn, a score for each class, or only that of class 1. */
  scores: numbers.optional(),
  scale: z.enum(scoreScales).optional(),
  losses: numbers.optional(),
})

/** The field `cases`, as a script sends it. */
export type ReportedCases = z.infer<typeof reportedSchema>

const decodedSchema = reportedSchema.transform((reported, context): Cases => {
  const problem = problemOf(reported)
  if (problem !== undefined) {
    context.issues.push({ code: 'custom', message: problem, input: undefined })
    return z.NEVER
  }

  const { labels, scores, losses } = reported
  return {
    ...(labels && scores && { scored: scoredCasesOf(labels, scores, reported) }),
    ...(losses && { losses: Float64Array.from(losses) }),
  }
})

/** Unknown fields have always been ignored, so an older script may have a count of this name. */
export const casesSchema = z.preprocess(
  (value) => (typeof value === 'object' && value !== null ? value : undefined),
  decodedSchema.optional(),
)

function problemOf({
  classes,
  labels = [],
  scores = [],
  losses = [],
  scale,
}: ReportedCases): string | undefined {
  if (labels.length + scores.length + losses.length > maxCaseNumbers)
    return `has more than ${maxCaseNumbers} numbers`
  if (labels.length === 0 && scores.length === 0)
    return losses.length === 0 ? 'needs labels and scores, or losses' : undefined

  const width = scores.length / labels.length
  const classCount = Math.max(2, width)
  if (!Number.isInteger(width) || width === 0) return 'needs a label and equally many scores for each case'
  if (classCount > maxCaseClasses) return `has more than ${maxCaseClasses} classes`
  if (classes !== undefined && classes.length !== classCount) return 'needs one name for each class'
  if (labels.some((label) => label >= classCount)) return 'has a label without a score'
  if (!fitsScale(scores, scale)) return `has scores that are no ${scale}`
  if (losses.length > 0 && losses.length !== labels.length) return 'needs one loss for each label'
  return undefined
}

function scoredCasesOf(
  labels: readonly number[],
  scores: readonly number[],
  { classes: names, scale }: ReportedCases,
): ScoredCases {
  const width = scores.length / labels.length
  const classes = names ?? Array.from({ length: Math.max(2, width) }, (_, label) => `${label}`)
  return {
    classes,
    labels: Int32Array.from(labels),
    ...decodeScores(Float64Array.from(scores), width, scale),
  }
}
