/** The tables of a study. The terminal and the dashboard show the same cells and the same notes. */
import { canPool } from '../pooling.ts'
import {
  type CrossValidation,
  formatScore,
  heldOutScore,
  isVoidRun,
  type SiteFold,
  summariseFolds,
} from './folds.ts'
import {
  type ComparedRun,
  figureIn,
  flagKinds,
  type SiteInRun,
  type StudyResults,
  sitesWithRole,
} from './results.ts'
import { areTooMany, nameSomeSites } from './short-lists.ts'
import { siteColumns, siteSummaryColumns } from './site-columns.ts'
import { type StudyColumn, type StudyTable, settingColumns, tabulate } from './table-layout.ts'

/** Counts the runs by their state, as in `7 runs: 6 finished, 1 failed.` */
export function summariseStudy({ runs }: StudyResults): string {
  if (runs.length === 0) return 'No run is known here yet.'
  const byState = Map.groupBy(runs, ({ state }) => state)
  const counts = Array.from(byState, ([state, { length }]) => `${length} ${state}`)
  return `${runs.length} ${runs.length === 1 ? 'run' : 'runs'}: ${counts.join(', ')}.`
}

/** What was run, and how it went. */
export function runsTable(study: StudyResults): StudyTable {
  const { runs, self } = study
  // Otherwise the column would repeat f.
  const hasLostMargin = runs.some(({ attendance, f = 0 }) => attendance && attendance.toleratedAttackers < f)
  const columns: StudyColumn<ComparedRun>[] = [
    ['run', ({ number }) => number],
    ...settingColumns(runs),
    ['from run', ({ from }) => from],
    ['evaluates run', ({ evaluates }) => evaluates],
    ['f', ({ f }) => f],
    ['state', ({ state }) => state],
    ['rounds', ({ round, rounds }) => (round === undefined || rounds === 0 ? '' : `${round} of ${rounds}`)],
    ['trained by', (run) => describeTrainers(run, study)],
    [
      'held out',
      (run) =>
        nameSomeSites(
          sitesWithRole(run, 'held-out').map(({ name }) => name),
          study,
        ),
    ],
    ['absent', (run) => describeAbsent(run, study)],
    ['attackers tolerated', (run) => (hasLostMargin ? run.attendance?.toleratedAttackers : undefined)],
    ['flags', flagKinds],
    ['epsilon here', describeSpending],
    ['budget used here', ({ privacy }) => privacy && `${formatScore(privacy.total)} of ${privacy.budget}`],
  ]
  const notes = remarksOn(runs, self)
  if (runs.some(({ privacy }) => privacy !== undefined))
    notes.push(`A run's privacy.epsilon is an upper bound. The last columns show what ${self} has spent.`)
  return tabulate(study, { title: 'Runs', columns, rows: runs, runOf: (run) => run, notes })
}

function describeAbsent({ attendance }: ComparedRun, study: StudyResults): string {
  const { absent = [], late = [] } = attendance ?? {}
  return nameSomeSites([...absent, ...late.map((name) => `${name} (at first)`)], study)
}

function describeSpending({ privacy }: ComparedRun): string | undefined {
  return privacy && `${formatScore(privacy.epsilon)} of ${formatScore(privacy.limit)}`
}

function describeTrainers(run: ComparedRun, study: StudyResults): string {
  const { round = 0, evaluates } = run
  if (evaluates !== undefined) return ''
  const trainers = sitesWithRole(run, 'trainer').filter(({ trainedRounds }) => trainedRounds !== undefined)
  if (areTooMany(trainers)) return countTrainers(trainers, round, study)
  const names = trainers.map(({ name, trainedRounds = 0 }) =>
    trainedRounds < round ? `${name} (${trainedRounds} of ${round})` : name,
  )
  return nameSomeSites(names, study)
}

function countTrainers(trainers: readonly SiteInRun[], round: number, study: StudyResults): string {
  const present = trainers.filter(({ trainedRounds }) => trainedRounds !== 0)
  const partly = present.filter(({ trainedRounds = 0 }) => trainedRounds < round).length
  const names = nameSomeSites(
    present.map(({ name }) => name),
    study,
  )
  return partly > 0 ? `${names} (${partly} not in every round)` : names
}

/** Lists causes, flags and warnings. Runs with the same remark share a line. */
function remarksOn(runs: readonly ComparedRun[], self: string): string[] {
  const remarks = runs.flatMap(({ number, state, cause, sites, flags, warnings }) => {
    // A run can finish here although it has failed elsewhere.
    const elsewhere = sites.filter((site) => site.name !== self && site.cause && !cause?.includes(site.cause))
    const texts = [
      ...(cause === undefined ? [] : [`${state}: ${cause}`]),
      ...Array.from(
        Map.groupBy(elsewhere, (site) => `${site.state}: ${withoutOwnName(site)}`),
        ([text, all]) => `at ${all.map(({ name }) => name).join(', ')} ${text}`,
      ),
      ...flags.map(({ kind, text }) => `${kind}: ${text}`),
      ...warnings.map(({ message }) => `warning: ${message}`),
    ]
    return [...new Set(texts)].map((text) => ({ number, text }))
  })
  return Array.from(
    Map.groupBy(remarks, ({ text }) => text),
    ([text, all]) =>
      `${all.length > 1 ? 'Runs' : 'Run'} ${all.map(({ number }) => number).join(', ')}, ${text}`,
  )
}

