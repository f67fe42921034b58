/**
 * A member's published position is the model that it has announced so far: the initial model plus all quantised changes
 * that it has published.
 *
 * Each update carries the SHA-256 of its sender's position before and after the change, so a receiver notices when it
 * has missed an update. The receiver then ignores the sender until the gap is closed in one of two ways:
 * - The missing update arrives within `updateWindow` steps. The receiver applies all updates in order.
 * - The receiver fetches the whole position from other members, and checks it against the sender's digests.
 *
 * A process that has lost its position starts again from the model that it trains from (returning/rebased-update.ts).
 */

import { type Decoder, decodeDelivery } from '../../../messaging/codec.ts'
import type { FaultKind } from '../../../messaging/fault.ts'
import type { Mesh, PeerId, Step } from '../../../messaging/mesh.ts'
import { sha256, toHex } from '../../../util/digest.ts'
import { takingTurns } from '../../../util/in-turn.ts'
import { lazy } from '../../../util/lazy.ts'
import { abortable } from '../../../util/signal.ts'
import { type StoredBytes, storedVector, type Vector } from '../../../util/stored-data.ts'
import type { SavedPosition } from '../../round-saver.ts'
import { updateTags } from '../../tags.ts'
import { CommittedUpdates } from '../commitments/committed-updates.ts'
import { IdleRounds } from '../optimiser/idle-rounds.ts'
import { baseAt, isRebased } from '../returning/rebased-update.ts'
import type { RoundStore } from '../round-store.ts'
import type { Feedback } from './encode-pass.ts'
import { fetchPosition, positionTags } from './fetch-position.ts'
import { PositionRequests } from './position-requests.ts'
import { digestPass, updateFaultPass } from './update-passes.ts'
import { type Position, type Update, updateDecoder, withSize } from './updates.ts'
import { WaitingUpdates } from './waiting-updates.ts'

interface DatedPosition extends Position {
  /** The step of the last update; 0 before the first. */
  readonly step: Step
  /** The size that this update claimed; 0 if it is unknown. */
  readonly size: number
  /** The norm of the training that this update claimed. */
  readonly trainedNorm?: number | undefined
  /** True if the digest is the sender's claim, and has not been checked. */
  readonly isBelieved?: boolean
}

/** A position that the rule gets. */
export interface MovedPosition {
  readonly peer: PeerId
  readonly vector: Vector
  readonly size: number
}

/** An update whose `base` is known. */
interface DueUpdate {
  readonly peer: PeerId
  readonly step: Step
  readonly base: Position
  readonly update: Update
}

export { updateTags }

/** Number of steps for which the mesh must keep updates. After that, a missing update cannot arrive any more. */
export const updateWindow = 8

/**
 * Hashing a position costs more than moving it, so a receiver checks the digests of a large model only in every few
 * steps. A false digest does not change what an update adds. At worst a member that fetches the position gets another
 * one, which the sender could also achieve with different updates.
 */
const stepsPerCheck = (dimension: number) => Math.min(8, Math.ceil(dimension / 2 ** 17))

type UsedMesh = Pick<Mesh, 'self' | 'members' | 'clock' | 'listen' | 'blame' | 'offer' | 'ask'>

