/** The results of all members' cases in a rehearsal. Its members publish their scores without being asked. */
import { mergeOwnScores, type StoredScores } from '../../daemon/state/stored-scores.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { RehearsalMember } from './members.ts'

/** Built-in models on MNIST share one test set, so there is nothing to pool. A private swarm refuses the flag. */
export function poolsScores({ settings }: ResolvedSwarm, trainer: string | undefined): boolean {
  return settings.privacy === undefined && (trainer !== undefined || settings.task.data !== 'mnist')
}

/** Returns the scores that the members have stored, under the names of the rehearsal. A regression has only the names. */
export async function readRehearsedScores(
  members: readonly RehearsalMember[],
  { f, training }: ResolvedSwarm['settings'],
): Promise<StoredScores> {
  const honest = members.filter(({ attack }) => attack === undefined)
  const read = await mergeOwnScores(honest.map(({ data }) => data))
  if (read === undefined) {
    const sites = members.map(({ peer, name }) => ({ peer, name, evaluatesOnly: false }))
    return { roster: '', step: training.steps, f, self: '', sites, earlierSizes: [] }
  }
  const nameOf = (peer: string) => members.find((member) => member.peer === peer)?.name ?? peer
  return { ...read, sites: read.sites.map((site) => ({ ...site, name: nameOf(site.peer) })) }
}
