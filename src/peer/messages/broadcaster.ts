/**
 * Announces messages: by gossip if they are for all members, otherwise over direct streams. A member that reconnects
 * gets all announcements that it missed.
 *
 * In a small swarm, a peer sends the messages of third members unasked, which is fastest. In a large one, it only offers
 * them, so that its traffic grows linearly with n.
 */
import type { PeerId } from '../../messaging/mesh.ts'
import type { Outbox } from '../../messaging/outbox.ts'
import { isLargeSwarm } from '../../messaging/relay-times.ts'
import { parseTag } from '../../messaging/tag.ts'
import type { MemberStreams } from '../host/member-streams.ts'
import type { Presence } from '../host/presence.ts'
import { catchUpRetryMs } from '../limits/gossip.ts'
import type { Inventories } from './inventory.ts'
import { announcementOf, type Publication, type PublicationStore, type Publisher } from './publications.ts'
import { RepeatedSends } from './repeated-sends.ts'

/**
 * When an announcement is resent or relayed, a payload of up to this many bytes goes with it. Sending so few bytes is cheaper than
 * making the receiver pull them.
 */
const tinyPayloadBytes = 256

export interface BroadcasterOptions {
  readonly self: PeerId
  readonly memberCount: number
  readonly inlineLimit: number
  readonly streams: MemberStreams
  readonly presence: Presence
  readonly outbox: Outbox
  readonly publications: PublicationStore
  readonly publisher: Publisher
  readonly inventories: Inventories
  /** Publishes an announcement by gossip. Resolves to the peers to which gossip sent the announcement. */
  readonly gossip: (announcement: Uint8Array) => Promise<ReadonlySet<PeerId>>
  /** Lets gossip list an announcement to other members, who request it if they lack it. */
  readonly list: (announcement: Uint8Array) => void
  readonly signal: AbortSignal
}

export class Broadcaster {
  readonly #options: BroadcasterOptions
  /** The publications that wait to be sent, by recipient. A queue exists only while a send to its member is running. */
  readonly #queues = new Map<PeerId, Publication[]>()
  readonly #resends: RepeatedSends
  /** Inventories are sent separately, so that this peer's own messages never wait for its turn. */
  readonly #offers: RepeatedSends

  constructor(options: BroadcasterOptions) {
    const { memberCount, presence, signal } = options
    const common = { memberCount, presence, signal, pauseMs: catchUpRetryMs }
    this.#options = options
    this.#resends = new RepeatedSends({ ...common, attempt: (peer) => this.#sendMissed(peer) })
    this.#offers = new RepeatedSends({ ...common, attempt: (peer) => this.#offer(peer) })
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

  /** Passes on a message for all members that did not come by gossip, because its origin may have sent it to few. */
  relay(publication: Publication): void {
    const { memberCount, inlineLimit, list } = this.#options
    // With its payload, the announcement has the same id as the origin's own, so members that have it request nothing.
    if (isLargeSwarm(memberCount)) list(announcementOf(publication, inlineLimit))
    else void this.sendToAll(publication)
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
  catchUp(peer: PeerId): Promise<void> {
    return this.#resends.send(peer)
  }

  async #sendMissed(peer: PeerId): Promise<boolean> {
    const isLarge = isLargeSwarm(this.#options.memberCount)
    const own = await this.#publishedTo(peer)
    const isSent = await this.#resend(peer, isLarge ? own : [...own, ...this.#ofThirdMembers(peer)])
    if (isSent && isLarge) void this.#offers.send(peer)
    return isSent
  }

  /** Sends `peer` the messages of third members that it lacks. */
  async #offer(peer: PeerId): Promise<boolean> {
    const { streams, inventories } = this.#options
    const connection = streams.connection(peer)
    return connection !== undefined && inventories.offer(connection, (wanted) => this.#resend(peer, wanted))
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
   * Sends announcements again, and returns whether that succeeded. To save bandwidth, an announcement carries its payload
   * only if the payload is tiny. The member pulls any larger payload that it lacks.
   */
  async #resend(peer: PeerId, missed: readonly Publication[]): Promise<boolean> {
    const { streams, inlineLimit } = this.#options
    const encode = (next: Publication) => announcementOf(next, Math.min(inlineLimit, tinyPayloadBytes))
    return missed.length === 0 || streams.send(peer, missed.values().map(encode))
  }

  /** This peer's own messages to `peer`. */
  async #publishedTo(peer: PeerId): Promise<readonly Publication[]> {
    const { outbox, publisher } = this.#options
    const own: Publication[] = []
    for (const { tag: text, payload } of [...outbox.publishedTo(peer)]) {
      const tag = parseTag(text)
      if (tag !== undefined) own.push(await publisher.publish(tag, payload))
    }
    return own
  }

  /** The messages that members other than this peer and `peer` have sent to everyone. */
  #ofThirdMembers(peer: PeerId): readonly Publication[] {
    const { self, publications } = this.#options
    return [...publications.forAll()].filter(
      ({ envelope }) => envelope.from !== self && envelope.from !== peer,
    )
  }

  /** Most members already have a message that this peer relays. So they get only a tiny payload unasked. */
  #encode(publication: Publication): Uint8Array {
    const { self, inlineLimit } = this.#options
    const isOwn = publication.envelope.from === self
    return announcementOf(publication, isOwn ? inlineLimit : Math.min(inlineLimit, tinyPayloadBytes))
  }
}
