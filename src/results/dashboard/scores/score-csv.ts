/** The pooled scores as CSV. Each function returns rows, of which the first has the titles. */
import type { ClassScores, Estimate, PooledScores } from '../../scores/pooled-scores.ts'
import { gainModels, type NamedGain } from '../../scores/site-gain.ts'
import { spreadsheetText } from '../csv.ts'
import { sitesWithout } from './score-text.ts'

type Cell = string | number | null | undefined
type Row = Readonly<Record<string, Cell>>

const shares = ['auc', 'sensitivity', 'specificity'] as const
const titlesWith = (suffixes: readonly string[]) =>
  shares.flatMap((name) => suffixes.map((suffix) => name + suffix))

function estimateCells(
  name: string,
  estimate: { [Key in keyof Estimate]?: Estimate[Key] | undefined } | null,
): Row {
  const { value, interval, range, grouping } = estimate ?? {}
  const ends = Object.entries({ ci: interval, range, grouping }).flatMap(([kind, ends]) => [
    [`${name}_${kind}_low`, ends?.[0]],
    [`${name}_${kind}_high`, ends?.[1]],
  ])
  return { [name]: value, ...Object.fromEntries(ends) }
}

function toRows(head: readonly string[], rows: readonly Row[]): string[][] {
  const textOf = (cell: Cell) => (typeof cell === 'string' ? spreadsheetText(cell) : `${cell ?? ''}`)
  return [[...head], ...rows.map((row) => head.map((title) => textOf(row[title])))]
}

/** All rows describe test cases. The cohort says whether their sites have trained the model. */
const cohortOf = ({ evaluatesOnly }: PooledScores): string => (evaluatesOnly ? 'evaluators' : 'trainers')

const siteList = (names: readonly string[] = []): string => names.join(' | ')

function coverageOf({ name, positives, negatives, sites }: ClassScores): Row {
  return { class: name, positives, negatives, sites: siteList(sites.map((site) => site.name)) }
}

/** Has a row for each class of all sites together, of which `scope` is `pooled`, and one for each class at each site. */
export function scoreRows(cohorts: readonly PooledScores[]): string[][] {
  const head = [
    ...['cohort', 'scope', 'site', 'class', 'positives', 'negatives', 'threshold'],
    ...titlesWith(['', '_ci_low', '_ci_high', '_range_low', '_range_high']),
    ...[
      'mean_predicted',
      'observed',
      'brier',
      'f',
      'sites',
      'calibration_sites',
      'calibration_cases',
      'source',
    ],
    ...titlesWith(['_grouping_low', '_grouping_high']),
    ...['brier_grouping_low', 'brier_grouping_high'],
    ...['', '_ci_low', '_ci_high', '_range_low', '_range_high', '_grouping_low', '_grouping_high'].map(
      (suffix) => `average_precision${suffix}`,
    ),
    'note',
  ]
  const rows = cohorts.flatMap((results) => {
    const { classes, macroAuc, leftOut, source } = results
    return [
      ...classes.map((one) => pooledRow(results, one)),
      ...(macroAuc ? [{ scope: 'macro', ...estimateCells('auc', macroAuc) }] : []),
      ...classes.flatMap((one) => results.sites.map((site) => siteRow(results, one, site))),
      ...leftOut.map(({ name, reason, sameAs }) => ({
        ...{ scope: 'left out', site: name },
        note: sameAs === undefined ? reason : `same scores as ${sameAs}`,
      })),
    ].map((row) => ({ cohort: cohortOf(results), source, ...row }))
  })
  return toRows(head, rows)
}

function pooledRow(results: PooledScores, scores: ClassScores): Row {
  const { calibration } = scores
  const lacking = sitesWithout(results, scores)
  return {
    ...{ scope: 'pooled', threshold: results.threshold, f: results.f, ...coverageOf(scores) },
    ...Object.assign({}, ...shares.map((share) => estimateCells(share, scores[share]))),
    ...estimateCells('average_precision', scores.averagePrecision),
    ...{ mean_predicted: calibration?.predicted, observed: calibration?.observed },
    ...estimateCells(
      'brier',
      calibration && { value: calibration.brier, grouping: calibration.grouping.brier },
    ),
    ...{ calibration_sites: siteList(calibration?.sites), calibration_cases: calibration?.cases },
    note: lacking.length === 0 ? '' : `without ${siteList(lacking)}`,
  }
}

