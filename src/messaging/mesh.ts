/**
 * `Mesh`: the network as one member sees it. A protocol talks to a mesh, a learner and aggregation rules, and to
 * nothing else. So the same protocol code runs in a daemon (`peer/libp2p-mesh.ts`) and in the simulator
 * (`lab/simulator/sim-mesh.ts`).
 *
 * Both implementations give the following guarantees, which `test/harness/mesh-contract.ts` tests.
 *
 * 1. *Authenticity*: a message from p was sent by p. Only `TagDescription.decidedBy` lets a mesh replace its payload.
 * 2. *One message per sender and tag*: a second, different message is equivocation. Its sender is blamed, and the
 *    second message is not delivered.
 * 3. *Relaying*: if a message that is meant for all members reaches one honest member, it reaches every connected
 *    member within seconds (relay-times.ts), also after a reconnection or after it came too early. So a sender cannot
 *    exclude members by sending such a message only to some of them.
 * 4. *Immutable payloads*: a payload does not change after it was published.
 * 5. *Bounded resources*: sizes are checked before bytes are read, and memory stays bounded whatever others send.
 */

import type { Random } from '../util/prng.ts'
import type { BytesOrFile, ScratchSpace, StoredBytes } from '../util/stored-data.ts'
import type { Codec } from './codec.ts'
import type { FaultKind } from './fault.ts'

export interface Mesh {
  readonly self: PeerId
  /** All members, this peer included, sorted by peer id: the same order at every member. */
  readonly members: readonly Member[]
  readonly clock: Clock
  /** Random numbers: seeded in the simulator, from the operating system in a daemon. */
  readonly random: Random
  /**
   * Disk storage for large payloads; absent if this mesh keeps them in memory. If it is present, the protocol should
   * store other members' vectors there too.
   */
  readonly scratch?: ScratchSpace | undefined

  /**
   * Sends `payload` under `tag` to all members, this peer included, or only to the members in `options.to`. Resolves
   * once the message is on its way; the recipients may not have it yet.
   *
   * A peer may send one message per tag and recipient. A second message fails with MESH_ALREADY_SAID.
   *
   * Only a private tag allows different payloads for different recipients. If the tag is meant for all members
   * (`TagDescription.audience`), receivers forward the message to everybody, and two payloads count as equivocation.
   */
  publish(tag: Tag, payload: Uint8Array, options?: PublishOptions): Promise<void>

  /**
   * Stores `payload` for members that `ask` for `tag`. If `payload` is a function, it returns the answer for the asking
   * member, or undefined to refuse.
   */
  offer(tag: Tag, payload: Uint8Array | ((asker: PeerId) => BytesOrFile | undefined)): void

  /**
   * Yields the messages whose tags match `pattern`, in order of arrival. Messages that arrived before the call are
   * included. Ends when `signal` aborts.
   */
  listen(pattern: TagPattern, options: { readonly signal: AbortSignal }): AsyncIterable<Delivery>

  /**
   * Requests the payload that `peer` has passed to `publish` or `offer` under `tag`. Waits until `peer` has such a
   * payload. Rejects when `signal` aborts.
   *
   * If the tag is meant for all members (`TagDescription.audience`), the mesh treats the answer like a published
   * message. It passes the answer to `listen` too, and forwards it to the other members.
   */
  ask(peer: PeerId, tag: Tag, options: AskOptions): Promise<Uint8Array>

  /** Yields the set of connected members, this peer included: once at the start, and again after every change. */
  presence(options: { readonly signal: AbortSignal }): AsyncIterable<ReadonlySet<PeerId>>

  /** Records that a member broke the protocol. Never throws and never waits. */
  blame(fault: Fault): void

  /**
   * Sets the step that this peer works on, and moves the window with it. The mesh deletes messages that are now too
   * old, and holds back incoming messages that are too far ahead (see `defaultWindow`).
   */
  advance(step: Step): void
}

/** A libp2p peer id as text; any text in the simulator. */
export type PeerId = string & { readonly brand?: 'PeerId' }

