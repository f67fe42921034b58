/**
 * The network between simulated members: it delivers published messages, handles `ask` requests, and breaks and
 * restores connections.
 *
 * A broadcast must reach every connected member (messaging/mesh.ts). If the sender cannot reach a member directly, another
 * member relays the message: at once if it came by a direct stream, otherwise as late as gossip does. Nothing else is
 * relayed. Daemons relay at once only in a small swarm (messaging/relay-times.ts).
 */
import type { Member, Mesh, PeerId, Step, Tag, TagDescription } from '../../messaging/mesh.ts'
import { formatTag } from '../../messaging/tag.ts'
import { abortable } from '../../util/signal.ts'
import { Connections } from './connections.ts'
import { relayByGossip } from './gossip-relay.ts'
import type { Packet, Transport } from './links.ts'
import { deriveSeed } from './message-random.ts'
import { PayloadFiles, type StorePayload } from './payload-files.ts'
import { Publications, type SimPublication } from './publications.ts'
import type { Trace } from './trace.ts'
import { type DaemonBytes, DaemonTraffic, isDownloaded } from './traffic.ts'
import type { VirtualClock } from './virtual-clock.ts'

export interface NetworkOptions {
  readonly members: readonly Member[]
  readonly seed: number
  readonly transport: Transport
  readonly trace: Trace
  readonly clock: Pick<VirtualClock, 'atEndOfInstant' | 'after' | 'now'>
  readonly window: Step
  readonly storePayload?: StorePayload | undefined
  readonly daemonBytes?: DaemonBytes | undefined
}

export interface NetworkMember extends Pick<Mesh, 'self' | 'presence'> {
  receive(publication: SimPublication): void
  /** Returns the description of a message that the member has not seen announced, and would download. */
  describeIfNew(publication: SimPublication): TagDescription | undefined
  answer(asker: PeerId, tag: Tag, signal: AbortSignal): Promise<SimPublication>
  forwards(publication: SimPublication): boolean
  serves(publication: SimPublication): boolean
  heldFor(peer: PeerId): Iterable<SimPublication>
  presenceChanged(): void
}

export class Network {
  readonly trace: Trace
  readonly traffic: DaemonTraffic
  readonly publications: Publications
  readonly #seed: number
  readonly #transport: Transport
  readonly #clock: NetworkOptions['clock']
  /** Messages that have arrived at the current virtual time and await delivery, by the receiver's index. */
  readonly #arrived = new Map<number, SimPublication[]>()
  readonly #window: Step
  readonly #files: PayloadFiles | undefined
  readonly #positions: ReadonlyMap<PeerId, number>
  readonly #connections: Connections
  readonly #meshes: (NetworkMember | undefined)[]
  readonly #excluded = new Set<number>()
  readonly #everyoneBut: (readonly number[])[] = []
  readonly #taps = new Set<(publication: SimPublication) => void>()
  /** The messages that their sender has sent by direct streams: to chosen recipients, or on request. */
  readonly #direct = new WeakSet<SimPublication>()
  #newestStep: Step = 0
  /**
   * A cache of one entry: the latest requested tag, and the random seed that was derived from it. Many members request
   * the same tag in a row.
   */
  #lastRequest: { readonly tagText: string; readonly seed: number } | undefined

