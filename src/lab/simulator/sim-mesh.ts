/**
 * The mesh of one member in virtual time. It has the same guarantees as the libp2p mesh, and passes the same tests
 * (test/harness/mesh-contract.ts).
 */

import { EarlyMessages } from '../../messaging/early-messages.ts'
import { meshError } from '../../messaging/errors.ts'
import { verdictOf } from '../../messaging/fault.ts'
import { Inbox, type InboxLimits, sizeFault } from '../../messaging/inbox.ts'
import type {
  Clock,
  Delivery,
  DescribeTag,
  Fault,
  Member,
  Mesh,
  PeerId,
  PublishOptions,
  Step,
  Tag,
  TagDescription,
  TagPattern,
} from '../../messaging/mesh.ts'
import { type Offer, Outbox } from '../../messaging/outbox.ts'
import { formatTag, parseTag } from '../../messaging/tag.ts'
import { Channel, untilAborted } from '../../util/channel.ts'
import type { Random } from '../../util/prng.ts'
import { loadBytes } from '../../util/stored-data.ts'
import type { Network, NetworkMember } from './network.ts'
import type { SimPublication } from './publications.ts'
import type { ProcessState } from './virtual-clock.ts'

export interface SimMeshOptions {
  readonly network: Network
  readonly members: readonly Member[]
  readonly position: number
  readonly describe: DescribeTag
  readonly limits: InboxLimits
  readonly clock: Clock
  readonly random: Random
  readonly forwards: boolean
  /** Whether payloads are published without a copy. The member's code must then never write to a published payload. */
  readonly zeroCopy: boolean
  readonly process: ProcessState
  readonly onFault: (fault: Fault) => void
}

export class SimMesh implements Mesh, NetworkMember {
  readonly self: PeerId
  readonly members: readonly Member[]
  readonly clock: Clock
  readonly random: Random
  readonly #options: SimMeshOptions
  readonly #network: Network
  readonly #position: number
  readonly #describe: DescribeTag
  readonly #inbox: Inbox<SimPublication>
  readonly #outbox: Outbox
  readonly #early = new EarlyMessages<SimPublication>()
  /** For each member, the message that has completed the latest proof against it. */
  readonly #proofs = new Map<PeerId, SimPublication>()
  readonly #presenceChanges = new Set<Channel<ReadonlySet<PeerId>>>()
  readonly #equivocationWatchers = new Set<() => void>()

  constructor(options: SimMeshOptions) {
    const { network, members, position, describe, limits, clock, random } = options
    this.self = members[position]?.peer ?? ''
    this.members = members
    this.clock = clock
    this.random = random
    this.#options = options
    this.#network = network
    this.#position = position
    this.#describe = describe
    this.#inbox = new Inbox(describe, limits)
    this.#outbox = new Outbox(limits.window, { copies: !options.zeroCopy })
    network.attach(position, this)
  }

