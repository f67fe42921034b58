/** `medoid data`: checks a member's own data before it joins a swarm. */

import { daemonError } from '../../daemon/errors.ts'
import { checkData, renderDataReport } from '../../data/check-data.ts'
import { type DataSettings, dataSettings, mnistSettings } from '../../data/data-settings.ts'
import { keepTables } from '../../data/kept/kept-tables.ts'
import { guessKind } from '../../data/open-data.ts'
import { parseAssignment } from '../../settings/init/assignments.ts'
import { isolatesRecords } from '../../settings/swarm-file/private-swarm.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { readSwarmFile } from '../../settings/swarm-file/swarm-file.ts'
import { commandError } from '../../util/command-errors.ts'
import { firstProblem } from '../../util/settings-table.ts'

export interface DataFlags {
  /** The file or directory with the data to check. */
  readonly path: string
  /** The swarm file whose task the data must fit. */
  readonly swarm?: string
  /** Settings of the swarm file's section `data`, such as `target=income`. */
  readonly set: readonly string[]
  /** Whether to print a draft of the section `data` in place of the report. */
  readonly draft?: boolean
  readonly json: boolean
}

/**
 * Checks the data at `path` and prints a report. Then rejects if the data are unfit for training.
 *
 * @throws DAEMON_UNFIT_DATA, COMMAND_BAD_OPTION, DATA_UNREADABLE, SWARM_*
 */
export async function data(
  { path, swarm, set, draft, json }: DataFlags,
  print: (line: string) => void,
): Promise<void> {
  if (draft && json) throw commandError({ code: 'COMMAND_CONFLICT', options: '--draft and --json' })
  using _ = keepTables()
  const known = swarm === undefined ? undefined : await swarmFor(swarm, path)
  const settings = changeSettings(known ? dataOf(known) : await guessSettings(path, set), set)
  // A draft is made before the swarm file has the facts that isolated records need.
  const isolated = !draft && known !== undefined && isolatesRecords(known)
  const checked = await checkData(settings, path, { isThorough: true, isolated })
  if (draft && checked.findings.every(({ level }) => level !== 'error'))
    return print(await (await import('../../data/draft-facts.ts')).draftFacts(settings, path))
  const report = known
    ? await (await import('../../daemon/launch/try-data.ts')).withModelTried(
        { ...known, settings: { ...known.settings, data: settings } },
        checked,
      )
    : checked
  print(json ? JSON.stringify(report) : renderDataReport(report))
  if (report.findings.some(({ level }) => level === 'error'))
    throw daemonError({
      code: 'DAEMON_UNFIT_DATA',
      path,
      reason: 'Correct the errors that are listed above.',
    })
}

async function swarmFor(file: string, path: string): Promise<ResolvedSwarm> {
  const { withKindOfData } = await import('../../daemon/learner/founder-data.ts')
  return withKindOfData(await readSwarmFile(file), path)
}

/** A text has no target, so a `.txt` file for which the user names one is a table. */
async function guessSettings(path: string, set: readonly string[]): Promise<Partial<DataSettings>> {
  if (set.some((text) => /^(?:data\.)?kind=/.test(text))) return {}
  const kind = await guessKind(path)
  return { kind: kind === 'text' && set.some((text) => /^(?:data\.)?target=/.test(text)) ? 'table' : kind }
}

/**
 * Returns `base` with the `--set` options applied. Accepts both `target=income` and the form that `medoid init` uses,
 * `data.target=income`.
 *
 * @throws COMMAND_BAD_OPTION
 */
export function changeSettings(base: Partial<DataSettings>, set: readonly string[]): DataSettings {
  const changes = set.map((text) => {
    const { name, value } = parseAssignment(text, 'target=income')
    return [name.replace(/^data\./, ''), value] as const
  })
  const isMerge = ([name]: readonly [string, unknown]) => name.startsWith('merge.')
  const merged = changes.filter(isMerge).map(([name, values]) => [name.slice('merge.'.length), values])
  const value = {
    ...base,
    ...(merged.length > 0 && { merge: { ...base.merge, ...Object.fromEntries(merged) } }),
    ...Object.fromEntries(changes.filter((change) => !isMerge(change))),
  }
  const { data: settings, error } = dataSettings.safeParse(value)
  if (error === undefined) return settings
  const problem = firstProblem(error, value, dataSettings.unwrap())
  const allowed = problem.kind === 'unknown field' ? `one of ${problem.known.join(', ')}` : problem.allowed
  throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--set', value: problem.field, allowed })
}

function dataOf({ settings }: ResolvedSwarm): DataSettings {
  return settings.task.data === 'mnist' ? mnistSettings : settings.data
}
