/** The tables of a study. The terminal and the dashboard show the same cells and the same notes. */
import { canPool } from '../pooling.ts'
import {
  type CrossValidation,
  formatScore,
  heldOutScore,
  isVoidFold,
  type SiteFold,
  summariseFolds,
} from './folds.ts'
import {
  type ComparedRun,
  figureIn,
  flagKinds,
  type SiteInRun,
  type StudyResults,
  settingIn,
  settingNames,
  sitesWithRole,
} from './results.ts'

export interface StudyTable {
  readonly title: string
  readonly header: readonly string[]
  /** The first cell is the number of the run. A column of empty cells need not be shown. */
  readonly rows: readonly { readonly run: ComparedRun; readonly cells: readonly string[] }[]
  readonly notes: readonly string[]
}

type Column<Row> = readonly [title: string, cell: (row: Row) => string | number | boolean | undefined]

const titlesOf = <Row>(columns: readonly Column<Row>[]) => columns.map(([title]) => title)
const cellsOf = <Row>(columns: readonly Column<Row>[], row: Row) =>
  columns.map(([, cell]) => `${cell(row) ?? ''}`)

/** Counts the runs by their state, as in `7 runs: 6 finished, 1 failed.` */
export function summariseStudy({ runs }: StudyResults): string {
  if (runs.length === 0) return 'No run is known here yet.'
  const byState = Map.groupBy(runs, ({ state }) => state)
  const counts = Array.from(byState, ([state, { length }]) => `${length} ${state}`)
  return `${runs.length} ${runs.length === 1 ? 'run' : 'runs'}: ${counts.join(', ')}.`
}

/** What was run, and how it went. */
export function runsTable({ runs, sites, self }: StudyResults): StudyTable {
  const columns: Column<ComparedRun>[] = [
    ['run', ({ number }) => number],
    ...settingNames(runs).map((name): Column<ComparedRun> => [name, (run) => settingIn(run, name)]),
    ['from run', ({ from }) => from],
    ['f', ({ f }) => f],
    ['state', ({ state }) => state],
    ['rounds', ({ round, rounds }) => (round === undefined ? '' : `${round} of ${rounds}`)],
    ['trained by', (run) => describeTrainers(run, sites)],
    ['held out', (run) => sitesWithRole(run, 'held-out')[0]?.name],
    ['flags', flagKinds],
  ]
  return {
    title: 'Runs',
    header: titlesOf(columns),
    rows: runs.map((run) => ({ run, cells: cellsOf(columns, run) })),
    notes: remarksOn(runs, self),
  }
}

function describeTrainers(run: ComparedRun, sites: readonly string[]): string {
  const { round = 0 } = run
  const trainers = sitesWithRole(run, 'trainer').filter(({ trainedRounds }) => trainedRounds !== undefined)
  const names = trainers.map(({ name, trainedRounds = 0 }) =>
    trainedRounds < round ? `${name} (${trainedRounds} of ${round})` : name,
  )
  return describeSites(names, sites)
}

function describeSites(names: readonly string[], all: readonly string[]): string {
  const isAll = names.length === all.length && all.every((name) => names.includes(name))
  return isAll ? `all ${all.length}` : names.join(', ')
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

/** One metric at each site. The column that combines sites stands beside one that names them. */
export function metricTable({ runs, sites, isPrivate }: StudyResults, metric: string): StudyTable {
  const names = [...new Set([...sites, ...runs.flatMap((run) => run.sites.map(({ name }) => name))])]
  const combinedSites = ({ trainers }: ComparedRun) =>
    trainers && figureIn(trainers, metric) !== undefined ? describeSites(trainers.sites, sites) : ''
  const columns: Column<ComparedRun>[] = [
    ['run', ({ number }) => number],
    ...settingNames(runs).map((name): Column<ComparedRun> => [name, (run) => settingIn(run, name)]),
    ['f', ({ f }) => f],
    ['state', ({ state }) => state],
    ...names.map((name): Column<ComparedRun> => [name, (run) => siteCell(run, name, metric)]),
    [combinedTitle(metric), ({ trainers }) => formatScore(figureIn(trainers, metric))],
    ['over', combinedSites],
  ]
  const sets = new Set(runs.map(combinedSites).filter((text) => text !== ''))
  const finished = runs.filter(({ state }) => state === 'finished').flatMap((run) => run.sites)
  const notes = [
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
  return {
    title: `${metric} by site`,
    header: titlesOf(columns),
    rows: runs.map((run) => ({ run, cells: cellsOf(columns, run) })),
    notes: notes.filter((note) => note !== false),
  }
}

export const combinedTitle = (metric: string): string =>
  canPool(metric) ? 'trainers, pooled' : 'trainers, mean'

function siteCell({ sites, rounds }: ComparedRun, name: string, metric: string): string {
  const { role, result } = sites.find((site) => site.name === name) ?? {}
  const value = figureIn(result, metric)
  if (result === undefined || value === undefined) return '-'
  const figure = role === 'held-out' ? `[${formatScore(value)}]` : formatScore(value)
  return result.round === rounds ? figure : `${figure} (round ${result.round})`
}

export function foldTable(validation: CrossValidation, metric: string): StudyTable {
  const { variant, folds } = validation
  const columns: Column<SiteFold>[] = [
    ['run', ({ run }) => run.number],
    ['held out', ({ heldOut }) => heldOut.name],
    ['state', (fold) => (isVoidFold(fold) ? 'void' : fold.run.state)],
    ['samples', ({ heldOut }) => heldOut.result?.samples],
    [`held-out ${metric}`, (fold) => formatScore(heldOutScore(fold, metric))],
    [combinedTitle(metric), ({ run }) => formatScore(figureIn(run.trainers, metric))],
    ['over', ({ run }) => run.trainers?.sites.join(', ')],
    ['weights', ({ run }) => describeWeights(run)],
    ['closing spread', ({ run }) => formatScore(run.closingSpread)],
    ['flags', ({ run }) => flagKinds(run)],
  ]
  return {
    title: variant === '' ? 'Leave one site out' : `Leave one site out: ${variant}`,
    header: titlesOf(columns),
    rows: folds.map((fold) => ({ run: fold.run, cells: cellsOf(columns, fold) })),
    notes: [
      summariseFolds(validation, metric),
      "The folds test the method. medoid picks no fold's model: train the final one with all sites.",
    ],
  }
}

function describeWeights({ hasEqualWeights }: ComparedRun): string {
  if (hasEqualWeights === undefined) return '-'
  return hasEqualWeights ? 'equal' : 'differ'
}
