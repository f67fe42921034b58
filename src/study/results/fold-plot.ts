/** The plot of a leave-one-site-out cross-validation, for `medoid study list --plot` and for the dashboard. */
import { drawForest, type ForestGroup } from '../../lab/report/charts.ts'
import {
  crossValidationsOf,
  formatScore,
  heldOutScore,
  isVoidFold,
  type SiteFold,
} from '../../page/study/folds.ts'
import { figureIn, flagKinds, type StudyResults, sitesWithRole } from '../../page/study/results.ts'
import { combinedTitle } from '../../page/study/tables.ts'
import { printable } from '../../util/coded-error.ts'

/** Returns an SVG with a line for each fold, also for those that have no score. */
export function drawFoldPlot(study: StudyResults, metric: string): Promise<string> {
  const groups = crossValidationsOf(study).flatMap(({ variant, folds }) =>
    folds.map((fold) => lineOf(fold, variant, metric)),
  )
  const name = printable(metric)
  return drawForest({
    title: `Leave one site out: ${name}`,
    subtitle: "Each line is one fold's final model. Its training sites are all but the held-out one.",
    value: name,
    series: ['held-out site', combinedTitle(metric)],
    groups,
  })
}

function lineOf(fold: SiteFold, variant: string, metric: string): ForestGroup {
  const { run, heldOut } = fold
  const score = heldOutScore(fold, metric)
  const label = printable([`Run ${run.number}: ${heldOut.name}`, variant].filter(Boolean).join(', '))
  if (score === undefined) return { label, values: [], remark: whyNoScore(fold) }
  // Unlike the table, the plot has no room to say which sites a combined figure lacks.
  const hasAllTrainers = run.trainers?.sites.length === sitesWithRole(run, 'trainer').length
  const samples = heldOut.result?.samples
  return {
    label,
    values: [score, hasAllTrainers ? (figureIn(run.trainers, metric) ?? null) : null],
    remark: [formatScore(score), samples && `n = ${samples}`, flagKinds(run)].filter(Boolean).join(', '),
  }
}

function whyNoScore(fold: SiteFold): string {
  if (isVoidFold(fold)) return 'void: changed members'
  return fold.run.state === 'finished' ? 'no final score' : fold.run.state
}
