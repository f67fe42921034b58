/**
 * Limits on the resources that other peers can make this peer spend: connections, streams, memory and time. Operators
 * find an overview in docs/reference/LIMITS.md. The size limits of frames are defined in `gossip/`.
 *
 * A stranger is a peer that is not a member of the swarm.
 */
import { maxAnnouncementBytes } from '../gossip/announcement.ts'
import { chunkBytes } from '../gossip/chunks.ts'
import type { Milliseconds } from '../messaging/mesh.ts'
import { peerError } from './errors.ts'

/**
 * Limits on the exchange of messages. Only `inlineLimit` can be set in a swarm file, where it is called
 * `limits.inlineBytes`.
 */
export interface WireLimits {
  /**
   * The size of the largest payload that travels inside its announcement. Larger payloads are pulled separately.
   *
   * A pull costs a stream and a round trip. But it can resume at another member, and can write to disk.
   * @default 65,536 bytes
   */
  readonly inlineLimit: number
  /**
   * How long this peer waits for a payload from one member before it also asks the next. The wait doubles after each
   * slow member, to avoid many parallel downloads of one payload.
   *
   * By default, three slow attackers in a row delay a payload by
   * 250 + 500 + 1,000 ms. In general, k attackers delay it by (2^k - 1) * `headStartMs`.
   * @default 250 ms
   */
  readonly headStartMs: Milliseconds
  /**
   * If a member sends no byte of a requested payload for this long, this peer asks another member. Nobody is blamed.
   * @default 2,000 ms
   */
  readonly stallTimeoutMs: Milliseconds
  /**
   * Initial timeout for one chunk of a pull, so that a deliberately slow member cannot delay this peer for long. A
   * timeout ends the pull without blaming anyone. If no member delivers the payload, this peer retries with twice the
   * timeout, so pulls over slow connections eventually succeed.
   * @default 4,000 ms
   */
  readonly chunkTimeoutMs: Milliseconds
  /**
   * The time limit for another peer to do any one of these:
   * - send a complete request;
   * - send the next frame on a stream of announcements;
   * - accept the next piece of data from this peer.
   * @default 10,000 ms
   */
  readonly frameTimeoutMs: Milliseconds
}

export const defaultWireLimits: WireLimits = {
  inlineLimit: 64 * 1024,
  headStartMs: 250,
  stallTimeoutMs: 2_000,
  chunkTimeoutMs: 4_000,
  frameTimeoutMs: 10_000,
}

/**
 * The factor by which the two timeouts above grow while no other member sends faster.
 *
 * The fastest pull of a payload may take this many times `stallTimeoutMs` and `chunkTimeoutMs`. Other members are asked
 * meanwhile. On a slow line, ending it would only discard the bytes on their way, and ask for them again. For the
 * same reason, a server waits this many times `frameTimeoutMs` for room for its next piece.
 */
export const maxPullTimeouts = 15

/** Throws PEER_BAD_LIMITS if the limits contradict each other. */
export function checkLimits(limits: WireLimits): void {
  const { inlineLimit, headStartMs, stallTimeoutMs, chunkTimeoutMs, frameTimeoutMs } = limits
  const error = (reason: string) => peerError({ code: 'PEER_BAD_LIMITS', reason })
  if (!Number.isInteger(inlineLimit) || inlineLimit < 0) throw error('inlineLimit must be a number of bytes')
  if (maxAnnouncementBytes(inlineLimit) > chunkBytes)
    throw error(`an announcement with ${inlineLimit} inline bytes is larger than a chunk`)
  if (!(headStartMs > 0)) throw error('headStartMs must be positive')
  if (!(stallTimeoutMs > 0)) throw error('stallTimeoutMs must be positive')
  if (!(chunkTimeoutMs >= stallTimeoutMs)) throw error('chunkTimeoutMs must be at least stallTimeoutMs')
  if (!(frameTimeoutMs > 0)) throw error('frameTimeoutMs must be positive')
}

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

/**
 * The most unused CPU time that a peer can accumulate.
 *
 * This peer gives each other peer a budget of processor time (work-budget.ts). Unused time accumulates up to this cap,
 * which is enough for a burst of about a hundred handshakes.
 *
 * All strangers together may accumulate twice as much.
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

/** Maximum size of a UPnP router's answer. The longest normal answer, the device description, has a few KiB. */
export const maxRouterAnswerBytes = 128 * 1024

