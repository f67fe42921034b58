/**
 * Tells a joiner's operator who will receive its updates. The founder chooses both the ids and their names, so only the
 * operator can check them. The ids are printed whole, because a key with a given ending is easy to make.
 */
import type { Member, PeerId } from '../../messaging/mesh.ts'
import type { Log } from '../../util/log.ts'
import type { KnownSwarm } from './find-swarm.ts'

/** The log cuts a line after 1,024 characters, and a member with its name takes up to 116. */
const membersPerLine = 8

/** Lists `peers` without `self`, in lines. The log adds their names. */
export function describeOthers(
  { document, plan }: Pick<KnownSwarm, 'document' | 'plan'>,
  peers: Iterable<PeerId>,
  self: PeerId,
): string[] {
  const describe = (peer: PeerId) => {
    const founds = peer === document.founder ? ' (founder)' : ''
    const evaluates = plan.evaluators?.has(peer) ? ' (only evaluates)' : ''
    return peer + founds + evaluates
  }
  const others = [...new Set(peers)].filter((peer) => peer !== self).map(describe)
  const lines = Map.groupBy(others, (_, i) => Math.floor(i / membersPerLine))
  return Array.from(lines.values(), (line) => line.join(', '))
}

/** Says in one line how many `peers` there are besides `self`, and where to find their ids. */
export function countOthers(
  { document }: Pick<KnownSwarm, 'document'>,
  peers: Iterable<PeerId>,
  self: PeerId,
): string {
  const others = [...new Set(peers)].filter((peer) => peer !== self && peer !== document.founder)
  return `${document.founder} (founder) and ${others.length} more, whose ids you can check with medoid members --all`
}

/** Names this member's role only if the protocol has several. */
export function logCompleteSwarm(log: Log, members: readonly Member[], role: string): void {
  const hasRoles = members.some((member) => member.role !== role)
  log.info('the swarm is complete', { members: members.length, ...(hasRoles && { role }) })
}
