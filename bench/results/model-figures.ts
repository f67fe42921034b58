/** The table of further models under LEARN in docs/results.md, and LEARN's price that the README quotes. */
import { code, table } from '../../scripts/reference/table.ts'
import { largestLead, spread } from './format.ts'
import type { Measurements } from './measurements.ts'
import { bestResponse, modelRuns, trueSizes } from './plan.ts'

/** The method and the attack of each column. */
const columns = {
  FedAvg: ['fedavg', 'none'],
  MDA: ['learn-mda', 'none'],
  reference: ['reference', 'none'],
  'MDA, attacked': ['learn-mda', bestResponse],
  'default, attacked': ['default', trueSizes],
} as const

function cellOf(runs: Measurements, task: string, method: string, attack: string): string {
  const isPlanned = modelRuns.some(
    (run) => run.task === task && run.method === method && run.attack === attack,
  )
  return isPlanned ? spread(runs.of(task, method, attack)) : 'not run'
}

export const modelTablesOf = (runs: Measurements): Record<string, string> => ({
  furtherModels: table(
    ['task', ...Object.keys(columns)],
    Array.from(new Set(modelRuns.map(({ task }) => task)), (task) => [
      code(task),
      ...Object.values(columns).map(([method, attack]) => cellOf(runs, task, method, attack)),
    ]),
  ),
})

export const modelQuotesOf = (runs: Measurements): Record<string, string> => ({
  learnGap: largestLead(runs.of('mnist-adam', 'fedavg'), runs.of('mnist-adam', 'learn-mda')),
})
