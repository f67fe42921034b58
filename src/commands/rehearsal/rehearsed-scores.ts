/** The results of all members' cases in a rehearsal. Its members publish their scores without being asked. */
import type { PooledScores } from '../../scores/pooled-scores.ts'
import { poolStoredScores, type StoredScores, scoresFile } from '../../state/stored-scores.ts'
import type { ResolvedSwarm } from '../../swarm-file/resolve-swarm.ts'
import type { RehearsalMember } from './members.ts'

/** Built-in models on MNIST share one test set, so there is nothing to pool. A private swarm refuses the flag. */
export function poolsScores({ settings }: ResolvedSwarm, trainer: string | undefined): boolean {
  return settings.privacy === undefined && (trainer !== undefined || settings.task.data !== 'mnist')
}

export interface RehearsedScores {
  readonly stored: StoredScores
  readonly pooled: PooledScores[]
}

/** Pools the scores that the members have stored, under the names of the rehearsal. Undefined if there are none. */
export async function poolRehearsedScores(
  members: readonly RehearsalMember[],
): Promise<RehearsedScores | undefined> {
  const read = await readReports(members)
  if (read === undefined) return undefined
  const nameOf = (peer: string) => members.find((member) => member.peer === peer)?.name ?? peer
  const stored = { ...read, sites: read.sites.map((site) => ({ ...site, name: nameOf(site.peer) })) }
  const pooled = poolStoredScores(stored)
  return pooled.length === 0 ? undefined : { stored, pooled }
}

/** Takes each report from its own site, so that none is missing because a member has left early. */
async function readReports(members: readonly RehearsalMember[]): Promise<StoredScores | undefined> {
  let merged: StoredScores | undefined
  for (const { data, peer } of members.filter(({ attack }) => attack === undefined)) {
    const stored = await scoresFile(data).read()
    const own = stored?.sites.find((site) => site.peer === peer)
    merged ??= stored
    if (merged !== undefined && own !== undefined)
      merged.sites = merged.sites.map((site) => (site.peer === peer ? own : site))
  }
  return merged
}