/**
 * How many answers this peer follows up when it searches for a UPnP router. The limit is needed because anybody in the
 * local network can answer.
 */
export const maxRouterCandidates = 16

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

/**
 * The maximum size of a yamux frame, equal to yamux's largest flow-control window. Without this limit, yamux would
 * buffer up to 4 GiB before checking a frame's length.
 */
export const maxYamuxFrameBytes = 16 << 20

/**
 * The flow-control window of a stream that is no download: how many bytes may be in flight to this peer. A larger
 * window would delay the pings that queue behind these bytes.
 */
export const maxStreamWindowBytes = 1 << 20

/**
 * The largest window for the downloads on one connection (line.ts). It allows 670 Mbit/s at a round trip of 200 ms.
 * A whole window can wait at the sender, so it must stay well below `maxUnsentBytes`, also that of earlier releases.
 */
export const maxDownloadWindowBytes = 16 << 20

/**
 * The backpressure threshold for payloads. This peer pauses sending a payload while its connection has more unsent
 * bytes than this.
 */
export const maxPayloadBacklogBytes = 8 << 20

/** If more bytes than this wait in one buffer of a connection, this peer closes the connection. */
export const maxUnsentBytes = 32 << 20

/**
 * Maximum number of members of a swarm. This limits the size of the roster that a joiner has to read. The
 * protocols would allow more members.
 */
export const maxMembers = 256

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

/** A rate limit (leaky bucket): it allows bursts of up to `atOnce` units, and `perSecond` units in the long run. */
export interface Allowance {
  readonly atOnce: number
  readonly perSecond: number
}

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

/** Maximum size in bytes of a frame's length prefix, which is a varint. */
export const maxLengthBytes = 4

/** Maximum number of protocol names that a peer may try when it negotiates a new stream. gossipsub tries four. */
export const maxProposals = 16

/**
 * Maximum number of pull requests that one member may have open at this peer. Requests from `Mesh.ask` have a separate
 * limit of the same size.
 */
export const maxServedRequests = 64

/**
 * A payload is written to a stream in pieces of this many bytes. Flow control lets a stream send this much without
 * waiting for the receiver.
 */
export const pieceBytes = 256 * 1024

/**
 * Maximum number of unanswered pull requests from this peer to one member. It is half of what the member accepts. The
 * other half is a margin for finished requests whose streams are still closing.
 *
 * Requests from `Mesh.ask` have a separate limit of the same size.
 */
export const maxOpenRequests = maxServedRequests / 2

/**
 * Maximum number of pull streams on one connection. This is more than `maxServedRequests`, so that this peer
 * can still answer `busy` to further requests.
 */
export const maxPullStreams = 2 * maxServedRequests + 16

/**
 * Maximum number of requests that one member may have open at a mirror for the payloads of one origin. It sends one at
 * a time, but the previous stream may still be closing.
 */
export const maxMirrorRequests = 2

/** Like `maxMirrorRequests`, for a member's requests for an update that is not published yet (early-pulls.ts). */
export const maxEarlyRequests = 2

/** If a member sends more bytes of its update before the announcement, this peer discards them. */
export const maxEarlyBytes = 2 << 20

/** How many streams a connection may have open for direct announcements, which bypass gossip. */
export const maxDirectStreams = 32

/**
 * Members open a stream to agree on the key that encrypts their UDP datagrams. A connection may have this many such
 * streams. One is enough, but older ones may still be closing.
 */
export const maxDatagramStreams = 4

/**
 * Maximum number of hello streams on one connection. Few are needed, because a member sends its hellos one at a time.
 */
export const maxHelloStreams = 4

/** The size in bytes of the largest hello. */
export const maxHelloBytes = 4 * 1024

/** The size in bytes of a script's facts on the wire: 32 names, each with a digest and 16 numbers. */
export const maxStatedFactsBytes = 32 * 1024

/**
 * How many metrics a member may publish besides loss and accuracy. Each is a column of the table of results.
 *
 * Further names are left out, and the sender is warned.
 */
