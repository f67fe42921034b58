/** Counts the open votes. A site has at most one. */
import type { PeerId } from '../../messaging/mesh.ts'
import { type SiteVote, siteChangeText, type Tally } from './site-change.ts'

export function openVoteOf(tallies: readonly Tally[], peer: PeerId): SiteVote | undefined {
  for (const { change, signatures } of tallies) {
    const signature = new Map(signatures).get(peer)
    if (signature !== undefined) return { change, signature }
  }
  return undefined
}

/** Replaces or withdraws the vote of `peer`. The change with the most votes comes first. */
export function withVote(tallies: readonly Tally[], peer: PeerId, vote: SiteVote | undefined): Tally[] {
  const byChange = new Map<string, Tally>()
  for (const { change, signatures } of tallies)
    byChange.set(siteChangeText(change), { change, signatures: signatures.filter(([one]) => one !== peer) })
  if (vote !== undefined) {
    const { change, signature } = vote
    const others = byChange.get(siteChangeText(change))?.signatures ?? []
    byChange.set(siteChangeText(change), { change, signatures: [...others, [peer, signature]] })
  }
  return [...byChange.values()]
    .filter(({ signatures }) => signatures.length > 0)
    .sort((a, b) => b.signatures.length - a.signatures.length)
}
