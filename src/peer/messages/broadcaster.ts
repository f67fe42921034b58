/**
 * Announces messages: by gossip if they are for all members, otherwise over direct streams. A member that reconnects
 * gets all announcements that it missed.
 */
import type { PeerId } from '../../mesh/mesh.ts'
import type { Outbox } from '../../mesh/outbox.ts'
import { parseTag } from '../../mesh/tag.ts'
import type { MemberStreams } from '../host/member-streams.ts'
import type { Presence } from '../host/presence.ts'
import { catchUpRetryMs } from '../limits.ts'
import { announcementOf, type Publication, type PublicationStore, type Publisher } from './publications.ts'

/**
 * When an announcement is resent or relayed, a payload of up to this many bytes goes with it. Sending so few bytes is cheaper than
 * making the receiver pull them.
 */
const tinyPayloadBytes = 256

export interface BroadcasterOptions {
  readonly self: PeerId
  readonly inlineLimit: number
  readonly streams: MemberStreams
  readonly presence: Presence
  readonly outbox: Outbox
  readonly publications: PublicationStore
  readonly publisher: Publisher
  /** Publishes an announcement by gossip. Resolves to the peers to which gossip sent the announcement. */
  readonly gossip: (announcement: Uint8Array) => Promise<ReadonlySet<PeerId>>
  readonly signal: AbortSignal
}

export class Broadcaster {
  readonly #options: BroadcasterOptions
  /** The publications that wait to be sent, by recipient. A queue exists only while a send to its member is running. */
  readonly #queues = new Map<PeerId, Publication[]>()
  /**
   * The members to which `catchUp` is sending missed announcements. Prevents two concurrent runs for one member. The
   * value is true if `catchUp` was called again meanwhile, so the run must repeat.
   */
  readonly #catchingUp = new Map<PeerId, boolean>()

  constructor(options: BroadcasterOptions) {
    this.#options = options
  }

  /**
   * Announces a publication to all connected members: by gossip, and directly to members that gossip does not reach
   * yet.
   */
  async sendToAll(publication: Publication): Promise<void> {
    const { self, presence, gossip } = this.#options
    const reached = await gossip(this.#encode(publication))
    for (const peer of presence.present)
      if (peer !== self && !reached.has(peer)) void this.#sendToOne(peer, publication)
  }

  /**
   * Announces a publication directly to some members. Members that are away get the announcement when they return
   * (`catchUp`).
   */
  sendTo(publication: Publication, recipients: readonly PeerId[]): void {
    const { self, presence } = this.#options
    for (const peer of recipients)
      if (peer !== self && presence.present.has(peer)) void this.#sendToOne(peer, publication)
  }

  /**
   * Sends `peer` all announcements that it may have missed. Tries again until the peer has accepted all of them or
   * disconnects.
   */
  async catchUp(peer: PeerId): Promise<void> {
    const { streams, presence, signal } = this.#options
    const isRunning = this.#catchingUp.has(peer)
    this.#catchingUp.set(peer, isRunning)
    if (isRunning) return
    try {
      while (!signal.aborted && presence.present.has(peer)) {
        this.#catchingUp.set(peer, false)
        const missed = await this.#missedBy(peer)
        const isSent = missed.length === 0 || (await streams.send(peer, missed))
        if (isSent && this.#catchingUp.get(peer) === false) return
        if (!isSent) await presence.pause(catchUpRetryMs, signal)
      }
    } finally {
      this.#catchingUp.delete(peer)
    }
  }

  /**
   * Announces a publication to `peer` over a direct stream.
   *
   * Only one stream to `peer` is in use at a time. Publications that come in meanwhile are queued, and then sent
   * together over the next stream.
   */
  async #sendToOne(peer: PeerId, publication: Publication): Promise<void> {
    const { streams } = this.#options
    const open = this.#queues.get(peer)
    if (open !== undefined) {
      open.push(publication)
      return
    }
    const queue = [publication]
    this.#queues.set(peer, queue)
    let isSent = true
    // The iterator encodes each announcement only when the stream has room for it.
    while (isSent && queue.length > 0)
      isSent = await streams.send(
        peer,
        queue
          .splice(0)
          .values()
          .map((next) => this.#encode(next)),
      )
    this.#queues.delete(peer)
    if (!isSent) await this.catchUp(peer)
  }

  /**
   * Returns the announcements that the member `peer` may have missed. They cover:
   * - our own messages to that member;
   * - the messages that other members sent to everyone.
   *
   * To save bandwidth, an announcement carries its payload only if the payload is tiny. The member pulls any larger
   * payload that it lacks.
   */
  async #missedBy(peer: PeerId): Promise<readonly Uint8Array[]> {
    const { self, outbox, publications, publisher, inlineLimit } = this.#options
    const missed: Publication[] = []
    for (const { tag: text, payload } of [...outbox.publishedTo(peer)]) {
      const tag = parseTag(text)
      if (tag !== undefined) missed.push(await publisher.publish(tag, payload))
    }
    for (const publication of publications.forAll())
      if (publication.envelope.from !== self && publication.envelope.from !== peer) missed.push(publication)
    return missed.map((publication) => announcementOf(publication, Math.min(inlineLimit, tinyPayloadBytes)))
  }

  /** Most members already have a message that this peer relays. So they get only a tiny payload unasked. */
  #encode(publication: Publication): Uint8Array {
    const { self, inlineLimit } = this.#options
    const isOwn = publication.envelope.from === self
    return announcementOf(publication, isOwn ? inlineLimit : Math.min(inlineLimit, tinyPayloadBytes))
  }
}