/** A cause begins with the name of the site at which it arose. */
function withoutOwnName({ name, cause = '' }: SiteInRun): string {
  const prefix = `${name}: `
  return cause.startsWith(prefix) ? cause.slice(prefix.length) : cause
}

/**
 * One metric at each site. The column that combines sites stands beside one that names them.
 *
 * @param showsAllSites whether even a large study has a column for each site
 */
export function metricTable(study: StudyResults, metric: string, showsAllSites = false): StudyTable {
  const { runs, sites, self, isPrivate } = study
  const names = [...new Set([...sites, ...runs.flatMap((run) => run.sites.map(({ name }) => name))])]
  const isSummary = areTooMany(names) && !showsAllSites
  const combinedSites = ({ trainers }: ComparedRun) =>
    trainers && figureIn(trainers, metric) !== undefined ? nameSomeSites(trainers.sites, study) : ''
  const columns: StudyColumn<ComparedRun>[] = [
    ['run', ({ number }) => number],
    ...settingColumns(runs),
    ['evaluates run', ({ evaluates }) => evaluates],
    ['f', ({ f }) => f],
    ['state', ({ state }) => state],
    ...(isSummary ? siteSummaryColumns(self, metric) : siteColumns(names, metric)),
    [combinedTitle(metric), ({ trainers }) => formatScore(figureIn(trainers, metric))],
    ['over', combinedSites],
    ['epsilon here', describeSpending],
  ]
  const combined = runs.filter((run) => combinedSites(run) !== '')
  const sets = new Set(combined.map(({ trainers }) => trainers?.sites.toSorted().join()))
  const finished = runs.filter(({ state }) => state === 'finished').flatMap((run) => run.sites)
  const notes = [
    isSummary &&
      "Lowest, median and highest are of the training sites' final figures. The CSV and study list --all-sites have each site.",
    runs.some((run) => sitesWithRole(run, 'held-out').length > 0) &&
      'A figure in brackets is that of a held-out site. No combined figure includes it.',
    sets.size > 1 && 'The combined figures cover different sites. Compare only those over the same sites.',
    sets.size > 0 &&
      !canPool(metric) &&
      'A mean of sites is weighted by their samples. It is not the figure of all samples together.',
    !isPrivate &&
      finished.some(({ result }) => result === undefined) &&
      "Another site's figures arrive only if it runs with --publish-metrics.",
    isPrivate
      ? 'In a private study, each site sees only its own figures, because they have no noise.'
      : 'Nobody can check the figures that others publish.',
  ]
  return tabulate(study, {
    title: `${metric} by site`,
    columns,
    rows: runs,
    runOf: (run) => run,
    notes: notes.filter((note) => note !== false),
  })
}

export const combinedTitle = (metric: string): string =>
  canPool(metric) ? 'trainers, pooled' : 'trainers, mean'

export function foldTable(study: StudyResults, validation: CrossValidation, metric: string): StudyTable {
  const { variant, folds } = validation
  const columns: StudyColumn<SiteFold>[] = [
    ['run', ({ run }) => run.number],
    ['held out', ({ heldOut }) => heldOut.name],
    ['state', ({ run }) => (isVoidRun(run) ? 'void' : run.state)],
    ['samples', ({ heldOut }) => heldOut.result?.samples],
    [`held-out ${metric}`, (fold) => formatScore(heldOutScore(fold, metric))],
    [combinedTitle(metric), ({ run }) => formatScore(figureIn(run.trainers, metric))],
    ['over', ({ run }) => run.trainers && nameSomeSites(run.trainers.sites, study)],
    ['weights', ({ run }) => describeWeights(run)],
    ['closing spread', ({ run }) => formatScore(run.closingSpread)],
    ['flags', ({ run }) => flagKinds(run)],
  ]
  return tabulate(study, {
    title: variant === '' ? 'Leave one site out' : `Leave one site out: ${variant}`,
    columns,
    rows: folds,
    runOf: ({ run }) => run,
    notes: [
      ...summariseFolds(validation, metric),
      "The folds test the method. medoid picks no fold's model: train the final one with all sites.",
    ],
  })
}

function describeWeights({ hasEqualWeights }: ComparedRun): string {
  if (hasEqualWeights === undefined) return '-'
  return hasEqualWeights ? 'equal' : 'differ'
}