export const maxMetricNames = 32

/** Maximum size in bytes of a message sent by `--publish-metrics`. JSON may need 6 bytes for a character of a name. */
export const maxMetricsBytes = 32 * 1024

/** How long the end of a run waits for members to take the last message of `--publish-metrics`. */
export const metricsTimeoutMs = 3_000

/** How many of the last steps a note lists as missed. Totals cover the earlier ones. */
export const maxNotedSteps = 64

/** A note has fingerprints of this many models. A shorter split is usual after a lost update, and heals by itself. */
export const comparedRounds = 3

/** Maximum size of an attestation in bytes. It has up to 24 bytes for each range, and room for what a later release adds. */
export const maxAttestationBytes = 2048

/** How many ranges of lacking rounds an attestation lists. A member's own journal keeps earlier ones too. */
export const maxAttestedRanges = 32

/** The least time that a resuming member waits for each attestation. It covers a round trip between continents. */
export const minAttestationGraceMs: Milliseconds = 500

/** The most that a silent member delays each stage of a state transfer, unless its answer could change the model. */
export const maxAttestationGraceMs: Milliseconds = 2_500

/** Maximum size of a note in bytes. It has two lists of steps, with up to 22 bytes for each. */
export const maxNoteBytes = 4096

/** Maximum size of a start note in bytes. It lists at most all members, with 55 bytes for each. */
export const maxStartNoteBytes = 16_384

/** Maximum size of a member's signed statement. It has room for the longest description and all ranges of rounds. */
export const maxStatementBytes = 2_000_000

/** How many ranges of rounds a statement lists, for all members together. Totals cover the earlier ones. */
export const maxRecordedRanges = 32_768

/**
 * How long a finished member waits for the statements of the last f members.
 *
 * The wait begins once n - f statements have arrived. After it, the record lacks the others.
 */
export const statementGraceMs: Milliseconds = 2_000

/** How often a peer looks for notes that have changed. With fast steps, one note then covers many. */
export const notePauseMs = 1_000

/** The longest extension of a deadline that a member can vote for: a week. */
export const maxPatienceMs = 604_800_000

/**
 * Maximum number of streams on one connection, counted over all protocols. Admitted circuits and requests to a mirror do not count.
 *
 * It also replaces libp2p's limit of 10 streams while a connection is being set up (`maxEarlyStreams`). A member that
 * reconnects may need more than 10 at once, to ask for missed messages.
 */
export const maxStreamsPerConnection = 256

if (maxPullStreams + maxDirectStreams + maxDatagramStreams + maxHelloStreams > maxStreamsPerConnection)
  throw new Error('maxStreamsPerConnection must allow for the streams of all protocols')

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

/** The pause after the first failed attempt of a request. Each further pause is twice as long as the previous pause. */
export const firstPauseMs: Milliseconds = 50

/** The longest pause between two attempts of a request. */
export const lastPauseMs: Milliseconds = 2_000

/**
 * The maximum number of entries in the fault log. The log has at most one entry for each member and kind of fault. With
 * 256 members and fewer than 32 kinds, even the largest swarm stays below this limit.
 */
export const maxCountedFaults = 8192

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

/**
 * Maximum number of characters of a swarm's description. A usual description has two thousand characters, and
 * 60 more for each listed peer. The limit has room for the names of 20,000 genes, and fits `maxAdmissionAnswerBytes`.
 *
 * The description holds the signed settings, with the founder's columns and classes. If it is too long, the founder
 * does not start.
 */
export const maxDescriptionLength = 512 * 1024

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

/**
 * How many streams a connection may have open for each kind of request below:
 * - exchanging roster changes;
 * - downloading a file;
 * - checking whether two processes use the same identity key.
 */
export const maxCallStreams = 8

/**
 * The time limit for each frame of these exchanges between members:
 * - passing on roster changes;
 * - downloading a file;
 * - checking whether two processes use the same identity key.
 */
export const callTimeoutMs: Milliseconds = 30_000

/** The size of the frames in which a file is sent. Even at 20 kbit/s, a frame arrives within `callTimeoutMs`. */
export const fileFrameBytes = 64 * 1024
