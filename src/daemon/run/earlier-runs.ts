/** Reads the runs that a run continues from the folders `round-N`, for this member's statement. */
import { join } from 'node:path'
import { openEnvelope, signerOf } from '../../record/envelope.ts'
import { agreeOnRuns, maxEarlierMembers, type RunLink, type RunSummary } from '../../record/lineage.ts'
import { parseStatement, recordName, recordSchema, runIdOf } from '../../record/statement.ts'
import { summariseRun } from '../../record/summarise-run.ts'
import { readRoster } from '../state/run-state.ts'
import { readMembership } from '../state/state-directory.ts'
import { parseJson, readIfExists } from '../state/stored-file.ts'
import { recordF } from '../swarm/resize-swarm.ts'

/** Returns the run of `link` and its predecessors, newest first, as far as this member knows them. */
export async function readEarlierRuns(data: string, link: RunLink): Promise<RunSummary[]> {
  const runs: RunSummary[] = []
  let room = maxEarlierMembers
  while (link !== undefined) {
    // A damaged folder leaves its run unknown, as a missing one does.
    const found: RunSummary[] = await readFolder(data, link).catch(() => [])
    for (const run of found) {
      room -= Math.max(1, run.members.length)
      if (room < 0) return runs
      runs.push(run)
    }
    link = found.at(-1)?.continues
  }
  return runs
}

/** Returns the folder's run, and the earlier ones that its record lists. Releases before 0.3.0 left no record. */
async function readFolder(data: string, link: NonNullable<RunLink>): Promise<RunSummary[]> {
  const folder = join(data, `round-${link.step}`)
  const membership = await readMembership(folder)
  const id = membership && runIdOf({ swarm: membership.document, roster: membership.signed })
  if (membership === undefined || id?.swarm !== link.swarm) return []
  const { swarm, history } = await readRoster(folder, membership)
  const peers = history.current.members.map(({ peer }) => peer)
  const record = recordSchema.safeParse(parseJson((await readIfExists(join(folder, recordName))) ?? '')).data
  const statements = new Map(
    record?.envelopes.flatMap((one) => {
      const statement = parseStatement(openEnvelope(one) ?? '', id)
      return statement && peers.includes(signerOf(one)) ? [[signerOf(one), statement] as const] : []
    }),
  )
  const f = recordF(swarm, history.current)
  const run = summariseRun(link, swarm.settings, [...peers, ...history.current.removed], statements, f)
  const lists = Array.from(statements.values(), ({ predicate }) => predicate.earlier ?? [])
  return [run, ...agreeOnRuns(run.continues, lists, f)]
}
