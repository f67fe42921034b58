/** Limits on the CPU time that other peers can make this peer spend. Each has a budget (work-budget.ts). */
import type { Milliseconds } from '../../messaging/mesh.ts'
import type { Allowance } from './allowance.ts'

/**
 * The most unused CPU time that a peer can accumulate.
 *
 * It is enough for a burst of about a hundred handshakes. All strangers together may accumulate twice as much.
 */
export const maxWorkCreditMs: Milliseconds = 2_000

/**
 * This peer measures how long it takes to process each socket read, and charges the time to the sender
 * (work-budget.ts). The charge is capped at this value, because the time can include unrelated work, such as garbage
 * collection.
 */
export const maxReadCostMs: Milliseconds = 1_000

/**
 * The least processor time that this peer charges a sender for each MiB received (work-budget.ts). The measured time is
 * too low for large reads, because it misses work of the operating system and the garbage collector.
 */
export const minCostPerMebibyteMs: Milliseconds = 8

/**
 * The extra processor time that this peer grants every member for each distinct message in the swarm.
 *
 * This peer limits the processor time that it spends on each member's traffic (work-budget.ts). Any member may relay a
 * copy of a message, and reading that copy takes time. The extra time keeps honest relaying within the limit.
 */
export const workPerMessageMs: Milliseconds = 1

/**
 * The extra processor time that this peer grants a member for each MiB of useful payload. Without the extra time, large
 * honest transfers would exceed this peer's limit on processor time per member (work-budget.ts).
 */
export const workPerMebibyteMs: Milliseconds = 30

/**
 * How often one member may download files from this peer without a penalty. Further downloads are charged to the
 * member's budget of processor time (work-budget.ts), which slows the member down.
 */
export const fileAllowance: Allowance = { atOnce: 8, perSecond: 1 / 60 }

/** The processor time allowed per second for decoding and answering mDNS packets. */
export const mdnsWorkPerSecondMs: Milliseconds = 20

/**
 * The estimated processor time for accepting one socket. This peer has a budget of processor time for the traffic from
 * each IP address (work-budget.ts). Each accepted socket takes this much from the budget.
 */
export const workPerSocketMs: Milliseconds = 1

/**
 * The CPU time, in milliseconds, that an IP address may cost and still count as quiet.
 *
 * Strangers at quiet addresses are served first. So a new peer can join during a flood from other addresses.
 */
export const quietAddressAllowance: Allowance = { atOnce: 200, perSecond: 0.25 }