export class PublishedPositions {
  readonly decoder: Decoder<Update>
  /** The members whose positions the rule gets. The updates of the others only show that they keep up. */
  readonly trainers: readonly PeerId[]
  readonly committed = new CommittedUpdates()
  readonly idle: IdleRounds
  readonly #mesh: UsedMesh
  readonly #store: RoundStore
  readonly #first: DatedPosition
  readonly #positions: Map<PeerId, DatedPosition>
  readonly #updates: ReadonlyMap<PeerId, WaitingUpdates>
  readonly #requests = new PositionRequests(updateWindow)
  /** The step of each peer's latest invalid update, which is not taken a second time. */
  readonly #refused = new Map<PeerId, Step>()
  readonly #hasCommitments: boolean
  /** The positions that were fixed by a commitment, and that the rule has got in their round. */
  readonly #settled = new WeakSet<Position>()
  /** This member gets no updates of earlier steps. */
  #firstStep: Step = 1
  #arrival = Promise.withResolvers<void>()
  /** The store does one piece of work at a time. */
  readonly #inTurn = takingTurns()
  /** The number of running calls of `keepUnchanged`. */
  #readers = 0
  /** Outdated positions, which wait until no such call runs. */
  readonly #unused: Position[] = []
  /** The result of this member's latest update, which is known from encoding it. */
  #encoded: { readonly base: Position; readonly moved: Position } | undefined
  /** Returns this member's model before the current round, as a base. Few rounds need it, so it is hashed on demand. */
  #startBase: (() => Promise<Position>) | undefined

  constructor(
    mesh: UsedMesh,
    first: Position,
    store: RoundStore,
    evaluators?: ReadonlySet<PeerId>,
    hasCommitments = false,
  ) {
    this.#hasCommitments = hasCommitments
    this.trainers = mesh.members.map(({ peer }) => peer).filter((peer) => !evaluators?.has(peer))
    this.decoder = updateDecoder(first.vector.length, store.format)
    this.idle = new IdleRounds(store)
    this.#mesh = mesh
    this.#store = store
    this.#first = { ...first, step: 0, size: 0 }
    this.#positions = new Map(mesh.members.map(({ peer }) => [peer, this.#first]))
    this.#updates = new Map(mesh.members.map(({ peer }) => [peer, new WaitingUpdates()]))
  }

  /** Notes that the updates before `step` do not arrive, so that a gap among them is not worth a wait. */
  beginAt(step: Step): void {
    this.#firstStep = step
  }

