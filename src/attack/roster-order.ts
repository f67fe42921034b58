import type { PeerId } from '../messaging/mesh.ts'
import type { AttackedRule, FloatVector } from './vector-attack.ts'

/**
 * Attacks list the honest vectors first, but members pass vectors to the rule in the order of the roster. MDA and Krum
 * break ties by that order. Returns a rule that sorts a complete list as the members do.
 *
 * @param senders the sender of each vector of a complete list
 */
export function inRosterOrder(
  rule: AttackedRule,
  senders: readonly PeerId[],
  roster: readonly PeerId[],
): AttackedRule {
  const places = roster.map((peer) => senders.indexOf(peer)).filter((place) => place >= 0)
  // A rule that remembers rounds knows members by their place, which must also hold in incomplete lists.
  if (rule.remember !== undefined || places.length !== senders.length) return rule

  return (vectors, sizes) => {
    if (vectors.length !== places.length) return rule(vectors, sizes)
    const sorted = places.map((place) => vectors[place] as FloatVector)
    return rule(sorted, sizes && places.map((place) => sizes[place] ?? 0))
  }
}
