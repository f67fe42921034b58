/**
 * The swarm's gossipsub topic. This module publishes announcements, and validates incoming announcements
 * before gossipsub relays them.
 */
import { type SubscriptionChangeData, TopicValidatorResult } from '@chainsafe/libp2p-gossipsub'
import type { PeerId as Libp2pPeerId } from '@libp2p/interface'
import { decodeAnnouncement, encodeAnnouncement, maxAnnouncementBytes } from '../../gossip/announcement.ts'
import { gossipIdToKey, gossipMessageId, seenKeyOf } from '../../gossip/gossipsub.ts'
import type { ValidationEffects } from '../../gossip/validate.ts'
import { topicOf } from '../../gossip/wire.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { cachedMessagesOf, cacheForListing, forgetSeen, gossipToOne, markSeen } from '../base/internals.ts'
import { stretchFactor } from '../base/stretch-factor.ts'
import { hasGossipStream } from '../host/gossip-streams.ts'
import type { Host } from '../host/host.ts'
import { maxCachedGossipBytes, maxListedIds } from '../limits/gossip.ts'

export interface GossipTopicOptions {
  readonly host: Host
  readonly rosterDigest: Uint8Array
  /**
   * Handles an announcement from `relay`, and returns what gossipsub should do with it. Calls `onPostponed` if it may
   * accept the dropped announcement at a later step.
   */
  readonly handle: (
    announcement: Uint8Array,
    relay: PeerId,
    onPostponed: () => void,
  ) => ValidationEffects['gossip']
  /**
   * Called when a new subscriber may have missed messages:
   * - when it subscribes to the topic;
   * - again when gossipsub has a stream to it, if that happens later.
   */
  readonly onSubscribed: (peer: PeerId) => void
  /**
   * Called once a heartbeat, and less often in a large swarm, with one of the connected members that lack the topic, each in turn. Gossip neither reaches
   * such a member nor hears from it. It runs version 0.1 of medoid, or has just connected.
   */
  readonly onUnsubscribed: (peer: PeerId) => void
  /** The members that are connected, this peer included. */
  readonly present: () => ReadonlySet<PeerId>
}

const gossipsubResults = {
  accept: TopicValidatorResult.Accept,
  ignore: TopicValidatorResult.Ignore,
  reject: TopicValidatorResult.Reject,
} as const satisfies Record<ValidationEffects['gossip'], TopicValidatorResult>

export class GossipTopic {
  readonly #host: Host
  readonly #topic: string
  readonly #options: GossipTopicOptions
  /** The keys of the postponed announcements. gossipsub marks a message as seen before it is validated. */
  readonly #postponed = new Set<string>()
  #heartbeats = 0
  /**
   * The subscribers to which gossipsub has no stream yet. They miss the ids of new messages. So when the stream opens,
   * `onSubscribed` is called to send them the missed messages.
   */
  readonly #unreached = new Map<PeerId, Libp2pPeerId>()

