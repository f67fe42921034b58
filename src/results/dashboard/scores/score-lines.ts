/** The results of all sites' cases together, for the terminal. */

import { fitColumns } from '../../../util/fit-columns.ts'
import { medoidCommand } from '../../../util/shell-command.ts'
import { underLabel } from '../../../util/terminal/terminal.ts'
import { maxListedMembers } from '../../dashboard/large-swarm.ts'
import { gainTable, modelTable, resultsByModel } from '../../dashboard/scores/comparison-tables.ts'
import { scoreTables } from '../../dashboard/scores/score-tables.ts'
import type { Comparisons } from '../../scores/comparisons.ts'
import type { PooledScores } from '../../scores/pooled-scores.ts'

interface ScoreLineOptions {
  /** Begins the first line, and indents the others. */
  readonly label?: string
  /** Whether to leave out the table of a large swarm's sites. */
  readonly isBrief?: boolean
  /** The directory with the reports. With it, a last line says how to get the figures. */
  readonly data?: string | undefined
}

export function scoreLines(
  cohorts: readonly PooledScores[] = [],
  { label = '', isBrief = false, data }: ScoreLineOptions = {},
): string[] {
  const lines = cohorts.flatMap((results) => {
    const { subject, ranking, decisions, sites, sentences } = scoreTables(results)
    const listsSites = !isBrief || results.sites.length <= maxListedMembers
    const tables = [ranking, decisions, listsSites ? sites : []].filter(({ length }) => length > 0)
    return [
      `${subject}, pooled:`,
      ...tables.flatMap((table) => [...fitColumns(table, { indent: label.length }), '']),
      ...sentences,
    ]
  })
  if (data !== undefined && cohorts.some(({ classes }) => classes.length > 0)) lines.push(exportLine(data))
  return underLabel(label, lines).map((line) => line.trimEnd())
}

const exportLine = (data: string): string =>
  `For CSV and SVG files: ${medoidCommand('status', '--data', data, '--export', 'results')}`

/** Compares the global model with the personalised ones, the reference and training alone. */
export function comparedModelLines(
  cohorts: readonly PooledScores[] | undefined,
  comparisons: Comparisons | undefined,
  { label = '', isBrief = false, data }: ScoreLineOptions = {},
): string[] {
  if (comparisons === undefined) return []
  const { gains } = comparisons
  const models = modelTable(resultsByModel(cohorts, comparisons))
  const tableLines = (rows: string[][]) =>
    rows.length > 0 ? [...fitColumns(rows, { indent: label.length }), ''] : []
  const listsGains = gains.length > 0 && (!isBrief || gains.length <= maxListedMembers)
  const lines = [
    ...(listsGains
      ? ["Each site's gain from the swarm, on its own test cases:", ...tableLines(gainTable(gains))]
      : []),
    ...(models
      ? ["Each model on all sites' test cases:", ...tableLines(models.rows), ...models.sentences]
      : []),
    ...(data === undefined ? [] : [exportLine(data)]),
  ]
  return underLabel(label, lines).map((line) => line.trimEnd())
}
