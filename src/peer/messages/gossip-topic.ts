/**
 * The swarm's gossipsub topic. This module publishes announcements, and validates incoming announcements
 * before gossipsub relays them.
 */
import { type SubscriptionChangeData, TopicValidatorResult } from '@chainsafe/libp2p-gossipsub'
import type { ValidationEffects } from '../../gossip/validate.ts'
import { topicOf } from '../../gossip/wire.ts'
import type { PeerId } from '../../mesh/mesh.ts'
import { meshPeersOf } from '../base/internals.ts'
import { hasGossipStream } from '../host/gossipsub.ts'
import type { Host } from '../host/host.ts'

export interface GossipTopicOptions {
  readonly host: Host
  readonly rosterDigest: Uint8Array
  /** Handles an announcement from `relay`, and returns what gossipsub should do with it. */
  readonly handle: (announcement: Uint8Array, relay: PeerId) => ValidationEffects['gossip']
  /**
   * Called when a new subscriber may have missed messages:
   * - when it subscribes to the topic;
   * - again when gossipsub starts relaying to it, if that happens later.
   */
  readonly onSubscribed: (peer: PeerId) => void
}

const gossipsubResults = {
  accept: TopicValidatorResult.Accept,
  ignore: TopicValidatorResult.Ignore,
  reject: TopicValidatorResult.Reject,
} as const satisfies Record<ValidationEffects['gossip'], TopicValidatorResult>

export class GossipTopic {
  readonly #host: Host
  readonly #topic: string
  readonly #onSubscribed: (peer: PeerId) => void
  /**
   * The subscribers to which gossipsub does not relay yet. gossipsub relays only to some subscribers, and revises its
   * choice periodically.
   *
   * These subscribers can miss messages. So when gossipsub starts relaying to one of them, `onSubscribed` is called to
   * send it the missed messages.
   */
  readonly #ungrafted = new Set<PeerId>()

  constructor({ host, rosterDigest, handle, onSubscribed }: GossipTopicOptions) {
    this.#host = host
    this.#topic = topicOf(rosterDigest)
    this.#onSubscribed = onSubscribed
    const { gossip } = host.node.services
    host.openTopics.add(this.#topic)
    gossip.topicValidators.set(
      this.#topic,
      (relay, message) => gossipsubResults[handle(message.data, relay.toString())],
    )
    gossip.addEventListener('subscription-change', this.#onChange)
    gossip.addEventListener('gossipsub:heartbeat', this.#onHeartbeat)
    gossip.subscribe(this.#topic)
  }

  /**
   * Publishes an announcement. Resolves to the peers to which gossipsub sent the announcement over an open stream.
   */
  async publish(announcement: Uint8Array): Promise<ReadonlySet<PeerId>> {
    const { recipients } = await this.#host.node.services.gossip.publish(this.#topic, announcement)
    const reached = recipients.filter((peer) => hasGossipStream(this.#host.node, peer))
    return new Set(reached.map((peer) => peer.toString()))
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
    if (!this.#grafted().includes(peer)) this.#ungrafted.add(peer)
    this.#onSubscribed(peer)
  }

  readonly #onHeartbeat = (): void => {
    for (const peer of this.#grafted()) if (this.#ungrafted.delete(peer)) this.#onSubscribed(peer)
  }

  #grafted(): readonly PeerId[] {
    return meshPeersOf(this.#host.node.services.gossip, this.#topic)
  }
}
