/** Lets `status` and `open` show the runs of the release 8ddb182, which recorded no page. */
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { describeFirstReleaseRun, readFirstReleaseRun } from '../../daemon/state/first-release.ts'
import { stateRoot } from '../../settings/choices.ts'

/**
 * Prints the run in `data`, or all such runs under `.medoid`. Returns whether there was one.
 *
 * @throws DAEMON_UNKNOWN_FORMAT, DAEMON_BAD_STATE
 */
export async function printEarlierRuns(
  data: string | undefined,
  print: (line: string) => void,
): Promise<boolean> {
  const all = () => (existsSync(stateRoot) ? readdirSync(stateRoot) : []).map((name) => join(stateRoot, name))
  const read = await Promise.all((data === undefined ? all() : [data]).map(readFirstReleaseRun))
  const runs = read.filter((run) => run !== undefined)
  for (const run of runs) for (const line of [...describeFirstReleaseRun(run), '']) print(line)
  return runs.length > 0
}
