/** Turns planned runs into lines of the journal. */
import { parseAttack } from '../../src/attack/parse-attack.ts'
import { runTimed } from '../robustness/campaign.ts'
import { digestOf } from '../robustness/journal.ts'
import { parseMethod } from '../robustness/methods.ts'
import { doubtsAbout } from '../robustness/summary.ts'
import type { Outcome, Task } from '../robustness/task.ts'
import { taskNamed } from '../robustness/tasks.ts'
import { type Line, type Result, settingsOf } from './lines.ts'
import { isPlotted, type PlannedRun } from './plan.ts'

export class Runner implements AsyncDisposable {
  readonly #data: string
  /** Runs of one task share its files and its Python process. */
  #openTask: Task | undefined

  /** @param data the folder that has a folder for each data set */
  constructor(data: string) {
    this.#data = data
  }

  async run(planned: PlannedRun): Promise<Pick<Line, 'settings' | 'cpuSeconds' | 'result'>> {
    const task = taskNamed(planned.task)
    if (task !== this.#openTask) await this.#openTask?.close()
    this.#openTask = task
    const run = {
      method: parseMethod(planned.method),
      attack: planned.attack === 'none' ? undefined : parseAttack(planned.attack),
      seed: planned.seed,
      records: { curve: isPlotted(planned), rounds: false },
    }
    const { cpuSeconds, ...outcome } = await runTimed(task, run, this.#data)
    return { settings: digestOf(settingsOf(planned)), cpuSeconds, result: resultOf(planned, outcome) }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#openTask?.close()
  }
}

/** Returns the code or the first word of a doubt, without the peers that it names first. */
const kindOf = (doubt: string) => doubt.replace(/^members? [^:]*: /, '').split(':')[0]

function resultOf(planned: PlannedRun, outcome: Outcome): Result {
  const {
    failure: _failure,
    attackers: _attackers,
    warnings: _warnings,
    rounds: _rounds,
    curve,
    ...figures
  } = outcome
  const notes = [...new Set(doubtsAbout({ ...planned, ...outcome }).map(kindOf))]
  const result = { ...figures, ...(notes.length > 0 && { notes }), ...(isPlotted(planned) && { curve }) }
  const rounded = (_: string, value: unknown) =>
    typeof value === 'number' ? Number(value.toFixed(4)) : value
  return JSON.parse(JSON.stringify(result, rounded))
}
