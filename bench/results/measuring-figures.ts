/** The tables of the section on the measuring round in docs/results.md. */
import { code, table } from '../../scripts/reference/table.ts'
import { meanChange, spread } from './format.ts'
import type { Measurements, Seeds } from './measurements.ts'
import { measuringRuns, unmeasured, unmeasuredDefault } from './plan.ts'

/** Each protocol's methods without and with the measuring round. */
const protocols = { MDA: [unmeasured, 'learn-mda'], default: [unmeasuredDefault, 'default'] } as const

/** Returns a row for each protocol and task whose planned runs include one with, or one without, an attack. */
function casesOf(isAttacked: boolean) {
  return Object.entries(protocols).flatMap(([protocol, methods]) => {
    const planned = measuringRuns.filter(
      ({ method, attack }) => methods.some((one) => one === method) && (attack !== 'none') === isAttacked,
    )
    const tasks = new Set(planned.map(({ task }) => task))
    return Array.from(tasks, (task) => ({ label: `${protocol}, ${code(task)}`, task, methods }))
  })
}

const cellOf = (seeds: Seeds) => (seeds.length === 0 ? '' : spread(seeds))

function measuringHarm(runs: Measurements): string {
  const hasReference = (task: string) =>
    measuringRuns.some((run) => run.task === task && run.method === 'reference')
  return table(
    ['the worst attack', 'not measured', 'measured', 'reference'],
    casesOf(true).map(({ label, task, methods }) => [
      label,
      ...methods.map((method) => cellOf(runs.worst(task, method))),
      hasReference(task) ? spread(runs.of(task, 'reference')) : '',
    ]),
  )
}

function measuringPrice(runs: Measurements): string {
  return table(
    ['no attack', 'not measured', 'measured', 'mean change'],
    casesOf(false).map(({ label, task, methods }) => {
      const [before, after] = [runs.of(task, methods[0]), runs.of(task, methods[1])]
      return [label, spread(before), spread(after), meanChange(before, after)]
    }),
  )
}

export const measuringTablesOf = (runs: Measurements): Record<string, string> => ({
  measuringHarm: measuringHarm(runs),
  measuringPrice: measuringPrice(runs),
})
