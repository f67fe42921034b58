/**
 * A site's report: the final model's scores on its test cases, in groups. Each case is in at most one group, so no
 * difference between groups describes fewer cases than a group does.
 */
import * as z from 'zod'
import { logit } from '../../data/log-odds.ts'
import { type GuessedScale, guessedScales } from '../../util/score-scale.ts'

/** The most classes for which `--publish-scores` works. A report grows with the square of this number. */
export const maxScoredClasses = 32
export const maxClassNameLength = 256
/** A hundred million cases in each group is beyond any site, and sums of such counts stay exact. */
const maxGroupCount = 100_000_000
/** The compressed score of the log-odds 1,500. Larger ones are clipped. */
export const maxScore = 32
/** A report's means and deviations have this many decimals. */
export const scoreDecimals = 5

export interface ScoreMoments {
  /** For each of `scoreColumns`, the mean of the cases' compressed scores. */
  readonly means: readonly number[]
  /** 0 only if all cases have the same score. */
  readonly deviations: readonly number[]
}

export interface ScoreGroup extends ScoreMoments {
  readonly count: number
  /** A `Side` for each class. Reports up to 0.13.0 lack it. */
  readonly sides?: string | undefined
  /** The same cases' scores as `predict` gives them, if the site calibrates, and may reveal its class frequencies. */
  readonly calibrated?: ScoreMoments | undefined
}

/** Whether a class's probability is at least 0.5 for all cases of a group, for none, or for some. */
export const Side = { above: '+', below: '-', both: '~' } as const

export interface ScoreReport {
  /** The model's classes, whether or not the site has cases of them. */
  readonly classes: readonly string[]
  /** For each class, the groups of its cases; of two classes, by rising score of that class. A withheld or absent class has none. */
  readonly groups: readonly (readonly ScoreGroup[])[]
  /** Whether the site has withheld no case. Reports up to 0.13.0 lack it. */
  readonly isComplete?: boolean | undefined
  /** Whether `predict` corrects these scores by the site's class frequencies. Reports up to 0.13.0 lack it. */
  readonly needsCalibration?: boolean | undefined
  /** See `ScoredCases`. */
  readonly guessedScale?: GuessedScale | undefined
}

/** Returns the classes whose scores a group describes. Of two classes, the first one's score is minus the second's. */
export function scoreColumns(classCount: number): number[] {
  return classCount === 2 ? [1] : Array.from({ length: classCount }, (_, index) => index)
}

/** Keeps a report within 8,192 means of one kind. */
export function maxGroupsOfClass(classCount: number): number {
  return Math.min(32, Math.floor(8192 / classCount ** 2))
}

/** Log-odds below this size stay almost as they are. */
const linearRange = 5

/** Shrinks large log-odds and keeps their order, so that one saturated probability does not dominate its group. */
export const compress = (logOdds: number): number => linearRange * Math.asinh(logOdds / linearRange)

export const probabilityOf = (score: number): number =>
  1 / (1 + Math.exp(-linearRange * Math.sinh(score / linearRange)))

export const scoreOf = (probability: number): number => compress(logit(probability))

/** `z.array` alone would check every entry of a long list, and overflow the stack with their issues. */
const boundedList = <Entry>(entry: z.ZodType<Entry>, most: number) =>
  z.custom<unknown[]>((list) => Array.isArray(list) && list.length <= most).pipe(z.array(entry))

const momentsSchema = z.object({
  means: boundedList(z.number().min(-maxScore).max(maxScore), maxScoredClasses),
  deviations: boundedList(z.number().min(0).max(maxScore), maxScoredClasses),
})

const groupSchema = z.object({
  count: z.int().min(1).max(maxGroupCount),
  ...momentsSchema.shape,
  sides: z
    .string()
    .regex(/^[+~-]*$/)
    .optional(),
  calibrated: momentsSchema.optional(),
})

function hasItsShape({ classes, groups }: ScoreReport): boolean {
  const width = scoreColumns(classes.length).length
  const hasWidth = (moments: ScoreMoments | undefined) =>
    moments === undefined || (moments.means.length === width && moments.deviations.length === width)
  const fits = (group: ScoreGroup) =>
    [group, group.calibrated].every(hasWidth) && (group.sides ?? classes).length === classes.length
  return (
    groups.length === classes.length &&
    groups.every((ofClass) => ofClass.length <= maxGroupsOfClass(classes.length) && ofClass.every(fits))
  )
}

export const scoreReportSchema: z.ZodType<ScoreReport> = z
  .object({
    classes: boundedList(z.string().max(maxClassNameLength), maxScoredClasses).refine(
      ({ length }) => length >= 2,
    ),
    groups: boundedList(boundedList(groupSchema, maxGroupsOfClass(2)), maxScoredClasses),
    isComplete: z.boolean().optional(),
    needsCalibration: z.boolean().optional(),
    guessedScale: z.enum(guessedScales).optional(),
  })
  .refine(hasItsShape)

/** Returns the number of published cases of each class. */
export function publishedSizesOf({ groups }: ScoreReport): number[] {
  return groups.map((ofClass) => ofClass.reduce((sum, { count }) => sum + count, 0))
}
