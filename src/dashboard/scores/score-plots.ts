/** The ROC figure and the calibration figure of the pooled scores. */
import type { ClassScores, PooledScores } from '../../scores/pooled-scores.ts'
import { calibrationSentences, withoutCalibration } from './score-sentences.ts'
import {
  calibrationText,
  casesOfClass,
  casesOfSites,
  classLabel,
  figureText,
  plural,
  rangeText,
  rangeTitle,
  threeDigits,
} from './score-text.ts'
import { drawUnitPlot, type UnitPoint, type UnitSeries } from './unit-plot.ts'

export const rocAxes = { xTitle: '1 - specificity', yTitle: 'Sensitivity' } as const

/** Returns none for a class without an AUC. */
export function rocSeries(label: string, scores: ClassScores, f: number): UnitSeries[] {
  const { auc, roc, sensitivity, specificity } = scores
  if (auc === null) return []
  const interval = `95 % CI ${auc.interval.map(threeDigits).join('-')}`
  const range = f === 0 ? '' : `,\n${rangeTitle(f)} ${rangeText(auc.range)}`
  return [
    {
      label: `${label}: AUC ${figureText(auc)} (${interval})${range},\non ${casesOfClass(scores)}`,
      line: roc.map((point): UnitPoint => [1 - point.specificity, point.sensitivity]),
      marks: sensitivity && specificity ? [[1 - specificity.value, sensitivity.value]] : [],
    },
  ]
}

/** A figure travels without its table, so it says how it was made, and what it lacks. */
function commonNotes({ source, leftOut, evaluatesOnly }: PooledScores): string[] {
  return [
    ...(evaluatesOnly ? ['These sites have only evaluated the model.'] : []),
    ...(source === 'cases' ? [] : ['Estimated from grouped scores.']),
    ...(leftOut.length > 0 ? [`Not included: ${plural(leftOut.length, 'site')}.`] : []),
  ]
}

export function drawRoc(results: PooledScores, classes: readonly ClassScores[], width?: number): string {
  const lacking = classes.filter(({ auc }) => auc === null).map(({ name }) => classLabel(name))
  return drawUnitPlot(
    {
      title: 'ROC curve on the pooled test cases',
      ...rocAxes,
      series: classes.flatMap((one) => rocSeries(`Class ${classLabel(one.name)}`, one, results.f)),
      notes: [
        `A dot marks the threshold ${results.threshold}.`,
        ...(lacking.length > 0 ? [`No curve can be given for: ${lacking.join(', ')}.`] : []),
        ...(results.needsCalibration ? [withoutCalibration] : []),
        ...commonNotes(results),
      ],
    },
    width,
  )
}

export function drawCalibration(
  results: PooledScores,
  classes: readonly ClassScores[],
  width?: number,
): string {
  const series = classes.flatMap(({ name, calibration }): UnitSeries[] => {
    if (calibration === null) return []
    const { bins, cases, sites } = calibration
    const points = bins.map(({ predicted, observed }): UnitPoint => [predicted, observed])
    const label = `Class ${classLabel(name)}: Brier score ${calibrationText(calibration, 'brier')},\non ${casesOfSites(cases, sites)}`
    return [{ label, line: points, marks: points }]
  })
  return drawUnitPlot(
    {
      title: 'Calibration on the pooled test cases',
      xTitle: 'Predicted probability',
      yTitle: 'Observed share',
      series,
      notes: [
        ...(series.length > 0 ? ['Each dot stands for about equally many cases.'] : []),
        ...calibrationSentences(results),
        ...commonNotes(results),
      ],
    },
    width,
  )
}
