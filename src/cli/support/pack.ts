/** `medoid pack` and `medoid curves`: what an operator sends to the person who helps. */
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { zipSync } from 'fflate'
import { verdictError } from '../../daemon/baseline/errors.ts'
import { readRecordedRun } from '../../daemon/history/last-run.ts'
import { recentDirectories, recordPath } from '../../daemon/history/page.ts'
import { isPresent } from '../../daemon/state/damage/unreadable-file.ts'
import { logPaths, versionText, withoutTrainer } from '../../daemon/state/log-file.ts'
import { refuseInputs, writeOutputFile } from '../../daemon/state/output-file.ts'
import { bookmarkPath, readMembership } from '../../daemon/state/state-directory.ts'
import { readIfExists } from '../../daemon/state/stored-file.ts'
import { formatCsv } from '../../results/dashboard/figures.ts'
import { curveNames } from '../../results/dashboard/member-view.ts'
import { stateRoot } from '../../settings/choices.ts'
import { decodeSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { credentialFilter, withoutCredentials } from '../../util/credentials.ts'
import { formatBytes } from '../../util/format.ts'
import { formatStatus, latestStatus } from '../swarm/status.ts'
import { lineWithoutFigures, statusWithoutMetrics } from './without-metrics.ts'

export interface CurvesFlags {
  readonly data?: string
  readonly run?: number
  readonly out?: string
}

export interface PackFlags {
  readonly data?: string
  readonly out: string
  readonly wholeLog: boolean
}

/** @throws COMMAND_NO_RUNS, COMMAND_BAD_OPTION, COMMAND_NOT_WRITTEN */
export async function curves({ data, run, out }: CurvesFlags, print: (line: string) => void): Promise<void> {
  const directory = data ?? recentDirectories()[0] ?? stateRoot
  const recorded = await readRecordedRun(directory, run)
  const csv = recorded && formatCsv(recorded.points, curveNames(recorded.state))
  if (csv === undefined && run !== undefined) {
    const allowed = `the number of a run in ${directory}, as medoid open lists them`
    throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--run', value: `${run}`, allowed })
  }
  if (csv === undefined) throw verdictError({ code: 'COMMAND_NO_RUNS', data: directory })
  await refuseStateFile(out, directory)
  if (out === undefined) print(csv.trimEnd())
  else await writeOutputFile(out, csv)
}

/** Only an earlier output may be replaced in a state directory. */
async function refuseStateFile(out: string | undefined, data: string): Promise<void> {
  const names = (await readdir(data)).filter((name) => !/\.(?:csv|zip)$/.test(name))
  await refuseInputs(
    out,
    names.map((name) => join(data, name)),
  )
}

/** Every private member has this file before it asks to join, and it tells even if the other files are damaged. */
const isPrivateRun = (data: string): boolean => isPresent(bookmarkPath(data))

/** Leaves out the metrics of `send`, because a pack leaves the site. */
async function readPackedCurves(data: string): Promise<string | undefined> {
  const run = await readRecordedRun(data)
  if (run === undefined) return undefined
  const points = run.points.flatMap(({ training, ...point }) =>
    training && Object.keys(point.figures).length === 0 ? [] : point,
  )
  return formatCsv(points, curveNames(run.state))
}

/**
 * Packs only what it derives itself, and copies no file but the log. A part that cannot be read is left out, because a
 * damaged directory is a reason to ask for help.
 *
 * @throws COMMAND_NO_RUNS, COMMAND_NOT_WRITTEN
 */
export async function pack(flags: PackFlags, print: (line: string) => void): Promise<void> {
  const { out, wholeLog } = flags
  const data =
    flags.data ?? recentDirectories((one) => logPaths(one)[1])[0] ?? recentDirectories()[0] ?? stateRoot
  if (![recordPath(data), ...logPaths(data)].some(isPresent))
    throw verdictError({ code: 'COMMAND_NO_RUNS', data })
  await refuseStateFile(out, data)
  const json = (value: unknown) =>
    JSON.stringify(value, (_, one) => (typeof one === 'string' ? withoutCredentials(one) : one), 2)
  const isPrivate = isPrivateRun(data)
  const readStatus = async () => {
    const found = await latestStatus(data)
    return found && isPrivate ? statusWithoutMetrics(found) : found
  }
  const blank = (line: string) =>
    isPrivate ? lineWithoutFigures(withoutRecords(line)) : withoutRecords(line)
  const parts: Record<string, () => Promise<string | undefined>> = {
    'version.txt': async () => `${versionText()}\n`,
    async 'medoid.log'() {
      const stored = (await Promise.all(logPaths(data).map(readIfExists))).join('')
      // Earlier releases logged credentials, and a script may have printed those of its command.
      const hide = credentialFilter(stored.match(/ --trainer .*/g) ?? [])
      const log = withoutCredentials(hide(withoutTrainer(stored)))
      return wholeLog ? log : log.replace(/[^\n]+/g, blank)
    },
    async 'status.txt'() {
      const found = await readStatus()
      return found && withoutCredentials(formatStatus(data, found, true).join('\n'))
    },
    'status.json': async () => json(await readStatus()),
    async 'settings.json'() {
      const membership = await readMembership(data)
      return membership && json(decodeSwarmDescription(membership.document.description))
    },
    ...(!isPrivate && { 'curves.csv': () => readPackedCurves(data) }),
  }
  const files: Record<string, Uint8Array> = {}
  const lines = [`packed ${data} into ${out}:`]
  for (const [name, read] of Object.entries(parts)) {
    const text = await read().catch((cause: unknown) => ({ problem: reasonOf(cause) }))
    if (text && typeof text === 'string') files[name] = Buffer.from(text)
    const missing = `not packed: ${typeof text === 'object' ? text.problem : 'there is none'}`
    lines.push(`  ${name.padEnd(14)} ${files[name] ? formatBytes(files[name].length) : missing}`)
  }
  await writeOutputFile(out, zipSync(files))
  for (const line of lines) print(line)
  print(
    isPrivate && !wholeLog
      ? 'It has addresses, names and paths, but no key, model or data file. The swarm is private, so it has no metrics either.'
      : 'It has addresses, names, paths, and metrics on your test data, but no key, model or data file.',
  )
  print(
    wholeLog
      ? 'Its log may quote your data. Read it before you send it.'
      : 'Lines of the log that may quote your data, such as the output of a script, are blanked; --whole-log keeps them.',
  )
}

/** The texts that are known to quote no record: those with codes of the network and the swarm, and a few warnings. */
const harmless =
  /^(?:warning )?(?!DAEMON_(?:UNFIT_DATA|UNFIT_STATISTICS|OTHER_FACT))(?:(?:AGREEMENT|CODEC|DAEMON|GOSSIP|MESH|PEER|SWARM)_|not all members|(?:round|step) \d|outside the proof|repeated lines)/

/** Keeps the time, the level and the code of a line of the log. Keeps its text only if that cannot quote a record. */
function withoutRecords(line: string): string {
  const [, start = '', level, text = ''] = /^(\d{4}-[\d-]+T[\d:.]+Z (\w+) +)(.*)$/.exec(line) ?? []
  // The command of a script may hold a password.
  if ((level === 'info' && !text.startsWith('trainer: ')) || harmless.test(text))
    return line.replace(/ --trainer .*/, ' --trainer (blanked)')
  return `${start}${/^(?:trainer: |(?:DATA|MODEL|PRIVACY|DAEMON|COMMAND|FINDING)_[A-Z_]+ )/.exec(text)?.[0] ?? ''}(blanked)`
}
