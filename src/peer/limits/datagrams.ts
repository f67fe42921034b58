/** Limits on UDP datagrams. */
import type { Milliseconds } from '../../messaging/mesh.ts'
import type { Allowance } from './allowance.ts'

/**
 * Maximum number of datagram bytes per second that all other members together send to one member. Each sender
 * has an equal share, because senders do not see each other's traffic. A receiver that cannot keep up loses
 * datagrams: one thread needs about 50 us to receive, decrypt and check a datagram of 1,200 bytes.
 */
export const datagramBytesPerSecond = 16 << 20

/**
 * The size in bytes of a UDP socket's receive buffer: enough for a quarter of a second of traffic. Linux caps it at a
 * few hundred KiB unless net.core.rmem_max is raised.
 */
export const datagramBufferBytes = 4 << 20

/**
 * Maximum number of datagram bytes that may wait in a UDP socket to be sent. If more bytes wait, this peer
 * pauses sending.
 */
export const maxDatagramBacklogBytes = 1 << 20

/** This peer revokes a sender's datagram key after this many faulty datagrams. Honest members send no faulty ones. */
export const maxDatagramFaults = 64

/** The rate limit, in bytes, for useless (invalid, repeated or outdated) datagrams on one UDP socket. */
export const uselessDatagramAllowance: Allowance = { atOnce: 32 << 20, perSecond: 4 << 20 }

/**
 * The rate limit `uselessDatagramAllowance` counts each datagram as at least this many bytes, because even an empty one
 * takes time to read.
 */
export const minDatagramCostBytes = 8 << 10

/** How long a UDP socket stays closed after it has received too many useless datagrams. */
export const datagramPauseMs: Milliseconds = 1_000
