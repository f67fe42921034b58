/** Shows the means over seeds and folds, as a table and as CSV. */
import { joinCsv, spreadsheetText } from '../csv.ts'
import { formatScore } from './folds.ts'
import { allMeansOf, type ExperimentMean, meansOf, type SiteInOneRun } from './means.ts'
import { describeRuns, numberRanges, type StudyResults, settingIn, settingNames } from './results.ts'
import { nameSomeSites } from './short-lists.ts'
import { formatCsvCell } from './study-csv.ts'
import { type StudyColumn, type StudyTable, settingColumns, tabulate } from './table-layout.ts'
import { combinedTitle } from './tables.ts'

/** Returns undefined if no experiment has repetitions. @param keys see `meansOf` */
export function meansTable(
  study: StudyResults,
  metric: string,
  keys?: readonly string[],
): StudyTable | undefined {
  const means = meansOf(study, metric, keys)
  if (means.length === 0) return undefined
  const figure = (name: 'mean' | 'sd' | 'min' | 'max'): StudyColumn<ExperimentMean> => [
    name,
    (one) => formatScore(one[name]),
  ]
  const columns: StudyColumn<ExperimentMean>[] = [
    ['runs', (one) => numberRanges(allRunsOf(one))],
    ...settingColumns(means),
    ['from run', ({ from }) => numberRanges(from)],
    ['evaluates run', ({ evaluates }) => numberRanges(evaluates)],
    ['f', ({ f }) => f],
    ['score of', (one) => describeScore(one, study)],
    ['spread over', (one) => describeRepetitions(one, study)],
    ['count', ({ count }) => count],
    ...(['mean', 'sd', 'min', 'max'] as const).map(figure),
    ['see below', (one) => (remarksAbout(one).length > 0 ? '!' : '')],
    ['lowest site', ({ lowestSite }) => describeSite(lowestSite)],
    ['highest site', ({ highestSite }) => describeSite(highestSite)],
  ]
  const remarks = means.flatMap((one) =>
    remarksAbout(one).map((text) => `${describeRuns(allRunsOf(one)).replace('r', 'R')}: ${text}`),
  )
  const notes = [
    ...new Set(remarks),
    'sd is the sample standard deviation. All runs share their data, so it gives no confidence interval.',
  ]
  return tabulate(study, { title: `${metric} over seeds and folds`, columns, rows: means, notes })
}

const allRunsOf = ({ runs, leftOut }: ExperimentMean) => [...runs, ...leftOut.map(({ run }) => run)]

const describeSite = (site: SiteInOneRun | undefined) =>
  site && `${formatScore(site.value)} ${site.name}, run ${site.run}`

const maxListedValues = 10

/** Shows the values too, because a default such as `config.fold=none` may be no repetition of the others. */
function describeRepetitions({ over, runs }: ExperimentMean, study: StudyResults): string {
  const counted = study.runs.filter(({ number }) => runs.includes(number))
  const described = over.map((name) => {
    const values = [...new Set(counted.flatMap((run) => settingIn(run, name) ?? []))]
    return values.length < 2 || values.length > maxListedValues ? name : `${name} (${values.join(', ')})`
  })
  return described.join(', ')
}

function describeScore({ isHeldOut, sites, metric }: ExperimentMean, study: StudyResults): string {
  if (isHeldOut) return 'held-out sites'
  return sites.length < 2 ? sites.join() : `${combinedTitle(metric)}: ${nameSomeSites(sites, study)}`
}

function remarksAbout({ leftOut, cautions }: ExperimentMean): string[] {
  const byReason = Array.from(
    Map.groupBy(leftOut, ({ reason }) => reason),
    ([reason, all]) => `${describeRuns(all.map(({ run }) => run))} (${reason})`,
  )
  return [...(byReason.length > 0 ? [`Not counted: ${byReason.join(', ')}.`] : []), ...cautions]
}

/** A row for each experiment, spread and metric. */
export function formatMeansCsv(study: StudyResults, keys?: readonly string[]): string {
  const means = allMeansOf(study, keys)
  const columns: StudyColumn<ExperimentMean>[] = [
    ['runs', ({ runs }) => runs.join(' ')],
    ...settingNames(means).map((name): StudyColumn<ExperimentMean> => [name, (one) => settingIn(one, name)]),
    ['f', ({ f }) => f],
    ['from_runs', ({ from }) => from.join(' ')],
    ['evaluated_runs', ({ evaluates }) => evaluates.join(' ')],
    ['role', ({ isHeldOut }) => (isHeldOut ? 'held-out' : 'trainer')],
    ['sites', ({ sites }) => sites.join(' + ')],
    ['over', ({ over }) => over.join(' + ')],
    ...(['metric', 'count', 'mean', 'sd', 'min', 'max'] as const).map(
      (name): StudyColumn<ExperimentMean> => [name, (one) => one[name]],
    ),
    ['cautions', (one) => remarksAbout(one).join(' ')],
    ['lowest_site', ({ lowestSite }) => lowestSite?.name],
    ['lowest_site_value', ({ lowestSite }) => lowestSite?.value],
    ['highest_site', ({ highestSite }) => highestSite?.name],
    ['highest_site_value', ({ highestSite }) => highestSite?.value],
  ]
  const rows = means.map((one) => columns.map(([, cell]) => formatCsvCell(cell(one))))
  return joinCsv([columns.map(([title]) => spreadsheetText(title)), ...rows])
}