function siteRow(results: PooledScores, { name, sites }: ClassScores, siteName: string): Row {
  const row = { scope: 'site', site: siteName, class: name, threshold: results.threshold }
  const site = sites.find((one) => one.name === siteName)
  if (site === undefined) return { ...row, note: 'absent or withheld' }

  const cellsOf = (title: string, figure: keyof typeof site.grouping) =>
    estimateCells(
      title,
      site[figure] === null ? null : { value: site[figure], grouping: site.grouping[figure] },
    )
  const figures = [
    ...shares.map((share) => cellsOf(share, share)),
    cellsOf('average_precision', 'averagePrecision'),
  ]
  const twins = results.leftOut.filter(({ sameAs }) => sameAs === siteName).map((twin) => twin.name)
  const notes = [
    ...(results.incomplete.includes(siteName) ? ['without its withheld cases'] : []),
    ...(twins.length > 0 ? [`same scores as ${siteList(twins)}`] : []),
  ]
  return {
    ...{ ...row, positives: site.positives, negatives: site.negatives },
    ...Object.assign({}, ...figures),
    note: notes.join(' and '),
  }
}

export function rocRows(cohorts: readonly PooledScores[]): string[][] {
  const rows = cohorts.flatMap((results) =>
    results.classes.flatMap((one) =>
      one.roc.map((point) => ({ cohort: cohortOf(results), ...coverageOf(one), ...point })),
    ),
  )
  return toRows(
    ['cohort', 'class', 'threshold', 'sensitivity', 'specificity', 'positives', 'negatives', 'sites'],
    rows,
  )
}

export function precisionRecallRows(cohorts: readonly PooledScores[]): string[][] {
  const rows = cohorts.flatMap((results) =>
    results.classes.flatMap((one) =>
      one.precisionRecall.map((point) => ({ cohort: cohortOf(results), ...coverageOf(one), ...point })),
    ),
  )
  return toRows(
    ['cohort', 'class', 'threshold', 'recall', 'precision', 'positives', 'negatives', 'sites'],
    rows,
  )
}

export function calibrationRows(cohorts: readonly PooledScores[]): string[][] {
  const rows = cohorts.flatMap((results) =>
    results.classes.flatMap(({ name, calibration }) =>
      (calibration?.bins ?? []).map(({ cases, predicted, observed }) => ({
        ...{ cohort: cohortOf(results), class: name, cases, mean_predicted: predicted, observed },
        sites: siteList(calibration?.sites),
      })),
    ),
  )
  return toRows(['cohort', 'class', 'cases', 'mean_predicted', 'observed', 'sites'], rows)
}

/** Has a row for each site and model. A gain is positive if the swarm has helped, also for a loss. */
export function gainRows(sites: readonly NamedGain[]): string[][] {
  const rows = sites.flatMap(({ name, metric, cases, rival, ...gains }) =>
    gainModels.flatMap((model): Row[] => {
      const found = gains[model]
      const row = {
        site: name,
        model,
        cases: cases || '',
        metric,
        rival: rival === 'alone' ? rival : 'constant',
      }
      if (found === null) return model === 'global' ? [{ ...row, note: 'a model has no finite result' }] : []
      const { values, gain, interval, confidence, standardError } = found
      return [
        {
          ...{ ...row, value: values[0], rival_value: values[1], confidence, standard_error: standardError },
          ...estimateCells('gain', { value: gain, interval: interval ? [...interval] : undefined }),
        },
      ]
    }),
  )
  const figures = ['gain', 'gain_ci_low', 'gain_ci_high', 'confidence', 'standard_error']
  return toRows(
    ['site', 'model', 'cases', 'metric', 'value', 'rival', 'rival_value', ...figures, 'note'],
    rows,
  )
}