  constructor({ members, seed, transport, trace, clock, window, storePayload, daemonBytes }: NetworkOptions) {
    const peers = members.map(({ peer }) => peer)
    this.trace = trace
    this.traffic = new DaemonTraffic(members.length, daemonBytes)
    this.#files = storePayload && new PayloadFiles(storePayload)
    this.publications = new Publications(seed, members.length, this.#files)
    this.#seed = seed
    this.#transport = transport
    this.#clock = clock
    this.#window = window
    this.#positions = new Map(peers.map((peer, i) => [peer, i]))
    this.#connections = new Connections(peers)
    this.#meshes = peers.map(() => undefined)
  }

  attach(position: number, mesh: NetworkMember): void {
    this.#meshes[position] = mesh
    if (!this.#connections.isGone(position)) return
    this.#connections.setGone(position, false)
    this.#notifyPresence(this.#meshes.keys())
    for (const other of this.#everyOther(position)) this.#resendMissed(other, position)
  }

  /**
   * Crashes a member.
   * The member loses all messages that it has received. Messages that it has sent still arrive.
   */
  crash(position: number): void {
    this.#meshes[position] = undefined
    this.#connections.setGone(position, true)
    for (const { origin, reached: reach } of this.publications)
      if (origin !== position) reach.delete(position)
    this.#notifyPresence(this.#meshes.keys())
  }

  positionOf(peer: PeerId): number | undefined {
    return this.#positions.get(peer)
  }

  /**
   * Stops all deliveries to a member. The simulation runs faster if it skips attackers that never read their messages.
   */
  excludeRecipient(position: number): void {
    this.#excluded.add(position)
    this.#everyoneBut.length = 0
  }

  /** Calls `observer` whenever a member publishes a message. Returns a function that unsubscribes. */
  tap(observer: (publication: SimPublication) => void): () => void {
    this.#taps.add(observer)
    return () => this.#taps.delete(observer)
  }

  publish(publication: SimPublication, to?: readonly PeerId[], byGossip = false): void {
    const { origin, reached: reach } = publication
    if (to !== undefined && !byGossip) this.#direct.add(publication)
    for (const observer of this.#taps) observer(publication)
    let receivers = to === undefined ? this.#othersOf(origin) : this.#addressed(origin, to)
    if (!this.#connections.areAllUp)
      receivers = receivers.filter((receiver) => this.#connections.isUp(origin, receiver))
    if (to === undefined && this.#connections.areAllUp) reach.addAll()
    else for (const reached of [...receivers, ...this.#excluded]) reach.add(reached)
    const arrive = (receiver: number) => this.#arrive(origin, receiver, publication)
    this.#transport.sendToMany(origin, receivers, publication, arrive)
  }

  /** Passes a message on to the members that lack it. */
  forward(via: number, publication: SimPublication): void {
    if (this.#direct.has(publication)) {
      this.sendToMissing(via, publication)
      return
    }
    relayByGossip(via, publication, {
      seed: this.#seed,
      clock: this.#clock,
      transport: this.#transport,
      neighbours: (via) => this.#everyOther(via).filter((other) => this.#connections.isUp(via, other)),
      send: (via, to) => this.#meshes[via]?.serves(publication) && this.#send(via, to, publication),
    })
  }

  /** Passes a message on at once. */
  sendToMissing(via: number, publication: SimPublication): void {
    for (const to of publication.reached.missing()) if (to !== via) this.#send(via, to, publication)
  }

  /** Sends the member `to` a payload whose announcement it has kept, if a connected member still has the payload. */
  pull(to: number, publication: SimPublication): void {
    publication.reached.delete(to)
    const server = this.#meshes.findIndex(
      (mesh, i) => i !== to && this.#connections.isUp(i, to) && mesh?.serves(publication),
    )
    if (server !== -1) this.#send(server, to, publication)
  }

  /** Asks a member for a message. Request and answer wait while the connection is broken. */
  ask(asking: NetworkMember, peer: PeerId, tag: Tag, signal: AbortSignal): Promise<SimPublication> {
    const asker = this.#positions.get(asking.self)
    const answerer = this.#positions.get(peer)
    const isKnown = asker !== undefined && answerer !== undefined
    const answered = isKnown ? this.#answered(asking, asker, answerer, tag, signal) : never()
    // One abort listener serves the request and the answer: adding and removing one costs more than the rest of this
    // method.
    return abortable(answered, signal)
  }

  async #answered(
    asking: NetworkMember,
    asker: number,
    answerer: number,
    tag: Tag,
    signal: AbortSignal,
  ): Promise<SimPublication> {
    const from = asking.self
    await this.#sendReliably(asking, asker, answerer, this.#request(from, formatTag(tag)), signal)
    const answering = this.#meshes[answerer]
    const answer = await answering?.answer(from, tag, signal)
    if (answering === undefined || answer === undefined) return never()
    const { key, byteLength, tagText } = answer
    const cargo = { key, byteLength, lossy: false, from: answer.from, tagText }
    await this.#sendReliably(answering, answerer, asker, cargo, signal)
    if (this.#meshes[asker] !== asking) return never()
    this.#record(answerer, asker, answer)
    this.#direct.add(answer)
    return answer
  }

  #request(from: PeerId, tagText: string): Packet {
    if (this.#lastRequest?.tagText !== tagText)
      this.#lastRequest = { tagText, seed: deriveSeed(this.#seed, 'question', tagText) }
    return { key: this.#lastRequest.seed, byteLength: 0, lossy: false, from, tagText }
  }

  reachableFrom(position: number): ReadonlySet<PeerId> {
    return this.#connections.reachableFrom(position)
  }

  disconnect(a: PeerId, b: PeerId): void {
    const [one, other] = this.#pair(a, b)
    if (this.#connections.break(one, other)) this.#notifyPresence([one, other])
  }

  connect(a: PeerId, b: PeerId): void {
    const [one, other] = this.#pair(a, b)
    if (this.#connections.mend(one, other)) this.#onReconnected([[one, other]])
  }

  /**
   * Splits the network into sides, and returns a function that ends the split. Unlisted members can reach everybody.
   */
  partition(sides: readonly (readonly number[])[]): () => void {
    const pairs = sides.flatMap((side, i) =>
      sides.slice(i + 1).flatMap((others) => side.flatMap((a) => others.map((b) => [a, b] as const))),
    )
    const parted = pairs.filter(([a, b]) => this.#connections.part(a, b))
    this.#notifyPresence(new Set(parted.flat()))
    return () => this.#onReconnected(pairs.filter(([a, b]) => this.#connections.join(a, b)))
  }

  /** Forgets the messages that are more than two windows older than `step`. */
  advance(step: Step): void {
    if (step <= this.#newestStep) return
    this.#newestStep = step
    this.#files?.unloadBefore(step)
    this.publications.forgetBefore(step - 2 * this.#window)
    this.traffic.forgetBefore(step - 2 * this.#window)
  }

  #record(via: number, to: number, publication: SimPublication): void {
    this.trace.record(via, to, publication)
    const description = isDownloaded(publication) ? this.#meshes[to]?.describeIfNew(publication) : undefined
    this.traffic.addDelivery(via, to, publication, description)
  }

  #send(via: number, to: number, publication: SimPublication): void {
    if (!this.#connections.isUp(via, to)) return
    publication.reached.add(to)
    if (this.#excluded.has(to)) return
    this.#transport.send(via, to, publication, () => this.#arrive(via, to, publication))
  }

  #arrive(via: number, to: number, publication: SimPublication): void {
    const mesh = this.#meshes[to]
    if (mesh === undefined || !this.#connections.isUp(via, to)) {
      this.#rerouteAfterBreak(to, publication)
      return
    }
    this.#record(via, to, publication)
    if (this.#arrived.size === 0) this.#clock.atEndOfInstant(() => this.#deliverArrived())
    const waiting = this.#arrived.get(to)
    if (waiting === undefined) this.#arrived.set(to, [publication])
    else waiting.push(publication)
  }

  /**
   * Delivers the publications that arrive at the current virtual time. They are grouped by receiver, which keeps each
   * inbox in the CPU cache.
   */
  #deliverArrived(): void {
    const arrived = [...this.#arrived]
    this.#arrived.clear()
    for (const [to, publications] of arrived)
      for (const publication of publications) this.#meshes[to]?.receive(publication)
  }

  /**
   * Finds another route for a message that a broken connection failed to deliver to the member `to`. Any member that is
   * still connected to `to` may forward it. Only messages addressed to all are forwarded.
   */
  #rerouteAfterBreak(to: number, publication: SimPublication): void {
    publication.reached.delete(to)
    if (this.#connections.isGone(to)) return
    for (const [i, mesh] of this.#meshes.entries())
      if (i !== to && this.#connections.isUp(i, to) && mesh?.forwards(publication))
        this.forward(i, publication)
  }

  #onReconnected(pairs: readonly (readonly [number, number])[]): void {
    this.#notifyPresence(new Set(pairs.flat()))
    for (const [one, other] of pairs) {
      this.#resendMissed(one, other)
      this.#resendMissed(other, one)
    }
  }

  #resendMissed(via: number, to: number): void {
    const missed = this.#meshes[via]?.heldFor(this.#meshes[to]?.self ?? '') ?? []
    for (const publication of missed) if (!publication.reached.has(to)) this.#send(via, to, publication)
  }

  /**
   * Sends the request or the answer of `Mesh.ask`. Sends it again if the connection breaks on the way, because no other
   * member has a copy to forward.
   *
   * Never settles if the sender has crashed.
   */
  async #sendReliably(
    sender: NetworkMember,
    via: number,
    to: number,
    cargo: Packet,
    signal: AbortSignal,
  ): Promise<void> {
    do {
      await this.#connected(sender, via, to, signal)
      signal.throwIfAborted()
      if (this.#meshes[via] !== sender) return never()
      await new Promise<void>((resolve) => this.#transport.send(via, to, cargo, resolve))
      signal.throwIfAborted()
    } while (!this.#connections.isUp(via, to))
  }

  async #connected(sender: NetworkMember, via: number, to: number, signal: AbortSignal): Promise<void> {
    if (this.#connections.isUp(via, to)) return
    for await (const _ of sender.presence({ signal })) if (this.#connections.isUp(via, to)) return
  }

  #notifyPresence(positions: Iterable<number>): void {
    for (const position of positions) this.#meshes[position]?.presenceChanged()
  }

  #pair(a: PeerId, b: PeerId): [number, number] {
    return [this.#positions.get(a) ?? -1, this.#positions.get(b) ?? -1]
  }

  #everyOther(position: number): number[] {
    return [...this.#meshes.keys()].filter((other) => other !== position)
  }

  #addressed(origin: number, peers: readonly PeerId[]): number[] {
    return peers.flatMap((peer) => {
      const position = this.#positions.get(peer)
      return position === undefined || position === origin || this.#excluded.has(position) ? [] : [position]
    })
  }

  #othersOf(origin: number): readonly number[] {
    const known = this.#everyoneBut[origin]
    if (known !== undefined) return known
    const listeners = this.#everyOther(origin).filter((other) => !this.#excluded.has(other))
    this.#everyoneBut[origin] = listeners
    return listeners
  }
}

function never(): Promise<never> {
  return new Promise(() => {})
}
