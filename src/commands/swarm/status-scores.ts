/** `medoid status --threshold` and `--export`: pools the stored scores of a finished run, and writes files for a paper. */
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { joinCsv } from '../../dashboard/csv.ts'
import { calibrationRows, rocRows, scoreRows } from '../../dashboard/scores/score-csv.ts'
import { drawCalibration, drawRoc } from '../../dashboard/scores/score-plots.ts'
import { classLabel, leadClasses } from '../../dashboard/scores/score-text.ts'
import type { ClassScores, PooledScores } from '../../scores/pooled-scores.ts'
import { requireUndamaged } from '../../state/damage/damaged-files.ts'
import { poolStoredScores, scoresFile, scoresName } from '../../state/stored-scores.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { stateRoot } from '../shared/choices.ts'
import { commandError } from '../shared/errors.ts'
import { writeOutputFile } from '../shared/output-file.ts'
import { recentDirectories } from '../shared/page.ts'
import { scoreLines } from '../shared/score-lines.ts'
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
  const pooledScores = stored === undefined ? [] : poolStoredScores(stored, threshold)
  if (pooledScores.length === 0) throw commandError({ code: 'COMMAND_NO_SCORES', data })

  const written =
    flags.export === undefined ? [] : await exportScores(flags.export, pooledScores, flags.class)
  if (flags.json) return print(JSON.stringify({ pooledScores }))
  for (const line of [`The run in ${data}`, ...scoreLines(pooledScores)]) print(line)
  if (written.length > 0) print(`written to ${flags.export}: ${written.join(', ')}`)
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

/** Returns the names of the written files. */
async function exportScores(
  directory: string,
  cohorts: readonly PooledScores[],
  className: string | undefined,
): Promise<string[]> {
  const files = new Map([
    ['scores.csv', joinCsv(scoreRows(cohorts))],
    ['roc.csv', joinCsv(rocRows(cohorts))],
    ['calibration.csv', joinCsv(calibrationRows(cohorts))],
  ])
  for (const results of cohorts.filter(({ classes }) => classes.length > 0)) {
    const suffix = results.evaluatesOnly ? '-evaluating' : ''
    const classes = plottedClasses(results, className)
    files.set(`roc${suffix}.svg`, drawRoc(results, classes))
    files.set(`calibration${suffix}.svg`, drawCalibration(results, classes))
  }

  await mkdir(directory, { recursive: true }).catch((cause: unknown) => {
    throw commandError({ code: 'COMMAND_NOT_WRITTEN', file: directory, reason: reasonOf(cause) }, { cause })
  })
  for (const [name, content] of files) await writeOutputFile(join(directory, name), content)
  return [...files.keys()]
}
