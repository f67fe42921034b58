/** The figures of the pooled scores. */
import type { ScoredModel } from '../../scores/comparisons.ts'
import type { ClassScores, Estimate, PooledScores } from '../../scores/pooled-scores.ts'
import { calibrationSentences, modelDescriptions, withoutCalibration } from './score-sentences.ts'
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

interface FigureOptions {
  /** @default global */
  readonly model?: ScoredModel
  /** In pixels. @default that of an exported figure */
  readonly width?: number | undefined
}

export const rocAxes = { xTitle: '1 - specificity', yTitle: 'Sensitivity' } as const

function legendOf(estimate: Estimate, scores: ClassScores, f: number): string {
  const interval = `95 % CI ${estimate.interval.map(threeDigits).join('-')}`
  const range = f === 0 ? '' : `,\n${rangeTitle(f)} ${rangeText(estimate.range)}`
  return `${figureText(estimate)} (${interval})${range},\non ${casesOfClass(scores)}`
}

function lackingNotes(lacking: readonly ClassScores[]): string[] {
  const names = lacking.map(({ name }) => classLabel(name))
  return names.length > 0 ? [`No curve can be given for: ${names.join(', ')}.`] : []
}

/** Returns none for a class without an AUC. */
export function rocSeries(label: string, scores: ClassScores, f: number): UnitSeries[] {
  const { auc, roc, sensitivity, specificity } = scores
  if (auc === null) return []
  return [
    {
      label: `${label}: AUC ${legendOf(auc, scores, f)}`,
      line: roc.map((point): UnitPoint => [1 - point.specificity, point.sensitivity]),
      marks: sensitivity && specificity ? [[1 - specificity.value, sensitivity.value]] : [],
    },
  ]
}

/** A figure travels without its table, so it says how it was made, and what it lacks. */
function commonNotes({ source, leftOut, evaluatesOnly }: PooledScores, model: ScoredModel): string[] {
  return [
    ...(model === 'global' ? [] : [modelDescriptions[model]]),
    ...(evaluatesOnly ? ['These sites have only evaluated the model.'] : []),
    ...(source === 'cases' ? [] : ['Estimated from grouped scores.']),
    ...(leftOut.length > 0 ? [`Not included: ${plural(leftOut.length, 'site')}.`] : []),
  ]
}

export function drawRoc(
  results: PooledScores,
  classes: readonly ClassScores[],
  { model = 'global', width }: FigureOptions = {},
): string {
  return drawUnitPlot(
    {
      title: 'ROC curve on the pooled test cases',
      ...rocAxes,
      series: classes.flatMap((one) => rocSeries(`Class ${classLabel(one.name)}`, one, results.f)),
      notes: [
        `A dot marks the threshold ${results.threshold}.`,
        ...lackingNotes(classes.filter(({ auc }) => auc === null)),
        ...(results.needsCalibration ? [withoutCalibration] : []),
        ...commonNotes(results, model),
      ],
    },
    width,
  )
}

/** The curve has steps, because a straight line between two points would promise a precision that no threshold has. */
export function drawPrecisionRecall(
  results: PooledScores,
  classes: readonly ClassScores[],
  { model = 'global', width }: FigureOptions = {},
): string {
  const series = classes.flatMap((one): UnitSeries[] => {
    const { name, averagePrecision, precisionRecall: curve } = one
    if (averagePrecision === null) return []
    const label = `Class ${classLabel(name)}: average precision ${legendOf(averagePrecision, one, results.f)}`
    const line = curve.flatMap(({ recall, precision }, i): UnitPoint[] => [
      [curve[i - 1]?.recall ?? 0, precision],
      [recall, precision],
    ])
    return [{ label, line, marks: [] }]
  })
  const [only] = classes.length === 1 && series.length === 1 ? classes : []
  const share = only && only.positives / (only.positives + only.negatives)
  return drawUnitPlot(
    {
      title: 'Precision and recall on the pooled test cases',
      xTitle: 'Recall (sensitivity)',
      yTitle: 'Precision',
      series,
      guide: share === undefined ? [] : [0, 1].map((recall): UnitPoint => [recall, share]),
      notes: [
        ...(share === undefined ? [] : [`The dashed line is the share of the class, ${threeDigits(share)}.`]),
        ...lackingNotes(classes.filter(({ averagePrecision }) => averagePrecision === null)),
        ...(results.needsCalibration ? [withoutCalibration] : []),
        ...commonNotes(results, model),
      ],
    },
    width,
  )
}

export function drawCalibration(
  results: PooledScores,
  classes: readonly ClassScores[],
  { model = 'global', width }: FigureOptions = {},
): string {
  const series = classes.flatMap(({ name, calibration }): UnitSeries[] => {
    if (calibration === null) return []
    const { bins, cases, sites } = calibration
    const points = bins.map(({ predicted, observed }): UnitPoint => [predicted, observed])
    const label = `Class ${classLabel(name)}: Brier score ${calibrationText(calibration, 'brier')},\non ${casesOfSites(cases, sites)}`
    return [{ label, line: points, marks: points }]
  })
  // With a rare outcome, all dots would lie in a corner of the whole square.
  const highest = Math.max(0, ...series.flatMap(({ line }) => line.flat()))
  return drawUnitPlot(
    {
      title: 'Calibration on the pooled test cases',
      end: [0.05, 0.1, 0.25, 0.5].find((end) => highest > 0 && highest <= end) ?? 1,
      xTitle: 'Predicted probability',
      yTitle: 'Observed share',
      series,
      notes: [
        ...(series.length > 0 ? ['Each dot stands for about equally many cases.'] : []),
        ...calibrationSentences(results),
        ...commonNotes(results, model),
      ],
    },
    width,
  )
}
