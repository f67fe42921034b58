/** Decides whether a member's evaluation gives a report that it may publish, and words the reason if it does not. */
import type { ScoredCases } from '../../data/cases.ts'
import { inQuotes, listSome } from '../../data/findings.ts'
import type { Evaluation } from '../../model/learner.ts'
import { canGroup } from '../../results/scores/group-scores.ts'
import { maxScoredClasses, publishedSizesOf, type ScoreReport } from '../../results/scores/score-report.ts'

export const noEvaluation =
  'the script has not evaluated the model. Pass it an evaluate that returns labels and scores'

export const raisedMinimum =
  'this member has published its scores with a lower minimum count, and does not send them again. Members that have them keep them'

export const lostRecord =
  'this member may have published scores of this run already, and its note of them was damaged. Two reports could reveal single cases'

/** Returns why the evaluation has no scores that can be grouped; undefined if it has. */
export function whyUnscored({ cases, fromScript, samples }: Evaluation): string | undefined {
  const classes = cases?.scored?.classes.length
  if (canGroup(cases?.scored)) return undefined
  if (classes !== undefined)
    return `the model has ${classes} classes, and scores are pooled for 2 to ${maxScoredClasses}. Use --publish-metrics instead`
  if (fromScript?.source === 'training') return noEvaluation
  if (fromScript !== undefined)
    return 'evaluate returns no class scores. Let it return labels and finite scores, with one label for each sample'
  if (samples === 0) return 'this member has no test samples. Give it data that have some'
  return 'the model gives no finite class scores with one class for each sample, as in a regression. Use --publish-metrics instead'
}

/** Returns a reason if two reports differ by so few cases of a class that their difference would describe those. */
export function whyTooSimilar(
  report: ScoreReport,
  earlierSizes: readonly (readonly number[])[],
  minCount: number,
): string | undefined {
  const isClose = (earlier: readonly number[]) =>
    publishedSizesOf(report).some((size, label) => {
      const difference = Math.abs(size - (earlier[label] ?? 0))
      return difference > 0 && difference < minCount
    })
  if (!earlierSizes.some(isClose)) return undefined
  return `the test data differ by fewer than ${minCount} cases of a class from those of an earlier run's scores. Evaluate on the same data as then`
}

/** Returns a sentence for this member's own log if the report lacks cases. */
export function describeWithheld(
  { classes, labels }: ScoredCases,
  report: ScoreReport,
  minCount: number,
): string | undefined {
  const sizes = publishedSizesOf(report)
  const published = sizes.reduce((sum, size) => sum + size, 0)
  if (published === labels.length) return undefined
  if (published === 0)
    return `This member withholds the scores of all its ${labels.length} test cases, because a class has fewer than ${minCount}.`
  const names = classes.filter((_, label) => sizes[label] === 0 && labels.includes(label)).map(inQuotes)
  return `This member publishes the scores of ${published} of its ${labels.length} test cases. It withholds those of ${listSome(names)}, and enough others that no count below ${minCount} follows from its total.`
}
