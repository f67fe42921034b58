/** Limits on spreading announcements and hellos, and on sending missed ones again. `gossip/` has the sizes of frames. */
import type { Milliseconds } from '../../messaging/mesh.ts'
import type { Allowance } from './allowance.ts'

/**
 * Limits the signature checks for messages whose step is outside the window. The checks are counted separately for each
 * member that delivers such messages.
 *
 * These messages are discarded, but are still worth checking: they show which step their author has reached. A check
 * takes 100 microseconds.
 */
export const outsideWindowAllowance: Allowance = { atOnce: 64, perSecond: 16 }

/**
 * The rate limit for frames on one gossip stream. Without it, a single read full of one-byte frames could take seconds
 * to process.
 */
export const gossipFrameAllowance: Allowance = { atOnce: 4_096, perSecond: 4_096 }

/** The size in bytes of the largest hello. */
export const maxHelloBytes = 4 * 1024

/** Maximum number of ids from one member that wait for `gossipRequestDelayMs`. gossipsub requests no more in a heartbeat. */
export const maxListedIds = 5_000

/**
 * How many heartbeats in a row an overloaded peer may skip. A member sends it up to two requests a second, and gossipsub
 * answers only ten between two heartbeats.
 */
export const maxSkippedHeartbeats = 3

/**
 * Maximum number of payload bytes in the announcements that gossipsub keeps for requests. Beyond it, the oldest
 * announcements lose their payloads, and a member that requests one of them pulls the payload.
 */
export const maxCachedGossipBytes = 2 << 20

/** The pause before this peer tries again to send a connected member the messages that it missed. */
export const catchUpRetryMs: Milliseconds = 1_000

/** In a large swarm, the longest pause between two attempts to send a member a hello or the messages that it missed. */
export const lastResendPauseMs: Milliseconds = 30_000

/** In a large swarm, the pause between two groups of eight requests for messages that gossip may have lost. */
export const askPauseMs: Milliseconds = 2_000

/** In a large swarm, this peer requests a listed message from one member, and from twice as many after each such interval. */
export const listerDoublingMs: Milliseconds = 1_000

/** How many tags one inventory lists. A member that holds more sends several. */
export const maxInventoryTags = 256

/** Maximum size of an inventory in bytes. It has up to 256 bytes for each tag, and the roster's digest. */
export const maxInventoryBytes = 65 * 1024

/**
 * How long this peer waits for the announcements that it wants from one member, before it answers the next inventory.
 * The turns of the most attackers that a swarm can have must fit into `callTimeoutMs`.
 */
export const inventoryTurnMs: Milliseconds = 250

/**
 * The maximum number of entries in the fault log. The log has at most one entry for each member and kind of fault. With
 * 256 members and fewer than 32 kinds, even the largest swarm stays below this limit.
 */
export const maxCountedFaults = 8192
