/**
 * An adapter that lets the ordinary attacks run against robust local steps.
 *
 * An attack reads and forges float32 vectors, but this protocol sends quantised updates. The adapter converts in both
 * directions:
 * - It decodes each arriving update into the vector that an honest receiver would pass to its rule.
 * - It encodes each forged vector as an update, by the reverse conversion.
 *
 * In a swarm with commitments, the attack gets the vectors of the round before (`UpdateControl.vectorsBefore`).
 */

import type { Delivery, Mesh, PeerId, PublishOptions, Step, Tag, TagPattern } from '../../messaging/mesh.ts'
import { matchesTag } from '../../messaging/tag.ts'
import type { UpdateControl } from '../../messaging/update-control.ts'
import { wrapMesh } from '../../messaging/wrap-mesh.ts'
import type { Learner } from '../../model/learner.ts'
import { loadVector } from '../../util/stored-data.ts'
import { allFinite, bytesOf, copyBytes } from '../../util/typed-array.ts'
import { type AttackedVectors, type ProtocolPlan, type ProtocolStart, usesCommitments } from '../protocol.ts'
import { subtract } from '../vectors.ts'
import { committingFirst, revealingEarly } from './commitments/attacked-commitments.ts'
import { controlCommitments } from './commitments/commitment-control.ts'
import { omitRepeatedModels, publishFullModels } from './repeated-models.ts'
import { memoryStore } from './round-store.ts'
import { PublishedPositions, updateTags } from './updates/positions.ts'
import type { UpdateFormat } from './updates/update-passes.ts'
import {
  encodeUpdate,
  type Position,
  positionAt,
  sizeIn,
  trainedNormIn,
  updateBytes,
  withSize,
  withTrainedNorm,
} from './updates/updates.ts'

const vectorTags = { ...updateTags, kind: 'value' } as const satisfies TagPattern

export class AttackedDifferences implements AttackedVectors {
  onLate: (step: Step) => void = () => {}
  readonly #mesh: Mesh
  readonly #commits: boolean
  readonly #format: UpdateFormat
  /** The attacker's model at the start of the current step: one value for each parameter. */
  #model: Float32Array = new Float32Array()
  /** The position of each member. Undefined until the protocol reads the initial model from the learner. */
  #positions: PublishedPositions | undefined
  /**
   * The attacker's position as each other member sees it. The entries differ if the attacker has sent different updates
   * to different members.
   */
  readonly #known = new Map<PeerId, Position & { readonly step: Step }>()
  #honest: { readonly tag: Tag; readonly payload: Uint8Array } | undefined
  /** The latest model that the protocol has read or loaded. */
  #trained: Float32Array = new Float32Array()
  /** The latest size in each member's updates. */
  readonly #sizes = new Map<PeerId, number>()
  readonly #control: UpdateControl
  #claim: (step: Step, recipient: number) => number | undefined = () => undefined
  #sharesView = false
  #start: ProtocolStart | undefined
  /** The step that the attacker's protocol code has reached. */
  #step: Step = 0
  /** The latest step for which the attacker has taken a forged update itself. */
  #forgedStep: Step = 0
  /** With commitments: the attacker's latest round, its model before that round, and the vectors of the one before. */
  #round: { step: Step; model: Float32Array; before: [PeerId, Float32Array][] } | undefined

