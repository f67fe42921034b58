/** Reads what a state directory has recorded about a run, while or after the peer runs. */
import { swarmIdOf } from '../../peer/membership/swarm-document.ts'
import type { RunContent } from '../../results/status/run-content.ts'
import { RunRecord } from '../../results/status/run-record.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { isPresent } from '../state/damage/unreadable-file.ts'
import { checkStateFormat } from '../state/format.ts'
import { readMembership } from '../state/state-directory.ts'
import { recordPath } from './page.ts'

/**
 * Returns the run with the number `id`, or else the peer's current one. Undefined if there is none. A next run
 * becomes the current one only when its members have met.
 *
 * @throws COMMAND_BAD_OPTION if the file is damaged, DAEMON_UNKNOWN_FORMAT
 */
export async function readRecordedRun(data: string, id?: number): Promise<RunContent | undefined> {
  if (!isPresent(recordPath(data))) return undefined
  await checkStateFormat(data)
  const membership = await readMembership(data).catch(() => undefined)
  try {
    using record = RunRecord.forReading(recordPath(data))
    return record.read(id ?? record.currentRun(membership && swarmIdOf(membership.document)))
  } catch (cause) {
    throw unreadableRuns(data, cause)
  }
}

export function unreadableRuns(data: string, cause: unknown): Error {
  const allowed = `a directory whose runs.sqlite this user can open (${reasonOf(cause)})`
  return commandError({ code: 'COMMAND_BAD_OPTION', option: '--data', value: data, allowed }, { cause })
}
