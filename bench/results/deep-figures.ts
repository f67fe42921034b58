/** The table of the section on deep models in docs/results.md. */
import { code, table } from '../../scripts/reference/table.ts'
import { spread } from './format.ts'
import type { Measurements } from './measurements.ts'
import { deepModels } from './plan.ts'

export const deepTablesOf = (runs: Measurements): Record<string, string> => ({
  deepHarm: table(
    ['task', 'MDA, no attack', 'reference', 'MDA, attacked', 'default, attacked'],
    Object.keys(deepModels).map((task) => [
      code(task),
      ...['learn-mda', 'reference'].map((method) => spread(runs.of(task, method))),
      ...['learn-mda', 'default'].map((method) => spread(runs.worst(task, method))),
    ]),
  ),
})
