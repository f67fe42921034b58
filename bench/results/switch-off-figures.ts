/** The table on the attack `switch-off` in docs/results.md. */
import { code, table } from '../../scripts/reference/table.ts'
import { spread } from './format.ts'
import type { Line } from './lines.ts'
import { Measurements } from './measurements.ts'
import { switchedOffMethods, switchedOffTasks, switchOffRuns } from './plan.ts'

export function switchOffTablesOf(lines: readonly Line[]): Record<string, string> {
  const runs = new Measurements(lines, switchOffRuns)
  const rows = Object.entries(switchedOffTasks).map(([task, { mda, attack }]) => [
    code(task),
    ...switchedOffMethods(mda).map((method) => spread(runs.of(task, method, attack))),
  ])
  const header = ['`switch-off`', 'MDA', 'MDA without the clamp', 'median', 'default protocol']
  return { switchOff: table(header, rows) }
}
