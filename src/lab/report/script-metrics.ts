/** Shows the metrics that scripts report besides loss and accuracy, such as `dice`. */
import { printable } from '../../util/coded-error.ts'
import { fitColumns } from '../../util/fit-columns.ts'
import { metricNames, metricOf } from '../metrics.ts'
import type { MeanMinMax } from './mean-min-max.ts'
import type { ArmSummary } from './summary.ts'

/** Returns tables with a row for each arm, and a column for each metric. None if there is no such metric. */
export function metricTables(summaries: readonly ArmSummary[]): string[] {
  const names = metricNames(summaries)
  if (names.length === 0) return []

  const head = ['arm', '', ...names.map((name) => printable(name))]
  const rows = summaries.map((row) => [
    `${row.arm}`,
    row.label,
    ...names.map((name) => cellOf(metricOf(row, name), row.runs)),
  ])
  return ['', ...fitColumns([head, ...rows], { keys: 2 })]
}

function cellOf(range: MeanMinMax | null, runs: number): string {
  if (range === null) return '-'
  const [mean, least, most] = [range.mean, range.least, range.most].map((value) =>
    Number(value.toPrecision(4)),
  )
  return runs === 1 ? `${mean}` : `${mean} (${least} to ${most})`
}