  async publish(tag: Tag, payload: Uint8Array, options: PublishOptions = {}): Promise<void> {
    const { to, lossy, byGossip } = options
    if (this.#describe(tag) === undefined)
      throw meshError({ code: 'MESH_NO_DESCRIPTION', tag: formatTag(tag) })
    if (this.#options.process.hasEnded) return
    const frozen = this.#store(tag, payload, to, lossy)
    const publication = this.#publication(tag, frozen, lossy)
    if (publication.file) this.#outbox.replaceByFile(tag, frozen, publication.file)
    this.#network.traffic.addPublished(publication, this.#describe(tag))
    if (to === undefined || to.includes(this.self)) this.receive(publication)
    this.#network.publish(publication, to, byGossip)
  }

  offer(tag: Tag, payload: Offer): void {
    this.#outbox.offer(tag, payload)
  }

  listen(pattern: TagPattern, options: { readonly signal: AbortSignal }): AsyncIterable<Delivery> {
    return this.#inbox.listen(pattern, options)
  }

  async ask(peer: PeerId, tag: Tag, { signal }: { readonly signal: AbortSignal }): Promise<Uint8Array> {
    const publication = await this.#network.ask(this, peer, tag, signal)
    if (this.#isForAll(tag)) {
      publication.reached.add(this.#position)
      this.receive(publication)
    }
    return publication.payload
  }

  presence({ signal }: { readonly signal: AbortSignal }): AsyncIterable<ReadonlySet<PeerId>> {
    const channel = new Channel<ReadonlySet<PeerId>>()
    channel.push(this.#network.reachableFrom(this.#position))
    this.#presenceChanges.add(channel)
    return untilAborted(channel, signal, () => this.#presenceChanges.delete(channel))
  }

  blame(fault: Fault): void {
    this.#options.onFault(fault)
  }

  advance(step: Step): void {
    this.#inbox.advance(step)
    this.#outbox.advance(step)
    if (this.#options.forwards) this.#repeatEarlyProofs()
    for (const due of this.#early.takeUpTo(step + this.#options.limits.window))
      this.#network.pull(this.#position, due)
    // An attacker can pass any step. It must not make the network forget publications that other members need.
    if (this.#options.forwards) this.#network.advance(step)
  }

  receive(publication: SimPublication): void {
    const { from, tag } = publication
    const verdict = this.#inbox.claimAndDeliver(publication)
    if (verdict !== 'accept') {
      if (verdictOf(verdict) === 'reject') this.blame({ peer: from, kind: verdict, tag })
      if (verdict === 'MESH_TOO_FAR_AHEAD' && from !== this.self && this.#isForAll(tag) && !publication.lossy)
        this.#early.add(publication)?.reached.delete(this.#position)
      if (this.#inbox.addEquivocation(publication, verdict)) this.#shareEvidence(publication)
      return
    }
    if (!publication.reached.isComplete && from !== this.self && this.forwards(publication))
      this.#network.forward(this.#position, publication)
  }

  describeIfNew({ from, tag, byteLength }: SimPublication): TagDescription | undefined {
    const description = this.#describe(tag)
    if (description === undefined || sizeFault(description, byteLength) !== undefined) return undefined
    if (description.decidedBy !== undefined && this.#inbox.isLeftOut(from, tag)) return undefined
    return this.#inbox.claimed(from, tag) === undefined ? description : undefined
  }

  /** Returns the latest step in which `peer` has equivocated under a tag with `sharesEvidence`. */
  lastEquivocationOf(peer: PeerId): Step | undefined {
    return this.#inbox.lastEquivocationOf(peer)
  }

  /** Calls `onChange` whenever `lastEquivocationOf` changes, until `signal` aborts. */
  watchEquivocations(onChange: () => void, signal: AbortSignal): void {
    this.#equivocationWatchers.add(onChange)
    signal.addEventListener('abort', () => this.#equivocationWatchers.delete(onChange))
  }

  forwards({ from, tag, identity, lossy }: SimPublication): boolean {
    if (!this.#options.forwards || lossy || !this.#isForAll(tag)) return false
    return this.#inbox.claimed(from, tag)?.identity === identity
  }

  serves(publication: SimPublication): boolean {
    if (publication.from !== this.self) return this.forwards(publication)
    return this.#inbox.outsideWindow(publication.tag.step) !== 'MESH_STALE'
  }

  async answer(asker: PeerId, tag: Tag, signal: AbortSignal): Promise<SimPublication> {
    const payload = await this.#outbox.waitForAnswer(asker, tag, { signal })
    return this.#publication(tag, loadBytes(payload))
  }

  /** Yields the messages that `peer` may have missed while disconnected: forwarded ones, then this member's own. */
  *heldFor(peer: PeerId): Generator<SimPublication> {
    for (const publication of this.#inbox.delivered()) if (this.forwards(publication)) yield publication
    for (const { tag, payload } of this.#outbox.publishedTo(peer)) {
      const parsed = parseTag(tag)
      if (parsed !== undefined) yield this.#publication(parsed, loadBytes(payload))
    }
  }

  presenceChanged(): void {
    for (const channel of this.#presenceChanges) channel.push(this.#network.reachableFrom(this.#position))
  }

  #repeatEarlyProofs(): void {
    for (const proof of this.#proofs.values()) {
      if (!this.#inbox.isProofEarly(proof)) continue

      const isSameTag = ({ from, tagText }: SimPublication) =>
        from === proof.from && tagText === proof.tagText
      for (const message of [...this.#inbox.delivered().filter(isSameTag), proof])
        this.#network.sendToMissing(this.#position, message)
    }
  }

  #shareEvidence(proof: SimPublication): void {
    this.#proofs.set(proof.from, proof)
    if (this.#options.forwards) this.#network.sendToMissing(this.#position, proof)
    for (const onChange of this.#equivocationWatchers) onChange()
  }

  #store(tag: Tag, payload: Uint8Array, to?: readonly PeerId[], lossy = false): Uint8Array {
    if (lossy) return this.#outbox.publishLossy(tag, payload, to ?? this.members.map(({ peer }) => peer))
    return to === undefined ? this.#outbox.publishToAll(tag, payload) : this.#outbox.publish(tag, payload, to)
  }

  #isForAll(tag: Tag): boolean {
    return this.#describe(tag)?.audience === 'all'
  }

  #publication(tag: Tag, payload: Uint8Array, lossy = false): SimPublication {
    const description = this.#describe(tag)
    const isOpen = description?.audience === 'all' || description?.isPublic === true
    const [from, origin] = [this.self, this.#position]
    return this.#network.publications.record({ from, origin, tag, payload, isOpen, lossy })
  }
}
