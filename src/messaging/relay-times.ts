/**
 * How members relay a message that came by gossip. The daemon and the simulator share these numbers, so a withheld
 * message is equally late in both.
 */
import type { Milliseconds } from './mesh.ts'

export const gossipHeartbeatMs: Milliseconds = 1_000

/**
 * At each heartbeat, a peer lists the ids of its new announcements to this many random members. They request the
 * announcements that they lack.
 *
 * With up to nine members, delivery is certain, because each member advertises its messages to all others. In larger
 * swarms, it advertises them three times to eight random members. If h of n members have a message, another one misses
 * it with a probability below exp(-24 h / n). bench/members-relay.ts measures how long a withheld message takes.
 * Overloaded members skip heartbeats, which can make that four times as long.
 *
 * Detecting an equivocation takes just as long, and works only within the window. With very fast rounds, an
 * equivocation may therefore leave no evidence. The proofs do not depend on such evidence.
 */
export const gossipTargets = 8

/**
 * An announcement counts as new for this many heartbeats. If h of n members have it, all of them fail to list it to a
 * given member with a probability below exp(-`gossipTargets` * `gossipHeartbeats` * h / n).
 */
export const gossipHeartbeats = 3

/** How long a peer waits for the sender's own copy of a listed announcement, before it requests one. */
export const gossipRequestDelayMs: Milliseconds = 500

/**
 * Whether a peer lists its ids to only some of the other members. In such a swarm, a peer also stops sending everybody's
 * messages to everybody, because its traffic would grow with the square of n.
 */
export function isLargeSwarm(memberCount: number): boolean {
  return memberCount - 1 > gossipTargets
}
