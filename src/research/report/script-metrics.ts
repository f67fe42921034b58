/** Shows the metrics that scripts report besides loss and accuracy, such as `dice`. */
import { printable } from '../../util/coded-error.ts'
import { alignColumns } from '../../util/format.ts'
import { metricNames, metricOf } from '../metrics.ts'
import type { ArmSummary, MeanMinMax } from './summary.ts'

/** A script may report dozens, and this many fit into 100 columns. */
const metricsPerTable = 2

/** Returns tables with a row for each arm, and a column for each metric. None if there is no such metric. */
export function metricTables(summaries: readonly ArmSummary[]): string[] {
  const names = metricNames(summaries)
  const lines: string[] = []
  for (let first = 0; first < names.length; first += metricsPerTable) {
    const shown = names.slice(first, first + metricsPerTable)
    const rows = summaries.map((row) => [
      `${row.arm}`,
      row.label,
      ...shown.map((name) => cellOf(metricOf(row, name), row.runs)),
    ])
    lines.push('', ...alignColumns([['arm', '', ...shown.map((name) => printable(name))], ...rows]))
  }
  return lines
}

function cellOf(range: MeanMinMax | null, runs: number): string {
  if (range === null) return '-'
  const [mean, least, most] = [range.mean, range.least, range.most].map((value) =>
    Number(value.toPrecision(4)),
  )
  return runs === 1 ? `${mean}` : `${mean} (${least} to ${most})`
}
