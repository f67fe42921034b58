/**
 * A study as CSV: a row for each run and site, and rows for the trainers' combined figures. `role` tells them apart.
 *
 * A `trainer` or `held-out` row has one site's result, which is final if `measured_round` equals `rounds`. A
 * `trainers-pooled` or `trainers-mean` row combines the sites that `site` names. Columns for evaluations, privacy,
 * attendance and remarks on the script follow the metrics where they apply. Text that a spreadsheet would run as a
 * formula gets a leading `'`.
 */
import { joinCsv, metricTitles, spreadsheetText } from '../csv.ts'
import {
  type ComparedRun,
  figureIn,
  flagKinds,
  type SiteInRun,
  type SiteSpending,
  type StudyResults,
  settingIn,
  settingNames,
  studyMetrics,
} from './results.ts'

type Subject = Partial<Omit<SiteInRun, 'role'>> & { readonly role?: string }
type Cell = string | number | boolean | undefined
type Column = readonly [title: string, cell: (run: ComparedRun, subject: Subject) => Cell]

export function formatStudyCsv(study: StudyResults): string {
  const columns: Column[] = [
    ['run', ({ number }) => number],
    ['state', ({ state }) => state],
    ['cause', ({ cause }) => cause],
    ['flags', flagKinds],
    ...settingNames(study.runs).map((name): Column => [name, (run) => settingIn(run, name)]),
    ['f', ({ f }) => f],
    ['from_run', ({ from }) => from],
    ['rounds', ({ rounds }) => rounds],
    ['site', (_, { name }) => name],
    ['role', (_, { role }) => role],
    ['site_state', (_, { state }) => state],
    ['trained_rounds', (_, { trainedRounds }) => trainedRounds],
    ['code', (_, { code }) => code],
    ['measured_round', (_, { result }) => result?.round],
    ['samples', (_, { result }) => result?.samples],
  ]
  const added = [...laterColumns(study), ...remarkColumns(study)]
  const titles = columns.map(([title]) => spreadsheetText(title))
  const addedTitles = added.map(([title]) => title)
  const metrics = studyMetrics(study)
  const rows = study.runs.flatMap((run) =>
    subjectsOf(run).map((subject) => [
      ...columns.map(([, cell]) => formatCsvCell(cell(run, subject))),
      ...metrics.map((metric) => formatCsvCell(figureIn(subject.result, metric))),
      ...added.map(([, cell]) => formatCsvCell(cell(run, subject))),
    ]),
  )
  return joinCsv([
    [...titles, ...metricTitles(metrics, [...titles, ...addedTitles]), ...addedTitles],
    ...rows,
  ])
}

/** These follow the metrics, and appear only where they apply, so that the other columns keep their places. */
function laterColumns({ runs, self }: StudyResults): Column[] {
  const evaluation: Column = ['evaluated_run', ({ evaluates }) => evaluates]
  const own =
    (field: keyof SiteSpending): Column[1] =>
    ({ privacy }, { name }) =>
      name === self ? privacy?.[field] : undefined
  const spending: Column[] = [
    ['spent_epsilon', own('epsilon')],
    ['epsilon_limit', own('limit')],
    ['spent_budget', own('total')],
    ['privacy_budget', own('budget')],
  ]
  const absence: Column[] = [
    ['attendance', attendanceCell],
    ['tolerated_attackers', ({ attendance }) => attendance?.toleratedAttackers],
  ]
  return [
    ...(runs.some(({ evaluates }) => evaluates !== undefined) ? [evaluation] : []),
    ...(runs.some(({ privacy }) => privacy !== undefined) ? spending : []),
    ...(runs.some(({ attendance }) => attendance !== undefined) ? absence : []),
  ]
}

/** A study without such remarks lacks these columns. */
function remarkColumns({ runs }: StudyResults): Column[] {
  const columns: Column[] = [
    ['unread_settings', (_, { unread }) => unread?.join(' ')],
    ['unfrozen_code', (_, { isUnfrozen }) => isUnfrozen],
  ]
  return columns.filter(([, cell]) => runs.some((run) => run.sites.some((site) => cell(run, site))))
}

function attendanceCell({ attendance, sites }: ComparedRun, subject: Subject): Cell {
  const site = sites.find((one) => one === subject)
  if (attendance === undefined || site === undefined) return undefined
  if (attendance.absent.includes(site.name)) return 'absent'
  return attendance.late.includes(site.name) ? 'late' : 'present'
}

/** A negative number must stay a number. */
export const formatCsvCell = (cell: Cell) =>
  typeof cell === 'string' ? spreadsheetText(cell) : `${cell ?? ''}`

/** A run whose members are unknown still has a row. */
function subjectsOf({ sites, trainers }: ComparedRun): readonly Subject[] {
  if (sites.length === 0) return [{}]
  if (trainers === undefined) return sites
  const byRole = Map.groupBy(Object.entries(trainers.metrics), ([metric]) =>
    trainers.meansOfSites.includes(metric) ? 'trainers-mean' : 'trainers-pooled',
  )
  const combined = Array.from(byRole, ([role, metrics]) => ({
    role,
    name: trainers.sites.join(' + '),
    result: { ...trainers, metrics: Object.fromEntries(metrics) },
  }))
  return [...sites, ...combined]
}
