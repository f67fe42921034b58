/** The table and the files of a sweep's pooled scores. */
import { joinCsv, spreadsheetText } from '../../../results/dashboard/csv.ts'
import {
  calibrationRows,
  precisionRecallRows,
  rocRows,
  scoreRows,
} from '../../../results/dashboard/scores/score-csv.ts'
import { rocAxes, rocSeries } from '../../../results/dashboard/scores/score-plots.ts'
import { modelDescriptions, omissionSentences } from '../../../results/dashboard/scores/score-sentences.ts'
import {
  calibrationText,
  classLabel,
  estimateText,
  figureText,
  leadClasses,
  rangeText,
} from '../../../results/dashboard/scores/score-text.ts'
import { drawUnitPlot } from '../../../results/dashboard/scores/unit-plot.ts'
import type { PooledScores } from '../../../results/scores/pooled-scores.ts'
import { fitColumns } from '../../../util/fit-columns.ts'
import type { RunResult } from '../../results.ts'

export const scoreFileNames = [
  'medoid-scores.csv',
  'medoid-roc.csv',
  'medoid-calibration.csv',
  'medoid-roc.svg',
  'medoid-precision-recall.csv',
  'medoid-reference.csv',
] as const

/** More curves would hide each other. */
const maxCurves = 16

interface ScoredRun extends Pick<RunResult, 'arm' | 'label' | 'seed'> {
  readonly scores: PooledScores
}

function scoredRuns(results: readonly RunResult[], model: 'global' | 'reference' = 'global'): ScoredRun[] {
  return results.flatMap(({ arm, label, seed, final }) => {
    const scores = (model === 'global' ? final : final?.reference)?.pooledScores
    return scores?.classes.length ? { arm, label, seed, scores } : []
  })
}

/** An interval and a curve belong to one model, so they are not averaged over seeds. */
function firstSeeds(runs: readonly ScoredRun[]): ScoredRun[] {
  return runs.filter((run) => runs.find(({ arm }) => arm === run.arm) === run)
}

/** Has a row for each class of each arm's first seed. Returns no lines if no run has scores. */
export function scoreTableLines(results: readonly RunResult[]): string[] {
  const runs = scoredRuns(results)
  if (runs.length === 0) return []
  const shown = firstSeeds(runs)
  const head = [
    'arm',
    'class',
    'seed',
    'AUC (95 %)',
    'without f sites',
    'AP',
    'sensitivity',
    'specificity',
    'Brier',
  ]
  const references = scoredRuns(results, 'reference')
  const rowsOf = (name: string, { seed, scores }: ScoredRun) =>
    leadClasses(scores).map((one) => [
      name,
      classLabel(one.name),
      `${seed}`,
      estimateText(one.auc),
      scores.f === 0 ? '' : rangeText(one.auc?.range),
      figureText(one.averagePrecision),
      figureText(one.sensitivity),
      figureText(one.specificity),
      calibrationText(one.calibration, 'brier'),
    ])
  const rows = shown.flatMap((run) => [
    ...rowsOf(`${run.arm}`, run),
    ...references
      .filter(({ arm, seed }) => arm === run.arm && seed === run.seed)
      .flatMap((reference) => rowsOf(`${run.arm}, reference`, reference)),
  ])
  const others = shown.length < runs.length ? 'every seed and site' : 'every site'
  return [
    '',
    "All honest sites' cases together, with the threshold 0.5:",
    ...fitColumns([head, ...rows], { keys: 2 }),
    ...new Set(shown.flatMap(({ scores }) => omissionSentences(scores))),
    `With --out, ${scoreFileNames[0]} has ${others}.`,
    ...(references.length === 0 && results.some(isOfBuiltIn)
      ? ['For a model that is trained on their data together, set evaluation.reference.']
      : []),
  ]
}

/** Only a script's result has the digest of its model. */
const isOfBuiltIn = ({ final }: RunResult): boolean => final !== null && final.model === undefined

/** Has a row for each arm with `evaluation.reference`, with means over its seeds. */
export function referenceTableLines(results: readonly RunResult[]): string[] {
  const finals = results.flatMap(({ arm, final }) =>
    final?.reference ? { arm, swarm: final, reference: final.reference } : [],
  )
  if (finals.length === 0) return []
  const rows = Array.from(
    Map.groupBy(finals, ({ arm }) => arm),
    ([arm, runs]) => {
      const meanOf = (model: 'swarm' | 'reference', figure: 'accuracy' | 'loss') => {
        const values = runs.flatMap((run) => run[model][figure] ?? [])
        return values.length < runs.length
          ? ''
          : (values.reduce((a, b) => a + b) / values.length).toPrecision(4)
      }
      return [
        `${arm}`,
        meanOf('swarm', 'accuracy'),
        meanOf('reference', 'accuracy'),
        meanOf('swarm', 'loss'),
        meanOf('reference', 'loss'),
      ]
    },
  )
  const head = ['arm', 'accuracy', 'accuracy of the reference', 'loss', 'loss of the reference']
  return ['', ...fitColumns([head, ...rows]), modelDescriptions.reference]
}

/** Returns none if no run has scores. */
export function scoreFiles(name: string, results: readonly RunResult[]): { name: string; content: string }[] {
  const runs = scoredRuns(results)
  if (runs.length === 0) return []

  const csvOf = (rowsOf: typeof scoreRows, ofModel = runs) => {
    const [head = []] = rowsOf([])
    const rows = ofModel.flatMap(({ arm, label, seed, scores }) =>
      rowsOf([scores])
        .slice(1)
        .map((row) => [`${arm}`, spreadsheetText(label), `${seed}`, ...row]),
    )
    return joinCsv([['arm', 'label', 'seed', ...head], ...rows])
  }
  const series = firstSeeds(runs).flatMap(({ arm, label, scores }) =>
    leadClasses(scores).flatMap((one) =>
      rocSeries(`${arm}. ${label}, ${classLabel(one.name)}`, one, scores.f),
    ),
  )
  const plot = drawUnitPlot({
    title: `${name}: ROC curves of all honest sites`,
    ...rocAxes,
    series: series.slice(0, maxCurves),
    notes: [
      "Each curve is of its arm's first seed. A dot marks the threshold 0.5.",
      ...(series.length > maxCurves ? [`${scoreFileNames[1]} has all ${series.length} curves.`] : []),
    ],
  })
  const references = scoredRuns(results, 'reference')
  const contents = [
    ...[csvOf(scoreRows), csvOf(rocRows), csvOf(calibrationRows), plot, csvOf(precisionRecallRows)],
    ...(references.length > 0 ? [csvOf(scoreRows, references)] : []),
  ]
  return contents.map((content, i) => ({ name: scoreFileNames[i] ?? '', content }))
}
