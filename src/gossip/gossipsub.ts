/**
 * Sets up gossipsub, which carries the members' signed announcements. peer/host/gossip-service.ts attaches it to the
 * members' connections, and peer/messages/gossip-topic.ts publishes on it.
 */
import {
  type GossipSub,
  type GossipSubComponents,
  type GossipsubOpts,
  gossipsub,
} from '@chainsafe/libp2p-gossipsub'
import { gossipHeartbeatMs, gossipHeartbeats, gossipTargets } from '../messaging/relay-times.ts'
import { sha256 } from '../util/digest.ts'

/**
 * Maximum size of a gossipsub frame in bytes. One frame can bundle many messages, so there is room for a hundred
 * payloads of 64 KiB. A larger frame is not read, and its stream is closed.
 */
export const maxGossipRpcBytes = 8 << 20

/**
 * Maximum number of bytes that gossipsub queues for a member that does not read. If more bytes wait,
 * gossipsub closes the stream, and the member gets the missed messages later.
 */
export const maxGossipQueueBytes = 16 << 20

/** @param openTopics the topics that this peer is subscribed to. Messages on all others are dropped */
export function createGossipsub(components: GossipSubComponents, openTopics: ReadonlySet<string>): GossipSub {
  return gossipsub(gossipsubOptions(openTopics))(components)
}

/**
 * Returns gossipsub's settings. All members are connected to each other, so a sender reaches them all itself, and
 * forwarding whole messages would only repeat them. So gossipsub keeps no mesh. A member only lists the ids of its new
 * messages to some others (IHAVE), who request the messages that they lack (IWANT).
 */
export function gossipsubOptions(openTopics: ReadonlySet<string>): Partial<GossipsubOpts> {
  return {
    // An announcement has its sender's signature, and the connection authenticates the relay.
    globalSignaturePolicy: 'StrictNoSign',
    D: 0,
    Dlo: 0,
    Dhi: 0,
    Dscore: 0,
    Dout: 0,
    Dlazy: gossipTargets,
    gossipFactor: 0,
    heartbeatInterval: gossipHeartbeatMs,
    mcacheGossip: gossipHeartbeats,
    // A member can stall for about 25 s before its connection closes. It must still get the messages that it requests.
    mcacheLength: 30,
    // floodsub is the older protocol. Peers that use only floodsub would receive every message and validate none.
    fallbackToFloodsub: false,
    // Publishing must not fail in two cases: no other peer is subscribed yet, or another peer has already relayed the
    // same message.
    allowPublishToZeroTopicPeers: true,
    ignoreDuplicatePublishError: true,
    // Send each own announcement directly to all connected members. Gossip brings the announcement to the other
    // members.
    floodPublish: true,
    // Encode it once for all of them.
    batchPublish: true,
    emitSelf: false,
    doPX: false,
    // Identifies a message by its content, so that the same announcement from two relays is one message.
    msgIdFn: ({ data }) => gossipMessageId(data),
    msgIdToStrFn: gossipIdToKey,
    dataTransform: {
      inboundTransform(topic, data) {
        if (!openTopics.has(topic)) throw new Error('this peer is not subscribed to the topic')
        return data
      },
      outboundTransform: (_, data) => data,
    },
    maxInboundDataLength: maxGossipRpcBytes,
    maxOutboundBufferSize: maxGossipQueueBytes,
    // Room for about 16 topics of 1 KiB each. A roster has only one topic.
    maxTopicBytesPerPeer: 16 * 1024,
    scoreParams: {
      // Many members may share an address, for example in a laboratory or on one machine.
      IPColocationFactorWeight: 0,
      // gossipsub would ignore a busy member after three late answers. work-budget.ts limits what a member can cost.
      behaviourPenaltyWeight: 0,
    },
  }
}

/** The length of a message id. A collision of ids takes about 2^80 hashes. */
export const messageIdBytes = 20

export const gossipMessageId = (data: Uint8Array): Uint8Array => sha256(data).slice(0, messageIdBytes)

/** Returns the key under which gossipsub remembers the message `id`. */
export const gossipIdToKey = (id: Uint8Array): string =>
  Buffer.from(id.buffer, id.byteOffset, id.byteLength).toString('latin1')

/** Returns the key under which gossipsub remembers that it has seen the message `data`. */
export function seenKeyOf(data: Uint8Array): string {
  return gossipIdToKey(gossipMessageId(data))
}
