/**
 * Flags runs whose models have other inputs. Common statistics drop a column that too few sites report, and that number
 * depends on f and on who takes part. So a fold may learn from a column that the run with all sites has dropped.
 */
import type { ColumnUse, ColumnUses } from '../../daemon/learner/script-statistics.ts'
import { listNames } from '../../results/dashboard/member-view.ts'
import { type ComparedRun, describeRuns, type RunFlag } from '../../results/dashboard/study/results.ts'
import { printable } from '../../util/coded-error.ts'

const sentences: Record<ColumnUse, (columns: string, otherRuns: string) => string> = {
  used: (columns, otherRuns) => `its model learns from ${columns}, unlike that of ${otherRuns}.`,
  dropped: (columns, otherRuns) => `too few sites report ${columns} for its model, unlike in ${otherRuns}.`,
}

/** @param usesByRun the runs that have common statistics, by their numbers */
export function flagOtherColumns(
  runs: readonly ComparedRun[],
  usesByRun: ReadonlyMap<number, ColumnUses>,
): ComparedRun[] {
  const runsWith: Record<ColumnUse, Map<string, number[]>> = { used: new Map(), dropped: new Map() }
  for (const [number, uses] of usesByRun)
    for (const [column, use] of uses) {
      const numbers = runsWith[use].get(column) ?? []
      numbers.push(number)
      runsWith[use].set(column, numbers)
    }

  const flagsOf = (uses: ColumnUses, use: ColumnUse): RunFlag[] => {
    const opposite = runsWith[use === 'used' ? 'dropped' : 'used']
    const columns = [...uses.keys()].filter((column) => uses.get(column) === use && opposite.has(column))
    if (columns.length === 0) return []
    const otherRuns = new Set(columns.flatMap((column) => opposite.get(column) ?? []))
    const names = listNames(columns.map((column) => `"${printable(column, 80)}"`))
    const text = sentences[use](names, describeRuns([...otherRuns]))
    return [{ kind: 'other columns', text }]
  }
  return runs.map((run) => {
    const uses = usesByRun.get(run.number)
    if (uses === undefined) return run
    return { ...run, flags: [...run.flags, ...flagsOf(uses, 'dropped'), ...flagsOf(uses, 'used')] }
  })
}