/** A learning step, counted from 1. Step 0 comes before learning. */
export type Step = number & { readonly brand?: 'Step' }

export interface Member {
  readonly peer: PeerId
  readonly role: string
}

export interface PublishOptions {
  /** The recipients. @default all members */
  readonly to?: readonly PeerId[]
  /**
   * True if the message can get lost. A lossy message is not sent again, not relayed, and not available to `ask`.
   * @default false
   */
  readonly lossy?: boolean
  /**
   * For attacks: sends a message that is meant for all members to those in `to` by gossip, like an ordinary broadcast.
   * Without this option it goes by direct streams, and its receivers forward it at once.
   * @default false
   */
  readonly byGossip?: boolean
  /** The payload to which this message is a commitment. A mesh may store and prepare it, but never sends it. */
  readonly commitsTo?: Uint8Array
}

export interface AskOptions {
  /**
   * True if the caller ignores the result of `ask`, and receives the answer through `listen` instead. The mesh may keep
   * a large payload in a file. This option lets `ask` return an empty array instead of reading that file.
   */
  readonly isResultUnused?: boolean
  /** If the mesh keeps the answer in a file, it passes the file to this function, and `ask` returns an empty array. */
  readonly onStored?: (answer: StoredBytes) => void
  readonly signal: AbortSignal
}

/** A received message. */
export interface Delivery {
  readonly from: PeerId
  readonly tag: Tag
  /**
   * The message's bytes: read-only, and aligned to 8 bytes. The mesh reuses this memory a few steps later, so copy any
   * bytes that you need to keep.
   */
  readonly payload: Uint8Array
  /**
   * The file that holds the payload, if the payload is not in memory. Each access to `payload` then reads the whole
   * file, so use `decodeDelivery` instead.
   */
  readonly stored?: StoredBytes
  /** The SHA-256 of the payload, if the mesh has computed it (`TagDescription.needsSha256`). */
  readonly sha256?: Uint8Array
}

/**
 * Names a message. A peer may use each tag only once per recipient. `formatTag` writes a tag as text:
 *
 *     12/gradient/value/0            step 12, gradient phase, a value, first round
 *     12/gradient/echo/0/o=12D3...   an echo of the value that 12D3... sent (`origin`)
 *     12/gradient/value/0/p=3        piece 3 of a value that is sent in several pieces (`part`)
 */
export interface Tag {
  readonly step: Step
  /** The phase of the step: `gradient`, `model`, `ready`, `done`. */
  readonly phase: string
  /** The type of the message within the phase: `value`, or a name that the protocol defines. */
  readonly kind: string
  /** The number of the exchange within the phase, counted from 0. */
  readonly round: number
  /** The sender of the original message, if this message repeats or concerns another member's message. */
  readonly origin?: PeerId
  readonly part?: number
}

/** A filter for tags. For example, `{ step: 3 }` matches every tag of step 3. */
export type TagPattern = Partial<Tag>

/**
 * Describes the messages that may be sent under a tag: their size, their encoding, and who may read them. The protocol
 * supplies the descriptions. A mesh rejects messages whose tag has no description.
 */
