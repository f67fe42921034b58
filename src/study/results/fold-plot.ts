/** The plot of a leave-one-site-out cross-validation, for `medoid study list --plot` and for the dashboard. */

import {
  crossValidationsOf,
  formatScore,
  heldOutScore,
  isVoidRun,
  type SiteFold,
} from '../../results/dashboard/study/folds.ts'
import {
  describeVariant,
  figureIn,
  flagKinds,
  type StudyResults,
  sitesWithRole,
} from '../../results/dashboard/study/results.ts'
import { combinedTitle } from '../../results/dashboard/study/tables.ts'
import { drawForest, type ForestGroup } from '../../results/plots/charts.ts'
import { printable } from '../../util/coded-error.ts'

/** Returns an SVG with a line for each fold, also for those that have no score. */
export function drawFoldPlot(study: StudyResults, metric: string): Promise<string> {
  const validations = crossValidationsOf(study)
  const allFolds = validations.flatMap(({ folds }) => folds.map(({ run }) => run))
  // Settings can be longer than the plot is wide, so the subtitle has those in which the folds differ.
  const variants = validations.flatMap(({ folds: [first] }) =>
    first ? describeVariant(first.run, allFolds) : [],
  )
  const tagOf = (i: number) => (variants.length > 1 ? `(${i + 1})` : '')
  const legend =
    variants.length > 1 ? variants.map((text, i) => `${tagOf(i)} ${printable(text, text.length)}.`) : []
  const groups = validations.flatMap(({ folds }, i) => folds.map((fold) => lineOf(fold, tagOf(i), metric)))
  const name = printable(metric)
  return drawForest({
    title: `Leave one site out: ${name}`,
    subtitle: [
      "Each line is one fold's final model. Its training sites are all but the held-out one.",
      ...legend,
    ].join(' '),
    value: name,
    series: ['held-out site', combinedTitle(metric)],
    groups,
  })
}

function lineOf(fold: SiteFold, tag: string, metric: string): ForestGroup {
  const { run, heldOut } = fold
  const score = heldOutScore(fold, metric)
  const label = printable([`Run ${run.number}: ${heldOut.name}`, tag].join(' ').trimEnd())
  if (score === undefined) return { label, values: [], remark: whyNoScore(fold) }
  // Unlike the table, the plot has no room to say which sites a combined figure lacks.
  const trainers = sitesWithRole(run, 'trainer').filter(({ trainedRounds }) => trainedRounds !== 0)
  const hasAllTrainers = trainers.every(({ name }) => run.trainers?.sites.includes(name))
  const samples = heldOut.result?.samples
  return {
    label,
    values: [score, hasAllTrainers ? (figureIn(run.trainers, metric) ?? null) : null],
    remark: [formatScore(score), samples && `n = ${samples}`, flagKinds(run)].filter(Boolean).join(', '),
  }
}

function whyNoScore(fold: SiteFold): string {
  if (isVoidRun(fold.run)) return 'void: changed members'
  return fold.run.state === 'finished' ? 'no final score' : fold.run.state
}
