/** Looks up the journal's runs by their case. */
import { meanOf } from '../robustness/summary.ts'
import { type Line, nameOf } from './lines.ts'
import { freshRuns, type PlannedRun } from './plan.ts'

export type Figure =
  'score' | 'auc' | 'calibrationError' | 'siteCalibrationError' | 'backdoorSuccess' | 'virtualMinutes'

/** The runs of one case, in the order of their seeds. It is empty until all planned seeds are measured. */
export type Seeds = readonly Line[]

export class Measurements {
  readonly #lines: ReadonlyMap<string, Line>
  readonly #plan: readonly PlannedRun[]

  constructor(lines: readonly Line[], plan = freshRuns) {
    this.#plan = plan
    this.#lines = new Map(lines.map((line) => [nameOf(line), line]))
  }

  of(task: string, method: string, attack = 'none'): Seeds {
    const planned = this.#plan.filter(
      (run) => run.task === task && run.method === method && run.attack === attack,
    )
    if (planned.length === 0) throw new Error(`The plan lacks the case "${task}, ${method}, ${attack}".`)
    const lines = planned.flatMap((run) => this.#lines.get(nameOf(run)) ?? [])
    return lines.length === planned.length ? lines : []
  }

  /** Returns the attack with the lowest mean score, among all that these methods have met. */
  worst(task: string, ...methods: string[]): Seeds {
    const attacked = this.#plan
      .filter((run) => run.task === task && methods.includes(run.method) && run.attack !== 'none')
      .map(({ method, attack }) => this.of(task, method, attack))
      .filter((seeds) => seeds.length > 0)
    return attacked.sort((a, b) => meanOf(valuesOf(a)) - meanOf(valuesOf(b)))[0] ?? []
  }
}

/** A run that diverged or stalled has the score 0. */
export function valuesOf(seeds: Seeds, figure: Figure = 'score'): number[] {
  return seeds.map((line) => {
    const value = line.result[figure]
    if (value === undefined) throw new Error(`The run "${nameOf(line)}" has no ${figure}.`)
    return value ?? 0
  })
}

/** Returns by how much `first` scores higher, for each seed. A seed gives both cases the same sites. */
export function leads(first: Seeds, second: Seeds): number[] {
  const others = valuesOf(second)
  return valuesOf(first)
    .slice(0, others.length)
    .map((score, i) => score - (others[i] as number))
}