export interface TagDescription {
  readonly maxBytes: number
  readonly codec: Codec<unknown>
  /**
   * Who may read the message:
   * - `all`: every member. Receivers pass the message on to members that lack it.
   * - `recipients`: only the members to which it is addressed. Nobody forwards it.
   */
  readonly audience: 'all' | 'recipients'
  /**
   * True if the message is not secret, although not every member receives it. For example, a protocol may limit the
   * recipients merely because that saves traffic. Simulated attackers may read such a message even if they are not
   * among its recipients. Has no effect if `audience` is `all`.
   * @default false
   */
  readonly isPublic?: boolean
  /**
   * How many payloads of one sender the mesh may download in advance, before the protocol needs them. The limit keeps a
   * sender from filling the disk. The count includes the sender's payloads under other limited tags.
   *
   * A mesh that keeps payloads in memory ignores the limit.
   * @default no limit
   */
  readonly maxPrefetched?: number
  /**
   * True if an answer to `Mesh.ask` replaces those that the same member has got under this tag in other steps. A member
   * then cannot fill the memory by asking in every step. Answers in files are always replaced.
   * @default false
   */
  readonly replacesAnswers?: boolean
  /**
   * True if members often publish the same payload under this tag, whose audience must be `all`. A mesh over sockets then
   * waits briefly for this peer's own payload, and downloads only those with another digest.
   * @default false
   */
  readonly isOftenEqual?: boolean
  /**
   * With `isOftenEqual`: the wait for this peer's own payload ends once this many members have announced theirs. A
   * protocol needs that if those messages end its previous exchange (pacemaker.ts). Fewer members cause no download.
   * @default no limit
   */
  readonly overtakenBy?: number
  /**
   * With `overtakenBy`: the tag of that previous exchange. The wait goes on while the exchange is about to end by itself,
   * or has ended.
   * @default none
   */
  readonly follows?: Tag | undefined
  /**
   * With `follows`: how long the wait also goes on while that exchange is held up, for example until gossip brings a
   * withheld message. The protocol's deadlines must leave time for that.
   * @default 0
   */
  readonly heldUpMs?: Milliseconds | undefined
  /**
   * With `follows`: once this many members have announced the same payload, no other payload can change the protocol's
   * result. A mesh over sockets then downloads no other, and delivers the common payload in its place. The number must
   * exceed half of the members.
   * @default every payload counts
   */
  readonly decidedBy?: number | undefined
  /**
   * True if all members must learn of an equivocation under this tag, whose audience must be `all`. The mesh then also
   * relays the second announcement, at most once for each sender and step.
   * @default false
   */
  readonly sharesEvidence?: boolean
  /**
   * With `sharesEvidence`: true if members wait for this tag by a timetable. A payload of the wrong size then counts as
   * an equivocation too, or each such announcement would cost them a whole deadline. With `decidedBy`, a mesh over
   * sockets downloads the payload of a member that is left out (standing.ts) only if the quorum needs it.
   * @default false
   */
  readonly isTimed?: boolean
  /**
   * True if a lossless code shortens the payload enough to be worth its time. A mesh over sockets then pulls it packed.
   * @default false
   */
  readonly isPackable?: boolean
  /**
   * True if receivers hash the whole payload. A mesh over sockets can do that while the payload arrives.
   * @default false
   */
  readonly needsSha256?: boolean
  /**
   * How a mesh over sockets shares its uplink:
   * - `urgent`: every member publishes this message for all in each step, and the step waits for it. Members
   *   request it as soon as they listen for its tag.
   * - `background`: the upload gives way to an urgent one.
   * @default neither
   */
  readonly priority?: 'urgent' | 'background'
}

export type DescribeTag = (tag: Tag) => TagDescription | undefined

/** A protocol violation by a member. It is recorded, and the protocol continues. */
export interface Fault {
  readonly peer: PeerId
  readonly kind: FaultKind
  readonly tag?: Tag
}

export type Milliseconds = number

/** Virtual time in the simulator, the machine's monotonic clock in a daemon. */
export interface Clock {
  now(): Milliseconds
  /** Resolves after `ms`, or as soon as `signal` aborts. Callers read `signal.aborted` to distinguish the two cases. */
  sleep(ms: Milliseconds, options?: { signal?: AbortSignal }): Promise<void>
  /** Waits for work outside the protocol, such as a gradient. Virtual time stands still meanwhile. */
  hold<T>(work: Promise<T>): Promise<T>
}

/**
 * The default window, in steps before and after a peer's own step. A peer keeps past messages for members that
 * reconnect. It keeps future messages because it may itself be behind.
 */
export const defaultWindow = 4

/** The usual size of the largest payload that travels inside its announcement. Members download a larger one. */
export const defaultInlineBytes = 64 * 1024
