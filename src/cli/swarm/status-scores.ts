/** `medoid status --threshold` and `--export`: pools the stored scores of a finished run, and writes files for a paper. */
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { recentDirectories } from '../../daemon/history/page.ts'
import { requireUndamaged } from '../../daemon/state/damage/damaged-files.ts'
import { writeOutputFile } from '../../daemon/state/output-file.ts'
import { pooledStatusOf, scoresFile, scoresName } from '../../daemon/state/stored-scores.ts'
import { paperFiles } from '../../results/dashboard/scores/paper-files.ts'
import { comparedModelLines, scoreLines } from '../../results/dashboard/scores/score-lines.ts'
import { classLabel, leadClasses } from '../../results/dashboard/scores/score-text.ts'
import type { ClassScores, PooledScores } from '../../results/scores/pooled-scores.ts'
import { stateRoot } from '../../settings/choices.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { parseThreshold } from '../shared/threshold-option.ts'

export interface ScoreFlags {
  readonly data?: string
  readonly json: boolean
  /** The probability from which a case counts as positive, as typed. */
  readonly threshold?: string
  /** The directory for the CSV and SVG files. */
  readonly export?: string
  /** The name of the only class that the figures show. */
  readonly class?: string
}

export const asksForScores = (flags: ScoreFlags): boolean =>
  (flags.threshold ?? flags.export ?? flags.class) !== undefined

/** @throws COMMAND_NO_SCORES, COMMAND_BAD_OPTION, COMMAND_NOT_WRITTEN, DAEMON_FILE_DAMAGED */
export async function showScores(flags: ScoreFlags, print: (line: string) => void): Promise<void> {
  const threshold = parseThreshold(flags.threshold)
  if (flags.class !== undefined && flags.export === undefined)
    throw badOption('--class', flags.class, 'used with --export DIR, which receives its figures')

  // A run without scores must not fall back to an older run with them.
  const [data = stateRoot] = flags.data === undefined ? recentDirectories() : [flags.data]
  await requireUndamaged(data, [scoresName])
  const stored = await scoresFile(data).read()
  const { pooledScores = [], comparisons } = stored === undefined ? {} : pooledStatusOf(stored, threshold)
  if (pooledScores.length === 0 && comparisons === undefined)
    throw commandError({ code: 'COMMAND_NO_SCORES', data })

  const plotted = (results: PooledScores) => plottedClasses(results, flags.class)
  const files = new Map(flags.export === undefined ? [] : paperFiles(pooledScores, comparisons, plotted))
  if (flags.export !== undefined) await writeFiles(flags.export, files)
  if (flags.json) return print(JSON.stringify({ pooledScores, comparisons }))

  const compared = comparedModelLines(pooledScores, comparisons)
  for (const line of [`The run in ${data}`, ...scoreLines(pooledScores)]) print(line)
  if (compared.length > 0) for (const line of ['', ...compared]) print(line)
  if (files.size > 0) print(`written to ${flags.export}: ${[...files.keys()].join(', ')}`)
}

const badOption = (option: string, value: string, allowed: string): Error =>
  commandError({ code: 'COMMAND_BAD_OPTION', option, value, allowed })

function plottedClasses(results: PooledScores, name: string | undefined): ClassScores[] {
  if (name === undefined) return leadClasses(results)
  const chosen = results.classes.filter((one) => one.name === name)
  if (chosen.length > 0) return chosen
  const names = results.classes.map((one) => classLabel(one.name))
  throw badOption('--class', name, `one of the model's classes: ${names.join(', ')}`)
}

async function writeFiles(directory: string, files: ReadonlyMap<string, string>): Promise<void> {
  await mkdir(directory, { recursive: true }).catch((cause: unknown) => {
    throw commandError({ code: 'COMMAND_NOT_WRITTEN', file: directory, reason: reasonOf(cause) }, { cause })
  })
  for (const [name, content] of files) await writeOutputFile(join(directory, name), content)
}
