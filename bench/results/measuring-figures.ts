/** The tables and quoted figures of the section on the measuring round in docs/results.md. */
import { code, table } from '../../scripts/reference/table.ts'
import { meanChange, spread } from './format.ts'
import type { Measurements } from './measurements.ts'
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

const hasUnmeasuredAttack = ({ task, methods }: ReturnType<typeof casesOf>[number]) =>
  measuringRuns.some((run) => run.task === task && run.method === methods[0] && run.attack !== 'none')

function measuringHarm(runs: Measurements): string {
  return table(
    ['the worst attack', 'not measured', 'measured'],
    casesOf(true)
      .filter(hasUnmeasuredAttack)
      .map(({ label, task, methods }) => [
        label,
        ...methods.map((method) => spread(runs.worst(task, method))),
      ]),
  )
}

function measuredOnly(runs: Measurements): string {
  return table(
    ['the worst attack', 'measured'],
    casesOf(true)
      .filter((one) => !hasUnmeasuredAttack(one))
      .map(({ label, task, methods }) => [label, spread(runs.worst(task, methods[1]))]),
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
  measuredOnly: measuredOnly(runs),
  measuringPrice: measuringPrice(runs),
})

export const measuringQuotesOf = (runs: Measurements): Record<string, string> => ({
  scriptsReference: spread(runs.of('five-scripts', 'reference')),
  residualReference: spread(runs.of('residual', 'reference')),
})