  constructor(mesh: Mesh, format: UpdateFormat, plan?: ProtocolPlan) {
    const { sizes: fixedSizes, evaluators, f = 0 } = plan ?? {}
    const trainers = mesh.members.map(({ peer }) => peer).filter((peer) => !evaluators?.has(peer))
    this.#commits = plan !== undefined && usesCommitments(plan)
    const controlled = controlCommitments(mesh, trainers)
    this.#mesh = this.#commits
      ? committingFirst(controlled.mesh, { trainers, f, onLate: (step) => this.onLate(step) })
      : mesh
    this.#format = format
    this.#control = {
      weighsSizes: format.hasSize === true || fixedSizes !== undefined,
      model: () => this.#model.slice(),
      ...(this.#commits && {
        commitments: controlled.control,
        vectorsBefore: async (step: Step) => (this.#round?.step === step ? this.#round.before : []),
      }),
      sizeOf: (peer, step) =>
        (peer === mesh.self && format.hasSize ? this.#claim(step, 0) : undefined) ??
        (fixedSizes ?? this.#sizes).get(peer) ??
        0,
      claim: (size) => {
        this.#claim = size
      },
      shareHonestView: () => {
        this.#sharesView = true
      },
    }
  }

  readonly onStart = (start: ProtocolStart): void => {
    this.#start = start
    this.#begin(loadVector(start.firstModel))
    this.#setModel(start.model)
  }

  observe(learner: Learner): Pick<Learner, 'parameters' | 'load'> {
    return {
      parameters: async () => {
        const model = await learner.parameters()
        if (this.#positions === undefined) this.#begin(model)
        this.#trained = model
        return model
      },
      load: async (model) => {
        this.#setModel(model)
        this.#trained = model
        await learner.load(model)
      },
    }
  }

  wrapEncoded(attack: (mesh: Mesh) => Mesh): Mesh {
    const attacking = attack(this.#mesh)
    return this.#commits ? revealingEarly(attacking) : attacking
  }

  wrapMesh(attack: (mesh: Mesh, updates: UpdateControl) => Mesh): Mesh {
    return this.wrapEncoded(() => this.#decodingMesh(attack))
  }

  /** With commitments, the others would refuse its honest update. So the attacker's own rule must get the forged one. */
  get #takesForged(): boolean {
    return this.#sharesView || this.#commits
  }

  #decodingMesh(attack: (mesh: Mesh, updates: UpdateControl) => Mesh): Mesh {
    const mesh = omitRepeatedModels(this.#mesh)
    const attacking = attack(
      wrapMesh(mesh, {
        publish: (tag, payload, options) =>
          isVector(tag) ? this.#publish(tag, payload, options) : mesh.publish(tag, payload, options),
        listen: (pattern, options) =>
          isVector(pattern) ? this.#listen(pattern, options) : mesh.listen(pattern, options),
      }),
      this.#control,
    )
    const attacked = publishFullModels(attacking)
    return wrapMesh(attacked, {
      advance: (step) => {
        this.#step = step
        attacked.advance(step)
      },
      publish: async (tag, payload, options) => {
        const vector = matchesTag(updateTags, tag) ? await this.#ownVector(tag, payload) : undefined
        if (vector === undefined) return attacked.publish(tag, payload, options)
        if (this.#commits) this.#beginRound(tag.step)
        this.#honest = { tag, payload }
        this.#sizes.set(this.#mesh.self, sizeIn(payload, this.#format))
        await attacked.publish({ ...tag, kind: vectorTags.kind }, vector, options)
      },
    })
  }

  /** The protocol applies no update of `step` before the attacker has published. */
  #beginRound(step: Step): void {
    const last = this.#round
    const moved = last?.step === step - 1 ? (this.#start?.movedIn?.(last.step) ?? []) : []
    const before = moved.map(({ peer, vector, size }): [PeerId, Float32Array] => {
      this.#sizes.set(peer, size)
      return [peer, this.#vectorTo(loadVector(vector), last?.model)]
    })
    this.#round = { step, model: this.#model.slice(), before }
  }

  #setModel(model: Float32Array): void {
    this.#model = model
    this.#positions?.setStartModel(model)
  }

  #begin(first: Float32Array): void {
    this.#model = first
    const position = { ...positionAt(first), step: 0 }
    this.#positions = new PublishedPositions(this.#mesh, position, memoryStore(first.length, this.#format))
    for (const { peer } of this.#mesh.members) this.#known.set(peer, position)
  }

  async #publish(tag: Tag, payload: Uint8Array, options: PublishOptions = {}): Promise<void> {
    const { self, members } = this.#mesh
    const { to = members.map(({ peer }) => peer) } = options
    const update = { ...tag, kind: updateTags.kind }
    const honest = this.#honest
    if (honest !== undefined && to.includes(self) && !this.#takesForged)
      await this.#mesh.publish(update, honest.payload, { to: [self] })
    const others = members.map(({ peer }) => peer).filter((peer) => peer !== self)
    const sizeFor = (peer: PeerId) =>
      this.#claim(tag.step, Math.max(0, others.indexOf(peer))) ?? this.#sizes.get(self) ?? 0
    const norm = honest ? trainedNormIn(honest.payload, this.#format) : 0
    const recipients = Map.groupBy(
      to.filter((peer) => peer !== self),
      (peer) => this.#known.get(peer),
    )
    // All updates are encoded before the first is sent, because the protocol code may load its next model meanwhile.
    const messages = [...recipients].flatMap(([position, peers]) => {
      const forged = position && this.#encode(position, payload)
      // A late update moves the position too. One for an old or a future step does not.
      if (position && forged && position.step < tag.step && tag.step <= (honest?.tag.step ?? 0)) {
        const moved = { ...forged.moved, step: tag.step }
        for (const peer of peers) this.#known.set(peer, moved)
      }
      if (!forged) return { peers, bytes: this.#invalidUpdate(payload) }
      return Array.from(Map.groupBy(peers, this.#format.hasSize ? sizeFor : () => 0), ([size, peers]) => ({
        peers,
        bytes: withSize(withTrainedNorm(forged.payload.slice(), norm, this.#format), size, this.#format),
      }))
    })
    for (const { peers, bytes } of messages)
      await this.#mesh.publish(update, bytes, { ...options, to: peers })
    if (!this.#takesForged || messages[0] === undefined) return
    if (tag.step <= this.#forgedStep || tag.step > (honest?.tag.step ?? 0)) return
    this.#forgedStep = tag.step
    await this.#mesh.publish(update, messages[0].bytes, { to: [self] })
  }

  /** Returns an update with the fault of a `payload` that cannot be encoded, so that recipients report that fault. */
  #invalidUpdate(payload: Uint8Array): Uint8Array {
    const length = updateBytes(this.#model.length, this.#format)
    if (payload.length !== 4 * this.#model.length) return payload.subarray(0, length)
    // A float with all bits set is NaN.
    return new Uint8Array(length).fill(0xff)
  }

  #encode(position: Position, payload: Uint8Array) {
    if (payload.length !== 4 * this.#model.length) return undefined
    const vector = new Float32Array(copyBytes(payload).buffer)
    return allFinite(vector) ? encodeUpdate(position, subtract(this.#model, vector), this.#format) : undefined
  }

  async *#listen(
    pattern: TagPattern,
    options: { readonly signal: AbortSignal },
  ): AsyncGenerator<Delivery, void> {
    // Listen to all steps, because a position is the sum of all updates so far.
    for await (const { from, tag, payload } of this.#mesh.listen(updateTags, options)) {
      // With a shared view, the attacker's own updates are forged, and `#ownVector` does not need them.
      if (this.#takesForged && from === this.#mesh.self) continue
      const position = await this.#positionOf(from, tag, payload)
      const seen = { ...tag, kind: vectorTags.kind }
      if (position !== undefined && matchesTag(pattern, seen))
        yield { from, tag: seen, payload: bytesOf(this.#vectorTo(position)) }
    }
  }

  /** Returns the vector of the attacker's honest update. */
  async #ownVector(tag: Tag, payload: Uint8Array): Promise<Uint8Array | undefined> {
    const position = this.#takesForged ? this.#trained : await this.#positionOf(this.#mesh.self, tag, payload)
    return position && bytesOf(this.#vectorTo(position))
  }

  /** Returns the attacker's model minus `position`. */
  #vectorTo(position: Float32Array, model = this.#model): Float32Array {
    const vector = subtract(model, position)
    return this.#sharesView ? vector.fill(0, vector.length - (this.#format.buffers ?? 0)) : vector
  }

  async #positionOf(peer: PeerId, { step }: Tag, payload: Uint8Array): Promise<Float32Array | undefined> {
    const positions = this.#positions
    if (positions === undefined) return undefined
    // The mesh reuses the memory of `payload`, so it is copied at once.
    const copy = copyBytes(payload)
    const update = positions.decoder.decode(copy)
    if ('value' in update && (await positions.positionAfter(peer, step)) === undefined) {
      positions.take(peer, step, update.value)
      this.#sizes.set(peer, update.value.size)
    }
    let position = await positions.positionAfter(peer, step)
    // Only the protocol downloads a position after missed updates. It must not apply an update ahead of its step.
    if (position === undefined && peer !== this.#mesh.self && step === this.#step)
      position = await this.#start?.publishedModel(peer, step, copy)
    return position && loadVector(position)
  }
}

function isVector(tag: TagPattern): boolean {
  return tag.phase === vectorTags.phase && tag.kind === vectorTags.kind
}
