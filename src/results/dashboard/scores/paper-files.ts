/** The CSV and SVG files of `medoid status --export`. */
import { type Comparisons, comparedModels, type ScoredModel } from '../../scores/comparisons.ts'
import type { ClassScores, PooledScores } from '../../scores/pooled-scores.ts'
import { joinCsv } from '../csv.ts'
import { drawGains } from './forest-plot.ts'
import { calibrationRows, gainRows, precisionRecallRows, rocRows, scoreRows } from './score-csv.ts'
import { drawCalibration, drawPrecisionRecall, drawRoc } from './score-plots.ts'
import { fileSuffixOf } from './score-text.ts'

type PaperFile = readonly [name: string, content: string]
type ChooseClasses = (results: PooledScores) => ClassScores[]

/** Each model has files of its own, so that no program adds up the rows of two. */
export function paperFiles(
  cohorts: readonly PooledScores[],
  comparisons: Comparisons | undefined,
  plotted: ChooseClasses,
): PaperFile[] {
  const { gains = [] } = comparisons ?? {}
  const absent = cohorts
    .flatMap(({ sites, leftOut }) => [...sites, ...leftOut.map(({ name }) => name)])
    .filter((name) => !gains.some((gain) => gain.name === name))
  const ofGains: PaperFile[] = [
    ['gains.csv', joinCsv(gainRows(gains))],
    ['gains.svg', drawGains(gains, undefined, absent)],
  ]
  return [
    ...(cohorts.length > 0 ? filesOfModel('global', cohorts, plotted) : []),
    ...comparedModels.flatMap((model) => {
      const results = comparisons?.[model]
      return results ? filesOfModel(model, [results], plotted) : []
    }),
    ...(gains.length > 0 ? ofGains : []),
  ]
}

function filesOfModel(
  model: ScoredModel,
  cohorts: readonly PooledScores[],
  plotted: ChooseClasses,
): PaperFile[] {
  const ofModel = fileSuffixOf(model)
  const tables = {
    scores: scoreRows,
    roc: rocRows,
    'precision-recall': precisionRecallRows,
    calibration: calibrationRows,
  }
  const figures = { roc: drawRoc, 'precision-recall': drawPrecisionRecall, calibration: drawCalibration }
  return [
    ...Object.entries(tables).map(
      ([name, rowsOf]): PaperFile => [`${name}${ofModel}.csv`, joinCsv(rowsOf(cohorts))],
    ),
    ...cohorts
      .filter(({ classes }) => classes.length > 0)
      .flatMap((results) =>
        Object.entries(figures).map(
          ([name, draw]): PaperFile => [
            `${name}${results.evaluatesOnly ? '-evaluating' : ofModel}.svg`,
            draw(results, plotted(results), { model }),
          ],
        ),
      ),
  ]
}
