/** The tables on the attack `selective`, in docs/results.md and this folder's README. */
import { code, table } from '../../scripts/reference/table.ts'
import { spread } from './format.ts'
import type { Line } from './lines.ts'
import { Measurements } from './measurements.ts'
import {
  lowIds,
  type PlannedRun,
  patternRuns,
  patterns,
  predicted,
  selective,
  selectiveMargin,
  selectiveRuns,
  withMdaOnModels,
} from './plan.ts'

const isSelective = ({ attack }: PlannedRun) => attack.startsWith('selective')

function selectiveHarm(lines: readonly Line[]): string {
  const split = new Measurements(lines, selectiveRuns.filter(isSelective))
  const heardByAll = new Measurements(
    lines,
    selectiveRuns.filter((run) => !isSelective(run)),
  )
  const row = (label: string, task: string, method: string) => {
    const withMda = split.worst(task, withMdaOnModels(method))
    return [
      `${label}, ${code(task)}`,
      spread(heardByAll.worst(task, method)),
      spread(split.worst(task, method)),
      method === lowIds || method === 'learn-mda' ? spread(withMda) : '',
    ]
  }

  return table(
    ['the attacked swarm', 'all hear the attacker', 'some miss it', 'some miss it, MDA on models'],
    [
      row('MDA', 'five-sites', lowIds),
      row('MDA', 'nine-sites', lowIds),
      row('MDA with BatchNorm', 'stack', 'learn-mda'),
      row('MDA with BatchNorm', 'stack-0.1', 'learn-mda'),
      row('median', 'five-sites', 'learn-median'),
      row('default protocol against `samples=twins`', 'five-sites', 'default'),
      row('default protocol against predicted batches', 'five-sites', predicted('default')),
    ],
  )
}

function selectivePatterns(lines: readonly Line[]): string {
  const runs = new Measurements(lines, patternRuns)
  return table(
    ['miss the gradient', 'miss the model', 'victims', 'MDA', 'median', 'default protocol'],
    patterns.map((pattern) => {
      const [gradient, model, turn] = pattern
      return [
        ...[`${gradient}`, `${model}`, turn === 0 ? 'fixed' : 'changing'],
        spread(runs.of('five-sites', lowIds, selective(pattern))),
        spread(runs.of('five-sites', 'learn-median', selective(pattern))),
        spread(runs.of('five-sites', predicted('default'), selectiveMargin(pattern))),
      ]
    }),
  )
}

export const selectiveTablesOf = (lines: readonly Line[]): Record<string, string> => ({
  selectiveHarm: selectiveHarm(lines),
  selectivePatterns: selectivePatterns(lines),
})
