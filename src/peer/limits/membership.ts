/** Limits on the size of a swarm, on admission and on changes of the roster. */
import type { Milliseconds } from '../../messaging/mesh.ts'

/**
 * Maximum number of members of a swarm. This limits the size of the roster that a joiner has to read. The
 * protocols would allow more members.
 */
export const maxMembers = 256

/**
 * Maximum number of characters of a swarm's description. A usual description has two thousand characters, and
 * 60 more for each listed peer. The limit has room for the names of 20,000 genes, and fits `maxAdmissionAnswerBytes`.
 *
 * The description holds the signed settings, with the founder's columns and classes. If it is too long, the founder
 * does not start.
 */
export const maxDescriptionLength = 512 * 1024

/** The pause after the first failed attempt to join a swarm. The pause doubles after each further attempt. */
export const firstJoinPauseMs: Milliseconds = 1_000

/** The longest pause between two attempts to join a swarm. */
export const lastJoinPauseMs: Milliseconds = 30_000

/** Maximum size of a request for admission, in bytes. It has room for `maxAddresses` addresses. */
export const maxAdmissionRequestBytes = 4 * 1024

/** How long a stranger may take to send its request for admission. */
export const admissionRequestTimeoutMs: Milliseconds = 10_000

/** How long a stranger may keep its stream open after the final answer to its request for admission. */
export const admissionCloseTimeoutMs: Milliseconds = 1_000

/**
 * Maximum size in bytes of the answer that a joining peer receives. It has room for the largest roster: 256 members,
 * each with 8 addresses of 256 bytes and 128 bytes of other data.
 */
export const maxAdmissionAnswerBytes = 1024 * 1024

/**
 * Maximum number of roster changes in one run. Every member stores all changes, and a new member verifies them all.
 *
 * A further change fails with DAEMON_BAD_CHANGE, like a vote beyond `maxOpenVotes`.
 */
export const maxRosterChanges = 1024

/** Maximum number of undecided roster changes that one member may vote for at a time. */
export const maxOpenVotes = 16

/**
 * Maximum size of a roster change in bytes. There is room for the signatures of `maxMembers` members that approve it,
 * and for the ids of `maxRosterChanges` earlier changes.
 */
export const maxChangeBytes = 128 * 1024

/** The longest pause between a peer's requests to join a running swarm, while the members vote on admitting it. */
export const candidatePauseMs: Milliseconds = 4_000
