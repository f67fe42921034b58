/**
 * A member's published position is the model that it has announced so far: the initial model plus all quantised changes
 * that it has published.
 *
 * Each update carries the SHA-256 of its sender's position before and after the change, so a receiver notices when it
 * has missed an update. The receiver then ignores the sender until the gap is closed in one of two ways:
 * - The missing update arrives within `updateWindow` steps. The receiver applies all updates in order.
 * - The receiver fetches the whole position from other members, and checks it against the sender's digests.
 *
 * A process that has lost its position starts again from the initial model, which all members know.
 */
import { type Decoder, decodeDelivery, f32 } from '../../mesh/codec.ts'
import type { Mesh, PeerId, Step, TagPattern } from '../../mesh/mesh.ts'
import { abortable, withChildSignal } from '../../util/signal.ts'
import type { Vector } from '../../util/stored-data.ts'
import {
  encodeUpdate,
  movePosition,
  type Position,
  positionAt,
  type Update,
  type UpdateFormat,
  updateDecoder,
} from './updates.ts'

interface DatedPosition extends Position {
  /** The step of the last update; 0 before the first. */
  readonly step: Step
  /**
   * True if this position has a large rounding error, because the member has just restarted.
   *
   * A position is normally the sum of many small quantised updates. A restarted member has lost this sum, so it sends
   * all its progress since the initial model as one update. The rounding error grows with an update's size.
   */
  readonly isCoarse?: boolean
}

export const updateTags = { phase: 'gradient', kind: 'update', round: 0 } as const satisfies TagPattern

/**
 * Matches the messages that carry a whole position instead of an update.
 *
 * A complete tag has two more fields: `step`, and `origin` for the member whose position the message carries.
 */
export const positionTags = { phase: 'gradient', kind: 'position', round: 0 } as const satisfies TagPattern

/** Number of steps for which the mesh must keep updates. After that, a missing update cannot arrive any more. */
export const updateWindow = 8

/**
 * How many steps this member waits before it requests the same peer's position again. Requests are expensive: with
 * 4-bit quantisation, a position is as large as 8 updates. The pause is skipped if this member has too few positions to
 * finish the step.
 */
const requestPauseSteps = 16

/**
 * Returns how long to wait for a requested position of `bytes` bytes: 1 s per MB, and at least 1 s.
 *
 * Any member may hold a copy of the position, so this peer asks the members one after another. If no copy has arrived
 * after this time, the peer asks one more member.
 */
const headStartMs = (bytes: number) => Math.max(1000, bytes / 1000)

type UsedMesh = Pick<Mesh, 'self' | 'members' | 'clock' | 'listen' | 'blame' | 'offer' | 'ask' | 'scratch'>

export class PublishedPositions {
  readonly decoder: Decoder<Update>
  readonly #mesh: UsedMesh
  readonly #format: UpdateFormat
  readonly #first: DatedPosition
  readonly #positions: Map<PeerId, DatedPosition>
  readonly #updates: ReadonlyMap<PeerId, Map<Step, Update>>
  /**
   * The latest request for each peer's whole position. This member makes such a request when it has missed some of the
   * peer's updates.
   */
  readonly #requests = new Map<PeerId, { readonly step: Step; readonly end: AbortController }>()
  #arrival = Promise.withResolvers<void>()

  constructor(mesh: UsedMesh, first: Float32Array, format: UpdateFormat) {
    this.decoder = updateDecoder(first.length, format)
    this.#mesh = mesh
    this.#format = format
    this.#first = { ...positionAt(first), step: 0 }
    this.#positions = new Map(mesh.members.map(({ peer }) => [peer, this.#first]))
    this.#updates = new Map(mesh.members.map(({ peer }) => [peer, new Map()]))
  }

