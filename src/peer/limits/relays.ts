/** Limits on circuits, which are connections that another member relays. */
import type { Milliseconds } from '../../messaging/mesh.ts'
import type { Allowance } from './allowance.ts'
import { maxMembers } from './membership.ts'

/** Maximum number of relayed connections from one member to another at one relay: one in use, and its replacement. */
export const maxCircuitsPerPair = 2

/**
 * Maximum number of relayed connections (circuits) that a member may have through one relay, in the largest swarm.
 * Outgoing and incoming ones are counted separately. In a smaller swarm, `maxCircuitsPerPair` is the tighter limit.
 */
export const maxCircuitStreams = maxCircuitsPerPair * maxMembers

/** How many circuits this peer sets up at the same time. */
export const maxCircuitDials = 4

/**
 * The extra processor time that this peer grants a relay for a circuit from another member (work-budget.ts). The relay
 * is charged for the handshake, because the other member is unknown until then.
 */
export const workPerCircuitMs: Milliseconds = 20

/** Limits the circuits for which one relay gets `workPerCircuitMs`. */
export const rewardedCircuitAllowance: Allowance = { atOnce: maxMembers, perSecond: 1 }

/**
 * Maximum number of bytes that wait in all circuits of a relay.
 *
 * Beyond it, the circuits to the receiver with the longest backlog are closed. The duration and the total traffic of a
 * circuit are not limited.
 */
export const maxCircuitBacklogBytes = 256 << 20

/**
 * Rate limit on new relayed connections (circuits) from one member to another through one relay. Each costs the dialled
 * member a Noise handshake.
 */
export const circuitAllowance: Allowance = { atOnce: 8, perSecond: 1 }

/**
 * The flow-control window of a relayed connection, in bytes. It allows 20 MB/s at a round trip of 50 ms.
 *
 * The same number is the threshold for backpressure: a relay pauses the sender once this many bytes are queued. When
 * the pause begins, a whole window of bytes may already be on its way. So the queue can reach twice this size.
 */
export const circuitWindowBytes = 1 << 20

/**
 * Limits the relayed bytes for which a member earns extra processor time (work-budget.ts). Each member is counted
 * separately.
 *
 * Relayed traffic is encrypted, so this peer cannot tell real traffic from junk. Without a limit, a member could earn
 * unlimited time by sending junk.
 */
export const relayedAllowance: Allowance = { atOnce: 64 << 20, perSecond: 8 << 20 }

/** A relay stops forwarding to a member while more than this many bytes are queued for that member's socket. */
export const maxRelayBacklogBytes = 8 << 20
