/** Decides what `--publish-own` may send of the results that a member has made after the swarm's run. */
import { canGroup, groupScores } from '../../results/scores/group-scores.ts'
import type { OwnResults } from '../../results/scores/own-results.ts'
import type { ScoreReport } from '../../results/scores/score-report.ts'
import type { OwnPublication } from '../state/stored-scores.ts'
import { whyTooSimilar } from './own-scores.ts'

interface Limits {
  readonly minCount: number
  /** This member's report on the global model, if it has published one. */
  readonly first: ScoreReport | undefined
  /** The class sizes of each report that this member has published. */
  readonly published: readonly (readonly number[])[]
}

/** Returns the content of the publication, or the reason why there is none. */
export function ownContentOf(
  { gain, cases, model }: OwnResults,
  { minCount, first, published }: Limits,
): Pick<OwnPublication, 'report' | 'gain'> | string {
  const grouped = canGroup(cases) ? groupScores(cases, minCount) : undefined
  const similarity = grouped && whyTooSimilar(grouped, published, minCount)
  if (similarity !== undefined) return similarity

  // A second evaluation of one model may differ in its last bits, and then move a single case between two groups.
  const isRepeated = model === 'unchanged' && first !== undefined && reachesMinimum(first, minCount)
  const report = model === 'global' ? undefined : isRepeated ? first : grouped
  // A gain in the AUC or the recall describes the cases of the smallest class.
  const classSizes = Array.from(Map.groupBy(cases?.labels ?? [], Number).values(), ({ length }) => length)
  const isLarge =
    gain !== undefined && [gain.cases, ...classSizes].every((size) => Math.max(1, size) >= minCount)
  if (report !== undefined || isLarge) return { ...(report && { report }), ...(isLarge && { gain }) }

  return gain === undefined
    ? 'this member has neither a verdict nor a personalised model with class scores. Add --baseline'
    : `the verdict has fewer than ${minCount} counted test cases, or fewer of one class`
}

export const reachesMinimum = (report: ScoreReport | undefined, minCount: number): boolean =>
  report?.groups.flat().every(({ count }) => count >= minCount) ?? true
