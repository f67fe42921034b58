/** Limits on addresses, NAT traversal and WebSockets. */
import type { Allowance } from './allowance.ts'

/**
 * Maximum number of network addresses that one peer may advertise, for example when it asks to join.
 *
 * A peer with more addresses prefers its public ones.
 */
export const maxAddresses = 8

/**
 * How many addresses of a member are remembered. Those that it advertises must leave room for those of `--join`.
 *
 * Beyond that, the oldest is forgotten.
 */
export const maxKnownAddresses = 2 * maxAddresses

/**
 * Maximum number of addresses in an invitation. Also limits how many peers an mDNS search collects.
 *
 * Further addresses are ignored.
 */
export const maxInvitedAddresses = 12

/** Maximum size of a UPnP router's answer. The longest normal answer, the device description, has a few KiB. */
export const maxRouterAnswerBytes = 128 * 1024

/**
 * How many answers this peer follows up when it searches for a UPnP router. The limit is needed because anybody in the
 * local network can answer.
 */
export const maxRouterCandidates = 16

/** Maximum size in bytes of a message that sets up a relayed connection, NAT hole punching or a reachability test. */
export const maxControlMessageBytes = 1024

/**
 * Limits how often others can make this peer open a connection:
 * - Hole punching, which connects through a NAT, is counted for each member separately.
 * - Dial-backs, which test whether a peer is reachable, are counted for all peers together.
 */
export const dialRequestAllowance: Allowance = { atOnce: 8, perSecond: 0.5 }

/** Maximum size of a WebSocket message in bytes: enough for the largest frame of the encryption layer, Noise. */
export const maxWebSocketMessageBytes = 65 * 1024

/**
 * Protects against floods of WebSocket frames without data, such as pings. A connection is closed if it sends much more
 * overhead than data. The overhead may exceed the data by this many bytes plus `maxWebSocketMessageBytes`.
 */
export const webSocketOverheadBytes = 4 * 1024
