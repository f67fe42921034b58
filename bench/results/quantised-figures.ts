/** The tables of quantised gradients in this folder's README, and the figure that docs/results.md quotes. */
import { code, table } from '../../scripts/reference/table.ts'
import { meanOf } from '../robustness/summary.ts'
import { meanChange, spread } from './format.ts'
import { leads, type Measurements } from './measurements.ts'
import { bestResponse, smallModels, unquantised } from './plan.ts'

const header = ['float32', 'mean change by rounding']

const pairOf = (runs: Measurements, task: string, attack: string) =>
  [runs.of(task, unquantised, attack), runs.of(task, 'learn-mda', attack)] as const

function cellsOf(runs: Measurements, task: string, attack: string): string[] {
  const [before, after] = pairOf(runs, task, attack)
  return [spread(before), meanChange(before, after)]
}

export const quantisedTablesOf = (runs: Measurements): Record<string, string> => ({
  quantisedPrice: table(
    ['no attack', ...header],
    [...smallModels, 'mnist-adam', 'whole-resnet'].map((task) => [
      code(task),
      ...cellsOf(runs, task, 'none'),
    ]),
  ),
  quantisedHarm: table(
    ['`best-response`', ...header],
    smallModels.map((task) => [code(task), ...cellsOf(runs, task, bestResponse)]),
  ),
})

export function quantisedQuotesOf(runs: Measurements): Record<string, string> {
  const changes = smallModels.flatMap((task) => {
    const [before, after] = pairOf(runs, task, bestResponse)
    return leads(after, before)
  })
  return { attackedQuantised: meanOf(changes).toFixed(3) }
}
