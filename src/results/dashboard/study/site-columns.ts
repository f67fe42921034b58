/** The columns that show one metric at the sites: one for each site, or a summary if the sites are many. */
import { formatScore } from './folds.ts'
import { type ComparedRun, figureIn, heldOutSite, sitesWithRole } from './results.ts'
import type { StudyColumn } from './table-layout.ts'

export const siteColumns = (names: readonly string[], metric: string): StudyColumn<ComparedRun>[] =>
  names.map((name) => [name, (run) => siteCell(run, name, metric)])

/** @param self the site that keeps a column of its own */
export function siteSummaryColumns(self: string, metric: string): StudyColumn<ComparedRun>[] {
  const extreme = (run: ComparedRun, place: number) => {
    const site = rankedSites(run, metric).at(place)
    return site && `${formatScore(site.value)} ${site.name}`
  }
  const heldOutCell = (run: ComparedRun) => {
    const name = heldOutSite(run)?.name
    return name && `${siteCell(run, name, metric)} ${name}`
  }
  return [
    ...siteColumns([self], metric),
    ['lowest', (run) => extreme(run, 0)],
    ['median', (run) => formatScore(medianOf(rankedSites(run, metric).map(({ value }) => value)))],
    ['highest', (run) => extreme(run, -1)],
    ['held out', heldOutCell],
  ]
}

/** Returns the training sites with a figure of the last round, the lowest first. */
function rankedSites(run: ComparedRun, metric: string) {
  const final = sitesWithRole(run, 'trainer').flatMap(({ name, result }) => {
    const value = figureIn(result, metric)
    return value === undefined || result?.round !== run.rounds ? [] : { name, value }
  })
  return final.sort((a, b) => a.value - b.value)
}

function medianOf(sorted: readonly number[]): number | undefined {
  const middle = (sorted.length - 1) / 2
  const [low, high] = [sorted[Math.floor(middle)], sorted[Math.ceil(middle)]]
  return low === undefined || high === undefined ? undefined : (low + high) / 2
}

function siteCell({ sites, rounds }: ComparedRun, name: string, metric: string): string {
  const { role, result } = sites.find((site) => site.name === name) ?? {}
  const value = figureIn(result, metric)
  if (result === undefined || value === undefined) return '-'
  const figure = role === 'held-out' ? `[${formatScore(value)}]` : formatScore(value)
  return result.round === rounds ? figure : `${figure} (round ${result.round})`
}