  /** Lets `use` read the positions that have moved in the steps up to `last`. */
  withSaved(last: Step, use: (positions: readonly SavedPosition[]) => Promise<void>): Promise<void> {
    const saved = Array.from(this.#positions, ([peer, position]) => {
      const { vector, trainedNorm = 0, isBelieved = false, ...rest } = position
      return { ...rest, peer, trainedNorm, isBelieved, isIdle: this.idle.positions.has(vector) }
    })
    return this.keepUnchanged(() => use(saved.filter(({ step }) => step > 0 && step <= last)))
  }

  /** Takes over the positions of an earlier process. */
  restore(saved: readonly SavedPosition[]): void {
    for (const { peer, isIdle, ...position } of saved) {
      const vector = storedVector(position.bytes)
      if (isIdle) this.idle.positions.add(vector)
      this.#move(peer, { ...position, vector }, position.step)
    }
  }

  /** Sets this member's model before the current round. It must stay unchanged until the next call. */
  setStartModel(model: Float32Array | undefined): void {
    this.#startBase = model && lazy(() => baseAt(model, this.#store))
  }

  /**
   * Returns this member's update towards `model`, which is valid until the next call; undefined if it is not finite.
   *
   * @param rebases whether the update is relative to the start model, instead of this member's position
   */
  encodeMove(
    model: Float32Array | StoredBytes,
    size = 0,
    feedback?: Feedback,
    rebases = false,
  ): Promise<Uint8Array | undefined> {
    return this.#inTurn(async () => {
      const base = (rebases && (await this.#startBase?.())) || this.#positionOf(this.#mesh.self)
      const update = await this.#store.encode(base, model, await this.idle.feedbackFor(model, feedback))
      this.#encoded = update && { base, moved: update.moved }
      return update && withSize(update.payload, size, this.#store.format)
    })
  }

  /** Runs `read`. The vectors that `after` returns meanwhile stay valid. Otherwise later updates may overwrite them. */
  async keepUnchanged<T>(read: () => Promise<T>): Promise<T> {
    this.#readers += 1
    try {
      return await read()
    } finally {
      this.#readers -= 1
      this.#releaseUnused()
    }
  }

  async follow(signal: AbortSignal): Promise<void> {
    for await (const delivery of this.#mesh.listen(updateTags, { signal })) {
      const update = decodeDelivery(this.decoder, delivery)
      if ('value' in update) this.take(delivery.from, delivery.tag.step, update.value)
      else {
        this.#refused.set(delivery.from, delivery.tag.step)
        this.#wake()
      }
    }
  }

  /** Lets the rule of `step` also get positions that were not fixed by a commitment in time, if it needs them. */
  admitLate(step: Step): void {
    this.committed.admitLate(step)
    this.#wake()
  }

  take(peer: PeerId, step: Step, update: Update): void {
    if (step > this.#positionOf(peer).step && step !== this.#refused.get(peer))
      this.#updates.get(peer)?.add(step, update)
    this.#wake()
  }

  /** Returns the latest step that `count` trainers have reached. An evaluator must not make them skip a round. */
  stepReachedBy(count: number): Step {
    return this.trainers.map((peer) => this.#newestStepOf(peer)).sort((a, b) => b - a)[count - 1] ?? 0
  }

  #newestStepOf(peer: PeerId): Step {
    const waiting = this.#updates.get(peer)?.newestStep ?? 0
    return Math.max(this.#positionOf(peer).step, waiting)
  }

  async waitForStep(step: Step, count: number, signal: AbortSignal): Promise<undefined> {
    while (this.stepReachedBy(count) < step) await abortable(this.#arrival.promise, signal)
    return undefined
  }

  /** Applies the updates of `step` while others are still on their way, so that `after` has little left to do. */
  async applyOnArrival(step: Step, signal: AbortSignal): Promise<never> {
    for (;;) {
      const arrival = this.#arrival
      await this.#applyAll(step, signal)
      await abortable(arrival.promise, signal)
    }
  }

  /**
   * Returns the members' positions after `step`, in the order of the member list. Waits until at least `minimum`
   * positions are known. Members whose updates are still missing are left out, and so are those that have not
   * committed in time.
   */
  async after(step: Step, minimum: number, signal: AbortSignal): Promise<readonly MovedPosition[]> {
    this.#requests.endOutdated(step)
    for (;;) {
      const arrival = this.#arrival
      await this.#applyAll(step, signal)
      // An update that has arrived meanwhile would look like one after a gap.
      if (arrival !== this.#arrival) continue
      this.#settle(step)
      const all = this.movedIn(step)
      const settled = all.filter(({ peer }) => this.isSettled(peer))
      if (settled.length < minimum) this.committed.noteShortage(step)
      const moved = this.committed.admitsOthers(step) ? all : settled
      const canContinue = moved.length >= minimum
      for (const peer of this.trainers) this.#askForPositionIfDue(peer, step, canContinue, signal)
      if (canContinue) return moved
      await abortable(this.#arrival.promise, signal)
    }
  }

  /**
   * Waits until the positions of `senders` are those after `step`, or until one of them cannot be.
   *
   * @param signals `waiting` ends the wait, and `signal` the downloads that it begins
   */
  async reach(
    step: Step,
    senders: readonly PeerId[],
    { waiting, signal }: { readonly waiting: AbortSignal; readonly signal: AbortSignal },
  ): Promise<void> {
    for (;;) {
      const arrival = this.#arrival
      await this.#applyAll(step, waiting)
      if (arrival !== this.#arrival) continue
      const lacking = senders.filter((peer) => this.#positionOf(peer).step !== step)
      if (lacking.length === 0) return
      for (const peer of lacking) this.#askForPositionIfDue(peer, step, true, signal)
      if (!lacking.every((peer) => this.#mayReach(peer, step))) return
      await abortable(this.#arrival.promise, waiting)
    }
  }

  /** An update that has arrived and does not fit needs a download, or an earlier update. */
  #mayReach(peer: PeerId, step: Step): boolean {
    const known = this.#positionOf(peer).step
    if (known > step || (this.#refused.get(peer) ?? 0) > known) return false
    if (this.#requests.isOpen(peer)) return true
    return (
      this.#waitingBy(peer, step).length === 0 ||
      (known >= step - updateWindow && !this.#updates.get(peer)?.byStep.has(known + 1))
    )
  }

  /** Whether the rule gets the position of `peer` in `step`, once the exchange has ended. */
  entersRule(peer: PeerId, step: Step): boolean {
    return this.isSettled(peer) || this.committed.admitsOthers(step)
  }

  /** Waits for the downloads that `after` has begun, as far as `peers` need them to reach `step`. */
  async waitForDownloads(step: Step, peers: readonly PeerId[], signal: AbortSignal): Promise<void> {
    const isDownloading = (peer: PeerId) => this.#positionOf(peer).step < step && this.#requests.isOpen(peer)
    while (peers.some(isDownloading)) await abortable(this.#arrival.promise, signal)
  }

  /** Returns the trainers' positions that have reached `step`, without applying any update. */
  movedIn(step: Step): MovedPosition[] {
    return this.trainers.flatMap((peer) => {
      const { vector, size, step: reached } = this.#positionOf(peer)
      return reached < step ? [] : [{ peer, vector, size }]
    })
  }

  /** Returns one digest of all that a round reads of the positions of `peers`. */
  digestOf(peers: readonly PeerId[]): string {
    const lines = peers.map((peer) => {
      const { digest, size, trainedNorm = 0 } = this.#positionOf(peer)
      return `${peer} ${digest} ${size} ${trainedNorm}`
    })
    return toHex(sha256(Buffer.from(lines.sort().join('\n'))))
  }

  /** Checks the digests that were believed, unless a commitment has fixed their update. */
  haveTrueDigests(peers: readonly PeerId[]): Promise<boolean> {
    return this.#inTurn(async () => {
      for (const peer of peers) {
        const { bytes, digest, isBelieved } = this.#positionOf(peer)
        if (!isBelieved || this.isSettled(peer)) continue
        if (digest !== (await this.#store.run(digestPass, { bytes }))) return false
      }
      return true
    })
  }

  /** Whether `peer` has fixed its current position by a commitment in time. */
  isSettled(peer: PeerId): boolean {
    return this.#settled.has(this.#positionOf(peer))
  }

  #settle(step: Step): void {
    for (const peer of this.trainers) {
      const position = this.#positionOf(peer)
      if (!this.committed.isFixed(peer, step, position)) continue
      this.#settled.add(position)
      // A copy that arrived later would give an attacker a second position to choose from.
      this.#requests.end(peer)
    }
  }

  /** Returns the norm of the training that the latest update of `peer` has claimed. */
  trainedNormOf(peer: PeerId): number {
    return this.#positionOf(peer).trainedNorm ?? 0
  }

  /** Returns the position of `peer` after `step`; undefined if an update is missing. */
  async positionAfter(peer: PeerId, step: Step): Promise<Vector | undefined> {
    await this.#apply([peer], step)
    const position = this.#positionOf(peer)
    return position.step >= step ? position.vector : undefined
  }

  /** The own update comes first, because it frees a position without taking one. */
  #applyAll(step: Step, signal: AbortSignal): Promise<void> {
    return this.#apply(new Set([this.#mesh.self, ...this.#updates.keys()]), step, signal)
  }

  /** Applies the updates of `peers` that are due by `step`. */
  #apply(peers: Iterable<PeerId>, step: Step, signal?: AbortSignal): Promise<void> {
    const store = this.#store
    const shape = { dimension: this.#first.vector.length, format: store.format }
    return this.#inTurn(async () => {
      for (const peer of peers) {
        if (this.#updates.get(peer)?.byStep.size === 0) continue
        for (const due of this.#dueUpdates(peer, step, await this.#rebasedFrom(peer, step))) {
          signal?.throwIfAborted()
          const next = this.#takeEncoded(due) ?? (await store.move(due.base, due.update, this.#believed(due)))
          const fault = next
            ? undefined
            : await store.run(updateFaultPass, { ...shape, payload: due.update.payload })
          if (next) await this.idle.examine(due.base, due.update, next)
          if (!this.#accept(due, next, fault) && next !== undefined) store.release(next)
        }
      }
    })
  }

  /** Returns the base that a restarted `peer` has probably used, if such an update is due by `step`. */
  async #rebasedFrom(peer: PeerId, step: Step): Promise<Position | undefined> {
    if (!this.#waitingBy(peer, step).some(isRebased)) return undefined
    return (peer === this.#mesh.self && this.#encoded?.base) || this.#startBase?.()
  }

  #waitingBy(peer: PeerId, last: Step): Update[] {
    const updates = [...(this.#updates.get(peer)?.byStep ?? [])]
    return updates.flatMap(([step, update]) => (step <= last ? update : []))
  }

  #releaseUnused(): void {
    if (this.#readers === 0) for (const position of this.#unused.splice(0)) this.#store.release(position)
  }

  /**
   * Returns the digest that an update claims for its result, unless it is the sender's turn to be checked. A commitment
   * fixes only the change, so the digest is also checked if the sender could choose the base after it has committed.
   */
  #believed({ peer, step, base, update }: DueUpdate): string | undefined {
    const isBaseFixed = step === 1 || (this.#settled.has(base) && this.#positionOf(peer).step === step - 1)
    if (this.#hasCommitments && !isBaseFixed) return undefined
    const turn = step + this.#mesh.members.findIndex((member) => member.peer === peer)
    return turn % stepsPerCheck(this.#first.vector.length) === 0 ? undefined : update.after
  }

  #takeEncoded({ peer, base, update }: DueUpdate): Position | undefined {
    const encoded = this.#encoded
    if (peer !== this.#mesh.self || encoded?.base !== base || encoded.moved.digest !== update.after)
      return undefined
    this.#encoded = undefined
    return encoded.moved
  }

  /** Makes `next`, the result of an update, the sender's position. Returns false if it is invalid or outdated. */
  #accept(
    { peer, step, base, update }: DueUpdate,
    next: Position | undefined,
    fault: FaultKind = 'CODEC_NOT_FINITE',
  ): boolean {
    this.#updates.get(peer)?.delete(step)
    if (next?.digest !== update.after) {
      const kind = next === undefined ? fault : 'AGREEMENT_WRONG_PAYLOAD'
      this.#refused.set(peer, step)
      this.#mesh.blame({ peer, kind, tag: { ...updateTags, step } })
      return false
    }
    // A fetched position may have overtaken the update.
    if (step <= this.#positionOf(peer).step) return false
    const isBelieved = this.#believed({ peer, step, base, update }) !== undefined
    const { size, trainedNorm } = update
    this.#move(peer, { ...next, step, size, trainedNorm, isBelieved }, step)
    return true
  }

  /** Yields the updates of `peer` up to the step `last` in order. The caller must apply each before it takes the next. */
  *#dueUpdates(peer: PeerId, last: Step, start: Position | undefined): Generator<DueUpdate, void> {
    const updates = this.#updates.get(peer) ?? new WaitingUpdates()
    const due = [...updates.byStep].filter(([step]) => step <= last).sort(([a], [b]) => a - b)
    for (const [step, update] of due) {
      const base = [this.#positionOf(peer), this.#first, start].find((one) => one?.digest === update.before)
      if (base !== undefined) yield { peer, step, base, update }
      // An exact update replaces every coordinate of its base.
      else if (this.#store.format.isExact && this.#lacksHistory(peer))
        yield { peer, step, base: this.#first, update }
    }
    const oldest = Math.max(this.#positionOf(peer).step + 1, last - updateWindow)
    for (const step of updates.byStep.keys()) if (step < oldest) updates.delete(step)
  }

  #lacksHistory(peer: PeerId): boolean {
    return this.#positionOf(peer).step < this.#firstStep - 1
  }

  #askForPositionIfDue(peer: PeerId, step: Step, canContinue: boolean, parent: AbortSignal): void {
    const waiting = this.#waitingBy(peer, step)
    if (waiting.length === 0) return
    // A sender whose first update was late sends another one relative to the model.
    const isCurrent = !canContinue || this.#updates.get(peer)?.byStep.has(step) === true
    if (!isCurrent && waiting.every(isRebased)) return
    const hasRestarted = isCurrent && (waiting.some(isRebased) || this.#lacksHistory(peer))
    const gap = { step, knownStep: this.#positionOf(peer).step, hasRestarted, canContinue }
    if (!this.#requests.isDue(peer, gap)) return
    const request = {
      origin: peer,
      asksOriginFirst: hasRestarted,
      step,
      dimension: this.#first.vector.length,
      signal: AbortSignal.any([parent, this.#requests.begin(peer, step)]),
    }
    fetchPosition(this.#mesh, request, async (copy, signal) =>
      this.#takePosition(peer, await this.#store.adopt(copy), step, signal),
    ).catch(() => {})
  }

  /**
   * Stores a fetched copy of the position of `peer`, once the copy is known to be genuine.
   *
   * The copy may come from any member, so it may be forged. But every update that `peer` signs carries the digests of
   * its position before and after the update. So the method waits for an update with the copy's digest.
   */
  async #takePosition(peer: PeerId, position: Position, ownStep: Step, signal: AbortSignal): Promise<void> {
    let askedStep = 0
    for (;;) {
      const steps = Array.from(this.#updates.get(peer)?.byStep ?? [], ([step, { before, after }]) =>
        after === position.digest ? step : before === position.digest ? step - 1 : 0,
      )
      const step = Math.max(0, ...steps)
      if (step > this.#positionOf(peer).step) {
        const updates = this.#updates.get(peer)?.byStep
        const { size = 0, trainedNorm } = updates?.get(step) ?? updates?.get(step + 1) ?? {}
        this.#move(peer, { ...position, step, size, trainedNorm }, ownStep)
        this.#requests.end(peer)
        this.#wake()
        return
      }
      // The mesh may have refused the update with this digest as too far ahead, just before this member caught up.
      const known = [...(this.#updates.get(peer)?.byStep.keys() ?? [])]
      const previous = Math.max(0, ...known) - 1
      if (previous > askedStep && !known.includes(previous)) {
        askedStep = previous
        // The answer arrives through `follow`.
        this.#mesh.ask(peer, { ...updateTags, step: previous }, { signal }).catch(() => {})
      }
      await abortable(this.#arrival.promise, signal)
    }
  }

  /**
   * @param ownStep a step that this member has reached. The position is offered under no later one, because an offer
   *   reserves its step on disk, and `peer` alone has chosen the step of a downloaded position
   */
  #move(peer: PeerId, position: DatedPosition, ownStep: Step): void {
    this.#unused.push(this.#positionOf(peer))
    this.#positions.set(peer, position)
    this.#releaseUnused()
    const tag = { ...positionTags, step: Math.min(position.step, ownStep), origin: peer }
    this.#mesh.offer(tag, () => this.#store.share(this.#positionOf(peer)))
  }

  #wake(): void {
    this.#arrival.resolve()
    this.#arrival = Promise.withResolvers()
  }

  #positionOf(peer: PeerId): DatedPosition {
    const position = this.#positions.get(peer)
    if (position === undefined) throw new RangeError(`${peer} is not a member`)
    return position
  }
}
