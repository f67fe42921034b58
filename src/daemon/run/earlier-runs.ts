/** Reads the runs behind a run's first model, for this member's statement: from the folders `round-N`, or from its source. */
import { join } from 'node:path'
import {
  agreeOnRuns,
  maxEarlierMembers,
  predecessorOf,
  type RunLink,
  type RunSummary,
} from '../../results/record/lineage.ts'
import { summariseRun } from '../../results/record/summarise-run.ts'
import { readSourceDirectory } from './source-run.ts'
import { readStoredRecord } from './stored-record.ts'

/**
 * Returns the run of `link` and its predecessors, newest first, as far as this member knows them.
 *
 * @param onUnreadable gets the error of a damaged or unreadable folder, at which the list then ends. @default throws it
 */
export async function readEarlierRuns(
  data: string,
  link: RunLink,
  onUnreadable?: (error: unknown) => undefined,
): Promise<RunSummary[]> {
  const source = await readSourceDirectory(data)
  const runs: RunSummary[] = []
  let room = maxEarlierMembers
  while (link !== undefined) {
    const folder = source ?? join(data, `round-${link.step}`)
    const found: RunSummary[] = (await readFolder(folder, link).catch(onUnreadable)) ?? []
    for (const run of found) {
      room -= Math.max(1, run.members.length)
      if (room < 0) return runs
      runs.push(run)
    }
    link = predecessorOf(found.at(-1))
  }
  return runs
}

/** Returns the folder's run, and the earlier ones that its record lists. Releases before 0.3.0 left no record. */
async function readFolder(folder: string, link: NonNullable<RunLink>): Promise<RunSummary[]> {
  const record = await readStoredRecord(folder)
  if (record?.id.swarm !== link.swarm) return []
  const { swarm, history, statements, f } = record
  const peers = history.current.members.map(({ peer }) => peer)
  const run = summariseRun(link, swarm.settings, [...peers, ...history.current.removed], statements, f)
  const lists = Array.from(statements.values(), ({ predicate }) => predicate.earlier ?? [])
  return [run, ...agreeOnRuns(predecessorOf(run), lists, f)]
}