  constructor(options: GossipTopicOptions) {
    const { host, rosterDigest, handle } = options
    this.#host = host
    this.#topic = topicOf(rosterDigest)
    this.#options = options
    const { gossip } = host.node.services
    host.openTopics.add(this.#topic)
    gossip.topicValidators.set(this.#topic, (relay, { data }) => {
      const result = handle(data, relay.toString(), () => this.#postpone(data))
      if (result === 'accept') this.#ignoreWithoutPayload(data)
      return gossipsubResults[result]
    })
    gossip.addEventListener('subscription-change', this.#onChange)
    gossip.addEventListener('gossipsub:heartbeat', this.#onHeartbeat)
    gossip.subscribe(this.#topic)
  }

  /**
   * Publishes an announcement. Resolves to the peers to which gossipsub sent the announcement over an open stream.
   */
  async publish(announcement: Uint8Array): Promise<ReadonlySet<PeerId>> {
    this.#ignoreWithoutPayload(announcement)
    const { recipients } = await this.#host.node.services.gossip.publish(this.#topic, announcement)
    const reached = recipients.filter((peer) => hasGossipStream(this.#host.node, peer))
    return new Set(reached.map((peer) => peer.toString()))
  }

  /** Lists an accepted announcement to other members, as if it had come by gossip. They request it if they lack it. */
  list(announcement: Uint8Array): void {
    const { gossip } = this.#host.node.services
    const id = gossipMessageId(announcement)
    cacheForListing(gossip, this.#topic, announcement, id, gossipIdToKey(id))
    markSeen(gossip, gossipIdToKey(id))
    this.#ignoreWithoutPayload(announcement)
  }

  /**
   * Keeps gossipsub from requesting the same announcement without its payload, which has another id. A member that has
   * caught up lists announcements in that form.
   */
  #ignoreWithoutPayload(announcement: Uint8Array): void {
    const { signed, inline } = decodeAnnouncement(announcement) ?? {}
    if (signed && inline) markSeen(this.#host.node.services.gossip, seenKeyOf(encodeAnnouncement(signed)))
  }

  /** Sends an announcement to some members only, as an attacker would. */
  sendTo(announcement: Uint8Array, recipients: readonly PeerId[]): void {
    const { self, node } = this.#host
    for (const peer of recipients)
      if (peer !== self) gossipToOne(node.services.gossip, peer, this.#topic, announcement)
  }

  /**
   * Lets gossipsub accept the postponed announcements again. Call it when the window moves. Any earlier, a member that
   * is behind would request each of them from every member that lists it.
   */
  forgetPostponed(): void {
    for (const key of this.#postponed) forgetSeen(this.#host.node.services.gossip, key)
    this.#postponed.clear()
  }

  #postpone(announcement: Uint8Array): void {
    if (this.#postponed.size >= maxListedIds) this.forgetPostponed()
    this.#postponed.add(seenKeyOf(announcement))
  }

  close(): void {
    const { gossip } = this.#host.node.services
    gossip.removeEventListener('subscription-change', this.#onChange)
    gossip.removeEventListener('gossipsub:heartbeat', this.#onHeartbeat)
    gossip.topicValidators.delete(this.#topic)
    this.#host.openTopics.delete(this.#topic)
    gossip.unsubscribe(this.#topic)
  }

  readonly #onChange = ({ detail }: CustomEvent<SubscriptionChangeData>): void => {
    const hasSubscribed = detail.subscriptions.some(
      ({ topic, subscribe }) => topic === this.#topic && subscribe,
    )
    if (!hasSubscribed) return
    const peer = detail.peerId.toString()
    if (!hasGossipStream(this.#host.node, detail.peerId)) this.#unreached.set(peer, detail.peerId)
    this.#options.onSubscribed(peer)
  }

  readonly #onHeartbeat = (): void => {
    const { node } = this.#host
    for (const [peer, id] of this.#unreached)
      if (hasGossipStream(node, id) && this.#unreached.delete(peer)) this.#options.onSubscribed(peer)
    dropOldPayloads(cachedMessagesOf(node.services.gossip))
    const turn = this.#heartbeats++ / stretchFactor(this.#options.present().size - 1)
    if (!Number.isInteger(turn)) return
    const subscribed = new Set([
      this.#host.self,
      ...node.services.gossip.getSubscribers(this.#topic).map(String),
    ])
    const unsubscribed = [...this.#options.present()].filter((peer) => !subscribed.has(peer)).sort()
    const next = unsubscribed[turn % unsubscribed.length]
    if (next !== undefined) this.#options.onUnsubscribed(next)
  }
}

/** Keeps the payloads of the newest `messages`, up to `maxCachedGossipBytes`, and removes the others. */
function dropOldPayloads(messages: readonly { data: Uint8Array }[]): void {
  let bytes = 0
  for (const message of messages.toReversed()) {
    if (message.data.byteLength <= maxAnnouncementBytes(0)) continue
    bytes += message.data.byteLength
    const announcement = bytes > maxCachedGossipBytes ? decodeAnnouncement(message.data) : undefined
    if (announcement !== undefined) message.data = encodeAnnouncement(announcement.signed)
  }
}
