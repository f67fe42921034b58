/** Limits on the streams of one connection. */
import { maxServedRequests } from './pulls.ts'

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

/** Maximum size in bytes of a frame's length prefix, which is a varint. */
export const maxLengthBytes = 4

/** Maximum number of protocol names that a peer may try when it negotiates a new stream. gossipsub tries four. */
export const maxProposals = 16

/**
 * Maximum number of pull streams on one connection. This is more than `maxServedRequests`, so that this peer
 * can still answer `busy` to further requests.
 */
export const maxPullStreams = 2 * maxServedRequests + 16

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

/**
 * How many streams a connection may have open for each kind of request below:
 * - exchanging roster changes;
 * - downloading a file;
 * - checking whether two processes use the same identity key.
 */
export const maxCallStreams = 8

/**
 * Maximum number of streams on one connection, counted over all protocols. Admitted circuits and requests to a mirror do not count.
 *
 * It also replaces libp2p's limit of 10 streams while a connection is being set up (`maxEarlyStreams`). A member that
 * reconnects may need more than 10 at once, to ask for missed messages.
 */
export const maxStreamsPerConnection = 256

if (maxPullStreams + maxDirectStreams + maxDatagramStreams + maxHelloStreams > maxStreamsPerConnection)
  throw new Error('maxStreamsPerConnection must allow for the streams of all protocols')