  encodeMove(model: Float32Array): Uint8Array | undefined {
    return encodeUpdate(this.#positionOf(this.#mesh.self), model, this.#format, this.#mesh.scratch)?.payload
  }

  async follow(signal: AbortSignal): Promise<void> {
    for await (const delivery of this.#mesh.listen(updateTags, { signal })) {
      const update = decodeDelivery(this.decoder, delivery)
      if ('value' in update) this.take(delivery.from, delivery.tag.step, update.value)
    }
  }

  take(peer: PeerId, step: Step, update: Update): void {
    if (step > this.#positionOf(peer).step) this.#updates.get(peer)?.set(step, update)
    this.#wake()
  }

  stepReachedBy(count: number): Step {
    const newest = Array.from(this.#updates, ([peer, updates]) =>
      Math.max(this.#positionOf(peer).step, ...updates.keys()),
    )
    return newest.sort((a, b) => b - a)[count - 1] ?? 0
  }

  async waitForStep(step: Step, count: number, signal: AbortSignal): Promise<undefined> {
    while (this.stepReachedBy(count) < step) await abortable(this.#arrival.promise, signal)
    return undefined
  }

  /**
   * Returns the members' positions after `step`, in the order of the member list. Waits until at least `minimum`
   * positions are known. Members whose updates are still missing are left out.
   */
  async after(
    step: Step,
    minimum: number,
    signal: AbortSignal,
  ): Promise<readonly { readonly peer: PeerId; readonly vector: Vector }[]> {
    // Nobody answers a request from before the window, and open requests are limited.
    for (const request of this.#requests.values()) if (request.step < step - updateWindow) request.end.abort()
    for (;;) {
      if (this.#mesh.scratch !== undefined) await this.#applyWithPauses(step)
      const moved = this.#mesh.members.flatMap(({ peer }) => {
        const vector = this.positionAfter(peer, step)
        return vector === undefined ? [] : [{ peer, vector }]
      })
      const canContinue = moved.length >= minimum
      for (const peer of this.#updates.keys())
        if (this.#needsPosition(peer, step, canContinue)) this.#askForPosition(peer, step, signal)
      if (canContinue) return moved
      await abortable(this.#arrival.promise, signal)
    }
  }

  /**
   * Counts the members that restarted just before `step`. Their positions are imprecise, because they sent all their
   * progress as one large quantised update.
   */
  countCoarse(step: Step): number {
    return [...this.#positions.values()].filter((one) => one.step === step && one.isCoarse).length
  }

  positionAfter(peer: PeerId, step: Step): Vector | undefined {
    this.#applyUpdates(peer, step)
    const position = this.#positionOf(peer)
    return position.step >= step ? position.vector : undefined
  }

  /**
   * Applies the received updates member by member, with a short pause before each member. Updating a large model can
   * take seconds, and the pauses let this peer handle network messages in between.
   */
  async #applyWithPauses(step: Step): Promise<void> {
    for (const [peer, updates] of this.#updates) {
      if (updates.size > 0) await this.#mesh.clock.sleep(1)
      this.#applyUpdates(peer, step)
    }
  }

  #applyUpdates(peer: PeerId, last: Step): void {
    const updates = this.#updates.get(peer) ?? new Map<Step, Update>()
    const due = [...updates].filter(([step]) => step <= last).sort(([a], [b]) => a - b)
    for (const [step, { before, after, change }] of due) {
      const base = [this.#positionOf(peer), this.#first].find(({ digest }) => digest === before)
      if (base === undefined) continue
      updates.delete(step)
      const next = movePosition(base, change, this.#format, this.#mesh.scratch)
      const tag = { ...updateTags, step }
      if (next === undefined) this.#mesh.blame({ peer, kind: 'CODEC_NOT_FINITE', tag })
      else if (next.digest !== after) this.#mesh.blame({ peer, kind: 'AGREEMENT_WRONG_PAYLOAD', tag })
      else this.#move(peer, { ...next, step, isCoarse: base === this.#first && step > 1 })
    }
    const oldest = Math.max(this.#positionOf(peer).step + 1, last - updateWindow)
    for (const step of updates.keys()) if (step < oldest) updates.delete(step)
  }

  /**
   * Whether to download the whole position of `peer` now, to make up for missed updates.
   *
   * A download is expensive, and an attacker could provoke one by withholding updates. So this member first waits until
   * the updates can no longer arrive, and downloads at most once in `requestPauseSteps` steps.
   *
   * @param canContinue whether the step can finish without the download. If it cannot, one download per step is allowed
   */
  #needsPosition(peer: PeerId, step: Step, canContinue: boolean): boolean {
    const isDue = [...(this.#updates.get(peer)?.keys() ?? [])].some((published) => published <= step)
    if (!isDue) return false
    const askedAt = this.#requests.get(peer)?.step ?? Number.NEGATIVE_INFINITY
    if (!canContinue) return step > askedAt
    return step >= askedAt + requestPauseSteps && this.#positionOf(peer).step < step - updateWindow
  }

  #askForPosition(peer: PeerId, step: Step, signal: AbortSignal): void {
    const end = new AbortController()
    this.#requests.get(peer)?.end.abort()
    this.#requests.set(peer, { step, end })
    const { self, members, clock } = this.#mesh
    const peers = members.map((member) => member.peer)
    const own = peers.indexOf(self)
    // Each member first asks the member after itself in the list. So not all members ask the same one.
    const holders = [...peers.slice(own + 1), ...peers.slice(0, own)]
    const answered = withChildSignal(AbortSignal.any([signal, end.signal]), (signal) =>
      Promise.any(
        holders.map(async (holder, i) => {
          await clock.sleep(i * headStartMs(this.#first.bytes.byteLength), { signal })
          signal.throwIfAborted()
          await this.#takePosition(peer, await this.#fetchPosition(holder, peer, step, signal), signal)
        }),
      ),
    )
    answered.catch(() => {})
  }

  async #fetchPosition(holder: PeerId, origin: PeerId, step: Step, signal: AbortSignal): Promise<Position> {
    const payload = await this.#mesh.ask(holder, { ...positionTags, step, origin }, { signal })
    const decoded = f32(this.#first.vector.length).decode(payload)
    if ('fault' in decoded) throw new RangeError(decoded.fault)
    const { scratch } = this.#mesh
    return positionAt(scratch ? decoded.value : decoded.value.slice(), scratch)
  }

  /**
   * Stores a fetched copy of the position of `peer`, once the copy is known to be genuine.
   *
   * The copy may come from any member, so it may be forged. But every update that `peer` signs carries the digests of
   * its position before and after the update. So the method waits for an update with the copy's digest.
   */
  async #takePosition(peer: PeerId, position: Position, signal: AbortSignal): Promise<void> {
    let askedStep = 0
    for (;;) {
      const steps = Array.from(this.#updates.get(peer) ?? [], ([step, { before, after }]) =>
        after === position.digest ? step : before === position.digest ? step - 1 : 0,
      )
      const step = Math.max(0, ...steps)
      if (step > this.#positionOf(peer).step) {
        this.#move(peer, { ...position, step })
        this.#wake()
        return
      }
      // The mesh may have refused the update with this digest as too far ahead, just before this member caught up.
      const known = [...(this.#updates.get(peer)?.keys() ?? [])]
      const previous = Math.max(0, ...known) - 1
      if (previous > askedStep && !known.includes(previous)) {
        askedStep = previous
        // The answer arrives through `follow`.
        this.#mesh.ask(peer, { ...updateTags, step: previous }, { signal }).catch(() => {})
      }
      await abortable(this.#arrival.promise, signal)
    }
  }

  #move(peer: PeerId, position: DatedPosition): void {
    this.#positions.set(peer, position)
    const tag = { ...positionTags, step: position.step, origin: peer }
    this.#mesh.offer(tag, () => this.#positionOf(peer).bytes)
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
