/** Limits on the number and the traffic of connections. A stranger is a peer that is not a member of the swarm. */
import type { Milliseconds } from '../../messaging/mesh.ts'
import type { Allowance } from './allowance.ts'
import { maxMembers } from './membership.ts'

/** Limits on connections. */
export interface HostLimits {
  /**
   * How long a connection may take from its first byte to the end of the Noise and yamux handshakes.
   * @default 5,000 ms
   */
  readonly handshakeTimeoutMs: Milliseconds
  /**
   * How long a stranger may stay connected without asking for admission.
   * @default 10,000 ms
   */
  readonly strangerIdleMs: Milliseconds
  /**
   * How long a newly connected stranger is safe from being disconnected to make room for another stranger.
   * @default 1,000 ms
   */
  readonly strangerGraceMs: Milliseconds
  /**
   * How often this peer checks that it has a gossip stream to a connected member. Without one, it retries the setup.
   * @default 3,000 ms
   */
  readonly gossipTimeoutMs: Milliseconds
  /**
   * The CPU time per second that this peer is willing to spend on one member's traffic. Useful traffic earns the
   * member extra time. All strangers share one budget of the same size (work-budget.ts).
   *
   * One stranger's address may use half of that budget. Members' IP addresses do not count towards it, also after a
   * restart. So a stranger that shares a member's address can delay that member's next connection.
   * @default 100 ms
   */
  readonly workPerSecondMs: Milliseconds
}

export const defaultHostLimits: HostLimits = {
  handshakeTimeoutMs: 5_000,
  strangerIdleMs: 10_000,
  strangerGraceMs: 1_000,
  gossipTimeoutMs: 3_000,
  workPerSecondMs: 100,
}

/** If more bytes than this wait in one buffer of a connection, this peer closes the connection. */
export const maxUnsentBytes = 32 << 20

/**
 * Maximum number of connections that all strangers together may have to this peer.
 *
 * Listed peers and joiners that have a place do not count. The next stranger replaces the oldest one after
 * `strangerGraceMs`, and is otherwise refused with PEER_TOO_MANY_STRANGERS.
 */
export const maxStrangers = 16

/**
 * Maximum number of inbound connections of one member. A member can have several at once, because two members
 * can dial each other at the same time, and dial again while old connections are closing.
 *
 * Beyond the limit, the oldest is closed with PEER_TOO_MANY_CONNECTIONS.
 */
export const maxConnectionsPerMember = 4

/**
 * How often a member may move its downloads from one open connection to another, as it does after simultaneous dials.
 * After that, this peer closes the connection that the member leaves (upload-shares.ts).
 */
export const connectionChangeAllowance: Allowance = { atOnce: 2, perSecond: 1 / 600 }

/** Maximum number of connections of this peer: two for each member, and `maxStrangers` for strangers. */
export const maxConnections = 2 * maxMembers + maxStrangers

/**
 * Maximum number of incoming connections whose handshake is still in progress. At the limit, this peer finds the IP
 * address with the most such connections, and closes one of them.
 */
export const maxPendingHandshakes = 64

/**
 * Maximum number of new connections per second from one host. With libp2p's default of 5, a swarm on one
 * machine, or behind one address, could not start all its peers at once.
 */
export const maxConnectionsPerSecondPerHost = 64

/** The resources that one connection may use. This peer closes a connection that uses more. */
export interface PeerAllowance {
  /** The rate limit for streams that the other peer opens. Each stream costs this peer up to half a millisecond. */
  readonly streams: Allowance
  /** The rate limit for yamux pings. */
  readonly pings: Allowance
  /** The rate limit for received bytes, counted after decryption. */
  readonly bytes: Allowance
}

/**
 * The rate limits for a member's connection. They are enough for an honest member, which keeps at most a hundred
 * requests open and then waits for an answer before it sends another.
 */
export const memberAllowance: PeerAllowance = {
  streams: { atOnce: 1_024, perSecond: 512 },
  pings: { atOnce: 16, perSecond: 1 },
  bytes: { atOnce: Number.POSITIVE_INFINITY, perSecond: 0 },
}

/**
 * The rate limits for a stranger's connection. They allow much more than a request to join needs, because members also
 * count as strangers until this peer has received the roster.
 */
export const strangerAllowance: PeerAllowance = {
  streams: { atOnce: 256, perSecond: 4 },
  pings: { atOnce: 16, perSecond: 1 },
  bytes: { atOnce: 1 << 20, perSecond: 4_096 },
}

/**
 * The limit on streams opened by strangers. All strangers share it, so their total cost does not grow with their
 * number.
 */
export const allStrangersAllowance: Allowance = { atOnce: 512, perSecond: 64 }
