/**
 * The mesh over libp2p. It consists of these parts:
 *
 * - Sending: `Publisher` hashes and signs a payload. `Broadcaster` announces it: by gossip (`GossipTopic`) if it is for
 *   all members, or over direct streams (`MemberStreams`) if it is for selected members. A small payload travels inside
 *   the announcement.
 * - Receiving: `AnnouncementHandler` validates an announcement and delivers the payload. `Fetcher` pulls large payloads
 *   from members that have them (`pull-client.ts`).
 * - Requests: `PullServer` serves payloads and answers other members' requests. `AskClient` sends this peer's requests.
 * - Lossy messages for selected recipients travel as UDP datagrams (`Datagrams`).
 */

import { claimOf } from '../gossip/announcement.ts'
import { chunkBytes } from '../gossip/chunks.ts'
import type { AskRequest, PullRequest } from '../gossip/pull-frames.ts'
import { unsignedClaim } from '../gossip/validate.ts'
import { protocolId } from '../gossip/wire.ts'
import { deliveryOf } from '../messaging/delivery.ts'
import { meshError } from '../messaging/errors.ts'
import { verdictOf } from '../messaging/fault.ts'
import type { Evidence, MessageClaim } from '../messaging/inbox.ts'
import type {
  AskOptions,
  Delivery,
  Fault,
  Member,
  Mesh,
  PeerId,
  PublishOptions,
  Step,
  Tag,
  TagPattern,
} from '../messaging/mesh.ts'
import type { Offer } from '../messaging/outbox.ts'
import { formatTag } from '../messaging/tag.ts'
import { type BytesOrFile, loadBytes, type ScratchSpace, storeWithPauses } from '../util/stored-data.ts'
import { systemClock, systemRandom } from './base/system.ts'
import type { ByteCounts } from './base/traffic.ts'
import type { DatagramStatus } from './datagrams/datagrams.ts'
import { peerError } from './errors.ts'
import { directReceiver } from './host/member-streams.ts'
import {
  checkLimits,
  defaultWireLimits,
  maxEarlyRequests,
  maxMirrorRequests,
  type WireLimits,
} from './limits/pulls.ts'
import { maxCallStreams, maxDirectStreams, maxHelloStreams, maxPullStreams } from './limits/streams.ts'
import { CommittedPayload } from './messages/committed-payload.ts'
import { type FaultCount, FaultLog } from './messages/fault-log.ts'
import { GossipTopic } from './messages/gossip-topic.ts'
import type { Greeter } from './messages/greeter.ts'
import { createMeshParts, type Libp2pMeshOptions, type MeshParts } from './messages/mesh-parts.ts'
import { allowReading, announcementOf, mayRead, type Publication } from './messages/publications.ts'
import type { OutvotedPayloads } from './pull/outvoted-payloads.ts'
import { PackedChunks } from './pull/packed-chunks.ts'
import type { Payload } from './pull/payload.ts'
import type { PostponedPayloads } from './pull/postponed-payloads.ts'
import { RequestLimiter } from './pull/pull-client.ts'
import { type OwnMessage, PullServer } from './pull/pull-server.ts'

export interface TrafficCounters extends ByteCounts {
  /** The total time during which at least one pull was running, in either direction. */
  readonly transferMs: number
}

/**
 * Opens a mesh for one roster. To change the roster, close the mesh and open a new one. Rejects with
 * PEER_NOT_IN_ROSTER, PEER_FOREIGN_KEY or PEER_BAD_LIMITS.
 */
export async function createLibp2pMesh(options: Libp2pMeshOptions): Promise<Libp2pMesh> {
  const wire: WireLimits = { ...defaultWireLimits, ...options.wire }
  checkLimits(wire)
  const { host, roster } = options
  if (!roster.members.some(({ peer }) => peer === host.self))
    throw peerError({ code: 'PEER_NOT_IN_ROSTER', self: host.self })
  const mesh = new Libp2pMesh(options, wire)
  await mesh.open()
  return mesh
}

