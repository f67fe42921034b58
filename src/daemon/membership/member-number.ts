import type { PeerId } from '../../mesh/mesh.ts'
import type { StoredMembership } from '../state/state-directory.ts'

/**
 * Returns the number by which a member's training script knows it. The founder is 1. The others follow in the order of
 * the founder's roster, and then those that were added later. A member keeps its number when the roster changes.
 */
export function memberNumber({ document, signed, changes = [] }: StoredMembership, self: PeerId): number {
  const first = signed.roster.members.map(({ peer }) => peer)
  const added = changes.flatMap(({ change }) => change.in ?? [])
  return [...new Set([document.founder, ...first, ...added, self])].indexOf(self) + 1
}
