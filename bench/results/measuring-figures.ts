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

type Case = ReturnType<typeof casesOf>[number]

const hasUnmeasuredAttack = ({ task, methods }: Case) =>
  measuringRuns.some((run) => run.task === task && run.method === methods[0] && run.attack !== 'none')

/** The table on LEARN has this case with the measuring round, so the text quotes only the figure without it. */
const isInLearnTable = ({ task, methods }: Case) => task === 'five-scripts' && methods === protocols.MDA

function measuringHarm(runs: Measurements): string {
  return table(
    ['the worst attack', 'without the round', 'with the round'],
    casesOf(true)
      .filter((one) => hasUnmeasuredAttack(one) && !isInLearnTable(one))
      .map(({ label, task, methods }) => [
        label,
        ...methods.map((method) => spread(runs.worst(task, method))),
      ]),
  )
}

function measuredOnly(runs: Measurements): string {
  return table(
    ['the worst attack', 'with the round'],
    casesOf(true)
      .filter((one) => !hasUnmeasuredAttack(one))
      .map(({ label, task, methods }) => [label, spread(runs.worst(task, methods[1]))]),
  )
}

function measuringPrice(runs: Measurements): string {
  return table(
    ['no attack', 'without the round', 'mean change by the round'],
    casesOf(false).map(({ label, task, methods }) => {
      const [before, after] = [runs.of(task, methods[0]), runs.of(task, methods[1])]
      return [label, spread(before), meanChange(before, after)]
    }),
  )
}

export const measuringTablesOf = (runs: Measurements): Record<string, string> => ({
  measuringHarm: measuringHarm(runs),
  measuredOnly: measuredOnly(runs),
  measuringPrice: measuringPrice(runs),
})

export const measuringQuotesOf = (runs: Measurements): Record<string, string> => ({
  scriptsUnmeasured: spread(runs.worst('five-scripts', unmeasured)),
  residualReference: spread(runs.of('residual', 'reference')),
})
