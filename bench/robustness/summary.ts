/** Computes means over seeds, worst attacks and harms from finished runs. */
import type { Selection } from './campaign.ts'
import { digestOf, type Finished } from './journal.ts'
import { type Method, parseMethod } from './methods.ts'

/** The runs of one task, method and attack, with one run for each seed. */
export interface Cell {
  readonly attack: string
  readonly runs: readonly Finished[]
  readonly mean: number
  readonly low: number
  readonly high: number
}

export interface Row {
  readonly task: string
  readonly method: Method
  readonly unattacked: Cell | undefined
  /** All attacks that have a run for each seed, the worst first. */
  readonly attacked: readonly Cell[]
  /** The score of FedAvg without the attackers, minus the score under the worst attack. */
  readonly harm: number | undefined
}

export const meanOf = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0) / values.length

/** Returns a row for each task and method. A run that diverged or stalled counts as 0. */
export function summarise({ tasks, methods, seeds }: Selection, finished: readonly Finished[]): Row[] {
  return [...tasks].flatMap(([name, task]) => {
    const cellsOf = (method: Method): Cell[] => {
      const settings = digestOf(task.settings(method))
      const own = finished.filter(
        (run) => run.task === name && run.settings === settings && seeds.includes(run.seed),
      )
      return [...Map.groupBy(own, ({ attack }) => attack)]
        .filter(([, runs]) => runs.length === seeds.length)
        .map(([attack, runs]) => cellOf(attack, runs))
    }
    return methods.map((method) => {
      const cells = cellsOf(method)
      const attacked = cells.filter(({ attack }) => attack !== 'none').sort((a, b) => a.mean - b.mean)
      const [leftOut] = cellsOf(parseMethod('left-out', method.set))
      const harm = leftOut && attacked[0] && leftOut.mean - attacked[0].mean
      return { task: name, method, unattacked: cells.find(({ attack }) => attack === 'none'), attacked, harm }
    })
  })
}

function cellOf(attack: string, runs: readonly Finished[]): Cell {
  const scores = runs.map(({ score }) => score ?? 0)
  return { attack, runs, mean: meanOf(scores), low: Math.min(...scores), high: Math.max(...scores) }
}

/** Returns the mean of a figure over the tasks of a method, or undefined if a task lacks it. */
export function overTasks(
  rows: readonly Row[],
  label: string,
  figure: (row: Row) => number | undefined,
): number | undefined {
  const figures = rows.filter(({ method }) => method.label === label).map(figure)
  return figures.length > 0 && figures.every((one) => one !== undefined) ? meanOf(figures) : undefined
}

/** Returns the mean curve over the seeds. It ends where the first seed diverges. */
export function meanCurve({ runs }: Cell): { round: number; scores: number[] }[] {
  return [
    ...Map.groupBy(
      runs.flatMap(({ curve }) => curve),
      ([round]) => round,
    ),
  ]
    .filter(([, points]) => points.length === runs.length)
    .map(([round, points]) => ({ round, scores: points.map(([, score]) => score) }))
}

/** Returns the first round in which the mean curve of `cell` reaches the end of that of `target`. */
export function roundsToReach(cell: Cell, target: Cell): number | undefined {
  const final = meanOf(meanCurve(target).at(-1)?.scores ?? [])
  return meanCurve(cell).find(({ scores }) => meanOf(scores) >= final)?.round
}

/** Returns why a run has no score, or may say nothing about its attack. An attacker that forges nothing has a warning. */
export function doubtsAbout({
  attack,
  attackers,
  failure,
  warnings = [],
}: Pick<Finished, 'attack' | 'attackers' | 'failure' | 'warnings'>): string[] {
  return [
    ...(failure === undefined ? [] : [failure]),
    ...(attack === 'none' || attackers.length > 0 ? [] : ['The run had no attacker.']),
    ...warnings,
    ...new Set(attackers.flatMap(({ warnings }) => warnings)),
  ]
}
