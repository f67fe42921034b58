/** Shows the stored results that no run of the scenario has. Their settings are unknown, so they never join its tables. */

import { alignColumns } from '../../util/format.ts'
import type { JournalMatch } from '../report/runs.ts'

const maxRows = 20

const formatValue = (value: number | null | undefined): string => value?.toPrecision(3) ?? ''

/** Returns a table with a row for each such run. Of many, it has those at the end of the journal. */
export function otherResultLines({ unmatched }: JournalMatch): string[] {
  const results = unmatched.flatMap(({ result }) => result ?? [])
  if (results.length === 0) return []

  const rows = results
    .slice(-maxRows)
    .map(({ label, seed, outcome, final }) => [
      label,
      `${seed}`,
      outcome,
      formatValue(final?.loss),
      formatValue(final?.accuracy),
    ])
  const table = alignColumns([['earlier run', 'seed', 'outcome', 'loss', 'accuracy'], ...rows])
  return [
    ...table.map((line) => `  ${line}`),
    ...(results.length > maxRows ? [`  and ${results.length - maxRows} more in runs.jsonl`] : []),
  ]
}
