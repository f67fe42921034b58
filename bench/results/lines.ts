/** The committed journal, which has one line of JSON for each published run. */
import { readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { batchNormTasks } from '../robustness/batch-norm-tasks.ts'
import { digestOf } from '../robustness/journal.ts'
import { changeSettings, parseMethod } from '../robustness/methods.ts'
import type { Outcome } from '../robustness/task.ts'
import { taskNamed } from '../robustness/tasks.ts'
import type { Case, PlannedRun } from './plan.ts'

export const root = join(import.meta.dirname, '../..')
export const journalFile = 'bench/results/journal.jsonl'

/** What a repetition of the run must give again. */
export interface Result
  extends Omit<Outcome, 'failure' | 'curve' | 'attackers' | 'warnings' | 'rounds' | 'scriptSeconds'>,
    Partial<Pick<Outcome, 'curve'>> {
  /** `diverged` or `stalled`, and the codes of the attackers' and scripts' warnings. */
  readonly notes?: readonly string[]
}

export interface Line extends PlannedRun {
  /** The digest of all settings: those of `medoid init`, with the changes of the task and the method. */
  readonly settings: string
  readonly commit: string
  readonly cpuSeconds: number
  readonly result: Result
}

export const nameOf = ({ task, method, attack, seed }: PlannedRun): string =>
  `${task}, ${method}, ${attack}, seed ${seed}`

/** The tasks of LEARN whose models have at most `maxExactParameters`, so that their gradients are never quantised. */
const tinyTasks = /^(?:five-(?:sites|mild|resnet|scripts.*)|nine-sites|hospitals|landmine)$/

/** Whether a task's scripts exchange running statistics until the end. Others have no measuring round. */
const canMeasure = (task: string) => task in batchNormTasks && !task.includes('-frozen')

/** Whether an attack gives the honest members different models. */
const splitsMembers = (attack: string) => /^selective|split=/.test(attack)

/** Returns the settings of a run, without some that have no effect on its task. */
export function settingsOf({ task, method, attack }: Case): unknown {
  const parsed = parseMethod(method)
  // Of equal honest models, MDA and the trimmed mean return the same bits. Such runs were measured with MDA.
  const isEitherRule = parsed.learn === 'mda' && !splitsMembers(attack)
  const measured = isEitherRule ? parseMethod(method, ['agreement.modelRule=mda']) : parsed
  const settings = taskNamed(task).settings(measured) as { readonly model: string | number }
  const without = [
    // Only `hospitals` combines the statistics of columns, and none of them is sparse.
    'agreement.sparseColumns',
    // It changes only the runs whose attacker equivocates, and those were measured with it.
    'agreement.boundedTraffic',
    ...(tinyTasks.test(task) ? ['agreement.gradientBits'] : []),
    ...(parsed.learn || canMeasure(task) ? [] : ['agreement.measuringRound']),
  ]
  // The journal has these spellings of the same model, and of a schedule that scripts ignore.
  const overrides = [
    ...(settings.model === 'table:ramps=0' ? ['model=table'] : []),
    // The table of `hospitals` has ten columns.
    ...(settings.model === 'table:ramps=24,rampsUpTo=50' ? ['model=table:ramps=24'] : []),
    ...(typeof settings.model === 'number' && !parsed.learn
      ? ['training.learningRate.kind=cosine', 'training.learningRate.rate=0.2']
      : []),
  ]
  return changeSettings(settings, { overrides, without })
}

/** Returns the lines whose settings differ from those that follow from today's `medoid init`. */
export function outdated(lines: readonly Line[]): Line[] {
  const groups = Map.groupBy(
    lines,
    ({ task, method, attack }) => `${task}, ${method}, ${splitsMembers(attack)}`,
  )
  return [...groups.values()].flatMap((group) => {
    const today = digestOf(settingsOf(group[0] as Line))
    return group.filter(({ settings }) => settings !== today)
  })
}

export async function readLines(path = join(root, journalFile)): Promise<Line[]> {
  const texts = (await readFile(path, 'utf8')).split('\n').filter((text) => text !== '')
  return texts.map((text) => JSON.parse(text))
}

/** Replaces the file in one step, so that an interruption leaves no half line. */
export async function writeLines(lines: readonly Line[], path: string): Promise<void> {
  await writeFile(`${path}.new`, lines.map((line) => `${JSON.stringify(line)}\n`).join(''))
  await rename(`${path}.new`, path)
}