export class Libp2pMesh implements Mesh {
  readonly self: PeerId
  readonly members: readonly Member[]
  readonly clock = systemClock
  readonly random = systemRandom()
  readonly scratch: ScratchSpace | undefined
  readonly #options: Libp2pMeshOptions
  readonly #wire: WireLimits
  readonly #parts: MeshParts
  readonly #faults = new FaultLog()
  readonly #closing = new AbortController()
  /**
   * Queues the requests of each member, so that this peer prepares only one answer per member at a time. Different
   * members are served in parallel. This saves memory, because preparing an answer may copy a payload.
   */
  readonly #answering = new RequestLimiter(1)
  readonly #packed = new PackedChunks()
  readonly #committed: CommittedPayload
  #topic: GossipTopic | undefined
  #step: Step = 0
  /** This peer's newest urgent message that members must pull. */
  #urgent: Publication | undefined

  /** Do not call the constructor: `createLibp2pMesh` also checks the options and opens the mesh. */
  constructor(options: Libp2pMeshOptions, wire: WireLimits) {
    this.self = options.host.self
    this.members = [...options.roster.members].sort((a, b) => (a.peer < b.peer ? -1 : 1))
    this.#options = options
    this.scratch = options.scratch
    this.#wire = wire
    this.#parts = createMeshParts(options, wire, {
      random: this.random,
      blame: (fault) => this.blame(fault),
      gossip: async (announcement) => (await this.#topic?.publish(announcement)) ?? new Set(),
      list: (announcement) => this.#topic?.list(announcement),
      currentStep: () => this.#step,
      signal: this.#closing.signal,
    })
    this.#committed = new CommittedPayload(this.#parts.publisher, this.#packed)
  }

  /** Starts to receive messages. Only `createLibp2pMesh` calls this method. */
  async open(): Promise<void> {
    const { host, roster } = this.#options
    const { gater, node } = host
    const { datagrams, transfers, announcements, broadcaster, inventories, greeter, presence } = this.#parts
    await datagrams?.open()
    const pullServer = new PullServer({
      frameTimeoutMs: this.#wire.frameTimeoutMs,
      source: {
        find: (request, asker) => this.#find(request, asker),
        waitForOwn: (request, asker, signal) => this.#waitForOwn(request, asker, signal),
        follow: (request, chunks, signal) => this.#follow(request, chunks, signal),
        isMember: (peer) => this.members.some((member) => member.peer === peer),
        describe: this.#options.describe,
        isUrgent: (payload) => payload === this.#urgent?.payload,
      },
      blame: (fault) => this.blame(fault),
      packed: this.#packed,
      work: host.work,
      uploads: host.uploads,
      onBusy: (refused) => this.#options.onDropped?.(refused),
      time: (transfer) => transfers.time(transfer),
    })
    const receiveDirect = directReceiver({
      limits: this.#wire,
      handle: (announcement, relay) =>
        announcements.handle(announcement, { relay, via: 'direct' }) !== 'reject',
      blame: (fault) => this.blame(fault),
    })
    await node.handle([protocolId('pull'), protocolId('packed-pull')], gater.membersOnly(pullServer.serve), {
      maxInboundStreams: maxPullStreams,
      maxOutboundStreams: maxPullStreams,
    })
    await node.handle(protocolId('inventory'), gater.membersOnly(inventories.serve), {
      maxInboundStreams: maxCallStreams,
    })
    await node.handle(protocolId('mirror'), gater.membersOnly(pullServer.serve), {
      maxInboundStreams: maxMirrorRequests * this.members.length,
      maxOutboundStreams: maxMirrorRequests * this.members.length,
    })
    await node.handle(protocolId('early-pull'), gater.membersOnly(pullServer.serve), {
      maxInboundStreams: 2 * maxEarlyRequests,
    })
    await node.handle(protocolId('direct'), gater.membersOnly(receiveDirect), {
      maxInboundStreams: maxDirectStreams,
      maxOutboundStreams: maxDirectStreams,
    })
    await node.handle(protocolId('hello'), gater.membersOnly(greeter.receive), {
      maxInboundStreams: maxHelloStreams,
      maxOutboundStreams: maxHelloStreams,
    })
    void greeter.watchPresence()
    this.#topic = new GossipTopic({
      host,
      rosterDigest: roster.digest,
      handle: (announcement, relay, onPostponed) =>
        announcements.handle(announcement, { relay, via: 'gossip' }, onPostponed),
      onSubscribed: (peer) => void broadcaster.catchUp(peer),
      // Members of both versions pass such announcements on, so a withheld message still reaches all.
      onUnsubscribed: (peer) => {
        void broadcaster.catchUp(peer)
        greeter.askToResend(peer)
      },
      present: () => presence.present,
    })
    await host.identifyMembers()
  }

  async publish(tag: Tag, payload: Uint8Array, options: PublishOptions = {}): Promise<void> {
    const { to, lossy = false, byGossip = false, commitsTo } = options
    if (this.#closing.signal.aborted) throw meshError({ code: 'MESH_CLOSED' })
    const { audience, priority } = this.#options.describe(tag) ?? {}
    if (audience === undefined) throw meshError({ code: 'MESH_NO_DESCRIPTION', tag: formatTag(tag) })
    const recipients = to ?? this.members.map(({ peer }) => peer)
    for (const peer of recipients) this.#assertMember(peer)
    this.#options.host.work.rewardAll()
    if (lossy && audience === 'recipients') return this.#publishLossy(tag, payload, recipients)
    const { outbox, broadcaster } = this.#parts
    const copy =
      this.scratch !== undefined && tag.step > 0 && payload.length > this.#wire.inlineLimit
        ? await storeWithPauses(this.scratch, payload)
        : (this.#committed.take(payload) ?? this.#copyIfLarge(tag, payload))
    const stored = copy
      ? outbox.publishStored(tag, copy, recipients)
      : outbox.publish(tag, payload, recipients)
    const publication = await this.#createPublication(tag, stored, recipients)
    if (priority === 'urgent' && payload.length > this.#wire.inlineLimit) {
      this.#urgent = publication
      this.#options.host.uploads.priority.beginUpdate()
    }
    this.#parts.fetcher.addOwn(publication.envelope, publication.payload)
    if (recipients.includes(this.self)) this.#deliverToSelf(claimOf(publication), publication.payload?.bytes)
    if (to === undefined && audience === 'all') await broadcaster.sendToAll(publication)
    else if (byGossip && audience === 'all')
      this.#topic?.sendTo(announcementOf(publication, this.#wire.inlineLimit), recipients)
    else broadcaster.sendTo(publication, recipients)
    // If the preparation fails, the reveal meets the same error.
    if (commitsTo && commitsTo.length > this.#wire.inlineLimit && this.scratch === undefined)
      this.#committed.prepare(commitsTo).catch(() => {})
  }

  offer(tag: Tag, payload: Offer): void {
    this.#parts.outbox.offer(tag, payload)
  }

  listen(pattern: TagPattern, options: { readonly signal: AbortSignal }): AsyncIterable<Delivery> {
    if (this.scratch !== undefined) this.#parts.fetcher.prefetchLimit.want(pattern)
    this.postponed.want(pattern)
    this.#requestEarly(pattern, options.signal)
    return this.#parts.inbox.listen(pattern, options)
  }

  async ask(peer: PeerId, tag: Tag, { isResultUnused, onStored, signal }: AskOptions): Promise<Uint8Array> {
    if (this.#closing.signal.aborted) throw meshError({ code: 'MESH_CLOSED' })
    this.#assertMember(peer)
    signal.throwIfAborted()
    const resultOf = (answer: BytesOrFile) => {
      if (answer instanceof Uint8Array) return answer
      onStored?.(answer)
      return isResultUnused || onStored ? new Uint8Array() : loadBytes(answer)
    }
    if (peer === this.self) return resultOf(await this.#parts.outbox.waitForAnswer(peer, tag, { signal }))
    const { asks } = this.#parts
    const untilClosed = AbortSignal.any([signal, this.#closing.signal])
    const isForInbox = isResultUnused && !onStored && this.#options.describe(tag)?.audience === 'all'
    const answer = await (isForInbox
      ? asks.askIfLost(peer, tag, untilClosed)
      : asks.ask(peer, tag, untilClosed))
    this.#options.host.work.rewardAll()
    return resultOf(answer ?? new Uint8Array())
  }

  presence({ signal }: { readonly signal: AbortSignal }): AsyncIterable<ReadonlySet<PeerId>> {
    return this.#parts.presence.watch(signal)
  }

  blame(fault: Fault): void {
    this.#faults.add(fault)
    this.#options.onFault?.(fault)
  }

  advance(step: Step): void {
    const isNewStep = step > this.#step
    if (isNewStep) this.#topic?.forgetPostponed()
    this.#step = Math.max(this.#step, step)
    const { inbox, outbox, publications, fetcher, datagrams, announcements, inventories } = this.#parts
    for (const part of [inbox, outbox, publications]) part.advance(this.#step)
    fetcher.forgetBefore(this.#step - this.#options.limits.window)
    datagrams?.forgetBefore(this.#step - this.#options.limits.window)
    if (isNewStep) announcements.repeatEarlyProofs()
    announcements.handleEarly(this.#step + this.#options.limits.window)
    inventories.askForPostponed()
  }

  /** Decides which rounds this peer downloads. */
  get postponed(): PostponedPayloads {
    return this.#parts.fetcher.postponed
  }

  /** The payloads for which this mesh has delivered another one. */
  get outvoted(): OutvotedPayloads {
    return this.#parts.fetcher.outvoted
  }

  /** Exchanges hellos with the other members, and knows which step each of them has reached. */
  get greeter(): Greeter {
    return this.#parts.greeter
  }

  /**
   * Returns the bytes transferred over the host's sockets since it started, and the total time that this mesh has spent
   * on pulls.
   */
  traffic(): TrafficCounters {
    return { ...this.#options.host.bytes(), transferMs: this.#parts.transfers.totalMs }
  }

  /** Statistics of datagrams. Undefined if the mesh does not use datagrams. */
  datagrams(): DatagramStatus | undefined {
    return this.#parts.datagrams?.status
  }

  /** The faults of all members, counted by member and kind. */
  faults(): readonly FaultCount[] {
    return this.#faults.counts()
  }

  /** Returns proofs that members signed two different messages under one tag: the first proof for each offender. */
  evidence(): readonly Evidence[] {
    return this.#parts.inbox.evidence
  }

  /** Returns the latest step in which `peer` has equivocated under a tag with `sharesEvidence`. */
  lastEquivocationOf(peer: PeerId): Step | undefined {
    return this.#parts.inbox.lastEquivocationOf(peer)
  }

  /** See `Inbox.isLeftOut`. */
  isLeftOut(peer: PeerId, tag: Tag): boolean {
    return this.#parts.inbox.isLeftOut(peer, tag)
  }

  /** Stops sending and receiving. Pending `ask` calls reject with MESH_CLOSED. The host stays open. */
  async close(): Promise<void> {
    if (this.#closing.signal.aborted) return
    this.#closing.abort(meshError({ code: 'MESH_CLOSED' }))
    this.#topic?.close()
    this.#parts.presence.close()
    this.#parts.fetcher.close()
    await this.#parts.datagrams?.close()
    const names = ['pull', 'packed-pull', 'early-pull', 'mirror', 'direct', 'inventory', 'hello'] as const
    await this.#options.host.node.unhandle(names.map((name) => protocolId(name)))
  }

  /**
   * Sends a message that is allowed to get lost.
   *
   * If the mesh does not use UDP, the message travels over streams, like any other message. If the mesh uses UDP, the
   * route depends on the recipient:
   * - A recipient that UDP can reach gets a datagram, provided that the payload fits into one.
   * - Any other connected recipient gets the message over a stream.
   * - For a disconnected recipient, the message counts as lost. It is not sent later.
   */
  async #publishLossy(tag: Tag, payload: Uint8Array, recipients: readonly PeerId[]): Promise<void> {
    const { outbox, broadcaster, presence, datagrams } = this.#parts
    const byStream = recipients.filter((peer) => {
      if (peer === this.self || datagrams === undefined) return peer !== this.self
      return presence.present.has(peer) && !datagrams.reaches(peer, tag, payload.byteLength)
    })
    const others = recipients.filter((peer) => !byStream.includes(peer))
    const stored = outbox.publishLossy(tag, payload, others, byStream)
    for (const peer of others)
      if (peer === this.self) this.#deliverToSelf(unsignedClaim(peer, { tag, payload: stored }), stored)
      else datagrams?.send(peer, { tag, payload: stored })
    if (byStream.length > 0)
      broadcaster.sendTo(await this.#createPublication(tag, stored, byStream), byStream)
  }

  /** Copies a large broadcast to the memory of received payloads, which later steps reuse. */
  #copyIfLarge(tag: Tag, payload: Uint8Array): Uint8Array | undefined {
    const isLarge = payload.length >= chunkBytes && this.#options.describe(tag)?.audience === 'all'
    return isLarge ? this.#parts.memory.copy(tag.step, payload) : undefined
  }

  /** A protocol that listens for a single tag expects the messages that are still missing. */
  #requestEarly(pattern: TagPattern, signal: AbortSignal): void {
    const { step, phase, kind, round } = pattern
    if (step === undefined || phase === undefined || kind === undefined || round === undefined) return
    const { inbox, presence, fetcher } = this.#parts
    const tag = { ...pattern, step, phase, kind, round }
    const missing = [...presence.present].filter((peer) => peer !== this.self && !inbox.claimed(peer, tag))
    fetcher.expect(missing, tag, signal)
  }

  async #createPublication(tag: Tag, payload: BytesOrFile, readers: readonly PeerId[]): Promise<Publication> {
    const publication = await this.#parts.publisher.publish(tag, payload)
    for (const peer of readers) allowReading(publication, peer)
    return publication
  }

  #deliverToSelf(claim: MessageClaim, payload: BytesOrFile | undefined): void {
    const { tag } = claim
    const verdict = this.#parts.inbox.claim(claim)
    // The inbox may have only the announcement of an earlier process. It ignores a second delivery.
    if ((verdict === 'accept' || verdict === 'MESH_REPLAY') && payload !== undefined)
      this.#parts.inbox.deliver(deliveryOf(this.self, tag, payload))
    else if (verdict !== 'accept' && verdictOf(verdict) === 'reject')
      this.blame({ peer: this.self, kind: verdict, tag })
  }

  /** Returns the requested payload, if this peer has it and `asker` may read it. */
  #find({ origin, tag, digest }: PullRequest, asker: PeerId): Payload | undefined {
    const publication = this.#parts.publications.find(origin, tag, digest)
    return publication !== undefined && mayRead(publication, asker) ? publication.payload : undefined
  }

  /** Waits for the first `chunks` chunks of a payload. Refuses if this peer would need a mirror's help as much as the asker. */
  async #follow(
    { origin, tag, digest }: PullRequest,
    chunks: number,
    signal: AbortSignal,
  ): Promise<Payload | undefined> {
    const { fetcher, reachability } = this.#parts
    const name = { from: origin, tag, digest }
    const isCutOff = () => ['relayed', 'none'].includes(reachability.attachmentOf(origin))
    if (fetcher.arrivals.find(name) === undefined && isCutOff()) return undefined
    return fetcher.arrivals.waitFor(name, chunks, signal)
  }

  /**
   * Waits until this peer has published or offered the message that a member asks for.
   * Returns undefined if the request is invalid or its step is outside the window.
   */
  async #waitForOwn(
    { origin, tag }: AskRequest,
    asker: PeerId,
    signal: AbortSignal,
  ): Promise<OwnMessage | undefined> {
    const { describe, limits } = this.#options
    const isInWindow = () => Math.abs(tag.step - this.#step) <= limits.window
    if (origin !== this.self || describe(tag) === undefined || !isInWindow()) return undefined
    const { outbox, publisher } = this.#parts
    const answer = await outbox.waitForAnswer(asker, tag, { signal })
    const publication = await this.#answering.run(asker, async () => {
      signal.throwIfAborted()
      // The memory of a forgotten step can have been reused.
      return isInWindow() ? publisher.publishAnswer(tag, answer) : undefined
    })
    if (publication === undefined) return undefined
    if (answer instanceof Uint8Array && !describe(tag)?.replacesAnswers) allowReading(publication, asker)
    else this.#parts.publications.replaceAnswer(publication, asker)
    return { announcement: announcementOf(publication, this.#wire.inlineLimit), payload: publication.payload }
  }

  #assertMember(peer: PeerId): void {
    if (!this.members.some((member) => member.peer === peer))
      throw meshError({ code: 'MESH_NOT_A_MEMBER', peer })
  }
}
