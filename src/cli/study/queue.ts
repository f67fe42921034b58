/** `medoid study add`, `cancel` and `resume`. */

import { type ConfigValue, configValueSchema } from '../../settings/config.ts'
import { parseAssignment } from '../../settings/init/assignments.ts'
import { idleSettingFlags } from '../../study/fidelity/varied-settings.ts'
import { readStudyHistory, type StudyHistory, type StudyRun } from '../../study/history.ts'
import { addRuns, cancelRuns, type RunBatch, resumeQueue } from '../../study/queue.ts'
import { quoteValue } from '../../study/run-settings.ts'
import { type Study, siteName } from '../../study/study-file.ts'
import { commandError } from '../../util/command-errors.ts'

export interface StudyAddFlags extends Omit<RunBatch, 'grid'> {
  readonly data: string
  /** Assignments such as `config.lr=[0.01, 0.1]`. */
  readonly set: readonly string[]
}

type Print = (line: string) => void

export async function studyAdd({ data, set, ...batch }: StudyAddFlags, print: Print): Promise<void> {
  const added = await addRuns(data, { ...batch, grid: parseGrid(set) })
  const history = await readStudyHistory(data)
  const { study } = history
  for (const run of added) print(`queued     run ${run.number}: ${describeRequest(study, run)}`)
  const flags = added.flatMap((run) => idleSettingFlags(study, run).map(({ text }) => ({ text, run })))
  for (const [text, all] of Map.groupBy(flags, ({ text }) => text))
    print(`warning    in run ${all.map(({ run }) => run.number).join(', ')}, ${text}`)
  const { f = study.settings.f } = study.terms.leaveOneOut ?? {}
  if (added.some(({ request }) => request.leftOut !== undefined) && f < study.settings.f)
    print(
      `note       the folds have f = ${f}, so they withstand fewer attackers and outages than runs with f = ${study.settings.f}`,
    )
  const heldOut = history.runs.find(({ number }) => number === batch.from)?.request.leftOut
  if (heldOut !== undefined)
    print(
      `note       run ${batch.from} is a fold with f = ${f}; its held-out site, ${siteName(study, heldOut)}, will now train too`,
    )
  printObstacles(history, print)
}

export async function studyCancel(data: string, numbers: readonly number[], print: Print): Promise<void> {
  await cancelRuns(data, numbers)
  for (const number of numbers) print(`cancelled  run ${number}`)
  printObstacles(await readStudyHistory(data), print)
}

export async function studyResume(data: string, print: Print): Promise<void> {
  print((await resumeQueue(data)) ? 'the queue goes on' : 'the queue was not paused')
  printObstacles(await readStudyHistory(data), print)
}

/** Reads the values of `--set`. @throws COMMAND_BAD_OPTION */
export function parseGrid(assignments: readonly string[], option = '--set'): RunBatch['grid'] {
  const grid = new Map<string, ConfigValue[]>()
  for (const text of assignments) {
    const refuse = (allowed: string) =>
      commandError({ code: 'COMMAND_BAD_OPTION', option, value: text, allowed })
    const { name, value } = parseAssignment(text, 'config.lr=[0.01, 0.1]')
    const { data: values } = configValueSchema.array().min(1).safeParse([value].flat())
    if (values === undefined) throw refuse('a number, true, false or a line of text, or a list of these')
    const lists = values.filter(Array.isArray).length
    if (lists > 0 && (lists < values.length || !name.startsWith('config.')))
      throw refuse('a list of single values, or for a key of config a list of lists, as in [[64, 32], [16]]')
    if (grid.has(name)) throw refuse(`given once for each setting. Write several values as ${name}=[A, B]`)
    grid.set(name, values)
  }
  return Object.fromEntries(grid)
}

export function describeRequest(
  study: Study,
  { request: { set, from, evaluates, leftOut } }: StudyRun,
): string {
  const parts = Object.entries(set).map(([path, value]) => `${path}=${quoteValue(value)}`)
  if (from !== undefined) parts.push(`${evaluates ? 'only evaluates' : 'from'} the model of run ${from}`)
  if (leftOut !== undefined) parts.push(`${siteName(study, leftOut)} only evaluates`)
  return parts.join(', ') || 'the settings of the study file'
}

function printObstacles({ isRunning, isPaused }: StudyHistory, print: Print): void {
  if (!isRunning) print('note       this takes effect once medoid study up runs here again')
  if (isPaused) print('note       the queue is paused after failed runs; medoid study resume continues it')
}
