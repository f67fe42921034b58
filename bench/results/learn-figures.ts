/** The tables and quoted figures of the section on LEARN in docs/results.md. */
import { code, table } from '../../scripts/reference/table.ts'
import { mean, spread } from './format.ts'
import type { Measurements } from './measurements.ts'
import {
  adaptive,
  bestResponse,
  fewCoordinates,
  lowIds,
  margin,
  selectiveAdaptive,
  splitting,
  switchOff,
  undefended,
} from './plan.ts'

const tasks = ['five-sites', 'five-scripts', 'hospitals', 'nine-sites', 'landmine', 'fashion']

const header = ['MDA', 'without its defences', 'median', 'without its defences']

function learnPrice(runs: Measurements): string {
  const methods = ['learn-mda', 'learn-median'].flatMap((method) => [method, undefended(method)])
  return table(
    ['no attack', 'FedAvg', ...header],
    tasks.map((task) => [
      code(task),
      ...['fedavg', ...methods].map((method) => spread(runs.of(task, method))),
    ]),
  )
}

function learnHarm(runs: Measurements): string {
  const mda = ['learn-mda', lowIds]
  const columns = [mda, mda.map(undefended), ['learn-median'], [undefended('learn-median')]]
  return table(
    ['the worst attack', 'reference', ...header],
    tasks.map((task) => [
      code(task),
      spread(runs.of(task, task === 'landmine' ? 'left-out' : 'reference')),
      ...columns.map((methods) => spread(runs.worst(task, ...methods))),
    ]),
  )
}

function learnAttacks(runs: Measurements): string {
  const row = (label: string, method: string, attack: string) => [
    label,
    spread(runs.of('five-sites', method, attack)),
  ]
  return table(
    ['against `--learn mda` on `five-sites`', 'accuracy'],
    [
      row('`margin`', 'learn-mda', margin),
      row('`best-response` with the lowest peer id', lowIds, bestResponse),
      row('the same, with different gradients and models for two halves (`split=0.4`)', lowIds, splitting),
      row('`adaptive` with the lowest peer id', lowIds, adaptive),
      row('the same, while a changing member misses it (`selective`)', lowIds, selectiveAdaptive),
      row('`switch-off` with the lowest peer id', lowIds, switchOff),
    ],
  )
}

export const learnTablesOf = (runs: Measurements): Record<string, string> => ({
  learnPrice: learnPrice(runs),
  learnHarm: learnHarm(runs),
  learnAttacks: learnAttacks(runs),
})

export const learnQuotesOf = (runs: Measurements): Record<string, string> => ({
  fewCoordinates: mean(runs.of('fashion', lowIds, fewCoordinates)),
})
