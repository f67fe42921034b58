/**
 * The server optimiser of one member. There is no server: every member applies the same optimiser to the rule's result.
 * src/protocols/local-steps/README.md has the formulas.
 */
import { heldLength, isMeasuringStep } from '../../../agreement/measuring-round.ts'
import type { AgreementReport } from '../../../agreement/step-report.ts'
import type { Step } from '../../../messaging/mesh.ts'
import { type BytesOrFile, contentOf, readInto, type StoredBytes } from '../../../util/stored-data.ts'
import { bytesOf } from '../../../util/typed-array.ts'
import { agreedStatePhases, stateVectorCount } from '../../parse-optimiser.ts'
import type { OptimisedRounds, RunOptions } from '../../protocol.ts'
import type { RoundStore } from '../round-store.ts'
import type { PublishedPositions } from '../updates/positions.ts'
import { trainedNormIn, withTrainedNorm } from '../updates/updates.ts'
import { constrainedTensorsPass } from './constraint-guard.ts'
import { distancePass, maxResultNorm } from './gap-guard.ts'
import { dropLeadPass, type Exemption, nesterovPass, serverAdamPass } from './optimiser-passes.ts'
import { correctedAdamRate, type NesterovCoefficients, nesterovCoefficients, roundIn } from './schedule.ts'
import { StoredOptimiserState } from './stored-state.ts'

type Options = Pick<
  RunOptions,
  | 'serverOptimiser'
  | 'optimisedRounds'
  | 'optimiserState'
  | 'modelStep'
  | 'isModelOutdated'
  | 'steps'
  | 'f'
  | 'buffers'
  | 'exact'
  | 'measuringStep'
  | 'layout'
  | 'share'
>

type Round = Pick<AgreementReport, 'before' | 'received' | 'isIdle'>
type Positions = Pick<PublishedPositions, 'trainedNormOf'>

export class MemberOptimiser {
  readonly #store: RoundStore
  readonly #positions: Positions
  readonly #options: Options
  readonly #rounds: OptimisedRounds
  /** Undefined stands for zeros. */
  #state: StoredOptimiserState | undefined
  /** The state of the last report. The daemon saves it, and returns to it after an interruption. */
  #reported: StoredOptimiserState | undefined
  /** The step whose result is this member's model. */
  #step: Step
  #isOutdated: boolean

  constructor(store: RoundStore, positions: Positions, options: Options) {
    this.#positions = positions
    this.#store = store
    this.#options = options
    const { after = 0, last = options.steps } = options.optimisedRounds ?? {}
    // The schedule ends with the last round that trains.
    this.#rounds = { after, last: isMeasuringStep(last, options) ? Math.max(after, last - 1) : last }
    this.#state = options.optimiserState && new StoredOptimiserState(options.optimiserState.vectors)
    this.#reported = this.#state
    this.#step = options.modelStep ?? 0
    this.#isOutdated = options.isModelOutdated ?? false
  }

  /** Completes `update` with the norm of the training from `start` to `trained`, if its format has one. */
  async addTrainedNorm(
    update: Uint8Array,
    start: Float32Array,
    trained: Float32Array | StoredBytes,
  ): Promise<Uint8Array> {
    const { format } = this.#store
    // In most rounds of a large model, the encoder has written it.
    if (!format.hasTrainedNorm || trainedNormIn(update, format) > 0) return update
    const length = start.length - (this.#options.buffers ?? 0)
    const norm = await this.#store.run(distancePass, {
      one: bytesOf(start),
      other: contentOf(trained),
      length,
    })
    return withTrainedNorm(update, norm, format)
  }

  /**
   * Returns the model after `step`. It may take the place of `aggregate`.
   *
   * @param aggregate the model that the round would give without an optimiser
   */
  async apply(step: Step, round: Round, aggregate: Float32Array): Promise<Float32Array> {
    if (isMeasuringStep(step, this.#options) && !this.#isOutdated) {
      // Neither attackers nor quantisation errors may move the weights at which members have measured.
      aggregate.set(round.before.subarray(0, heldLength(aggregate.length, this.#options)))
      return this.skip(step, aggregate)
    }

    const { serverOptimiser: optimiser, buffers = 0 } = this.#options
    const rounds = this.#rounds.last - this.#rounds.after
    if (optimiser === undefined || rounds === 0 || this.#isOutdated) return this.skip(step, aggregate)
    const store = this.#store
    const t = roundIn(this.#rounds, step)
    // The final model has no state, so a continued run starts afresh.
    const keepsState = t + 1 < rounds
    this.#step = step
    if (round.isIdle) return keepsState ? aggregate : this.skip(step, aggregate)
    const nextState = Array.from({ length: keepsState ? stateVectorCount(optimiser) : 0 }, store.reserve)
    const into = store.models.inPlaceOf(aggregate)
    const input = {
      start: round.before,
      aggregate,
      into,
      buffers,
      state: this.#state?.vectors ?? [],
      nextState,
    }
    let norm = 0
    if (optimiser.kind === 'adam')
      await store.run(serverAdamPass, { ...input, ...optimiser, rate: correctedAdamRate(optimiser, t) })
    else {
      const coefficients = nesterovCoefficients(optimiser, t, rounds)
      const exempt = await this.#constrainedTensors(round.before, aggregate, coefficients)
      norm = await store.run(nesterovPass, { ...input, ...coefficients, exempt })
    }
    const kept = nextState.map((bytes) => this.#shared(bytes))
    this.#setState(kept.length > 0 ? new StoredOptimiserState(kept, store) : undefined)
    const [lead] = nextState
    // A member without a lead finds that of the others in its result. Otherwise it would never regain its own.
    const share = input.state.length === 0 && optimiser.kind === 'nesterov' ? 1 - optimiser.momentum : 1
    if (lead === undefined || !this.#closesGap(round, share * norm)) return into
    await store.run(dropLeadPass, { model: into, lead })
    return this.skip(step, into)
  }

  /** Like `apply`, for a member that catches up. Only if it has missed no other round can it compute the others' model. */
  async catchUp(step: Step, round: Round & Pick<AgreementReport, 'after'>): Promise<Float32Array> {
    return this.#step === step - 1 ? this.apply(step, round, round.after) : this.skip(step, round.after)
  }

  /** Takes `model` as it is. The way to it is not the result of one round, so it must not become momentum. */
  skip(step: Step, model: Float32Array): Float32Array {
    this.#setState(undefined)
    this.#step = step
    this.#isOutdated = false
    return model
  }

  /** Notes that this member's model lacks rounds of the others. The next aggregate then replaces it. */
  markOutdated(): void {
    this.#isOutdated = true
  }

  /**
   * Runs an agreement on each vector of the state that needs one. The state changes only if all of them end.
   *
   * @param agree returns the agreed vector, and may overwrite `own`
   */
  async agreeOnState(
    agree: (phase: string, own: Float32Array) => Promise<Float32Array>,
    signal: AbortSignal,
  ): Promise<void> {
    const store = this.#store
    const agreed = []
    for (const [i, phase] of agreedStatePhases(this.#options.serverOptimiser).entries()) {
      const own = store.models.inPlaceOf()
      const bytes = this.#state?.vectors[i]
      if (bytes !== undefined) readInto(bytes, 0, bytesOf(own))
      agreed.push((await store.adopt(await agree(phase, own))).bytes)
      signal.throwIfAborted()
    }
    if (agreed.length > 0) this.#setState(new StoredOptimiserState(agreed))
  }

  /** Returns the state for a report, and keeps it unchanged until the next call. */
  report(): { readonly optimiserState?: StoredOptimiserState } {
    if (this.#reported !== this.#state) this.#reported?.release()
    this.#reported = this.#state
    return this.#state ? { optimiserState: this.#state } : {}
  }

  /** Call this when the protocol ends. */
  close(): void {
    this.#reported?.detach()
  }

  async #constrainedTensors(
    start: Float32Array,
    aggregate: Float32Array,
    coefficients: NesterovCoefficients,
  ): Promise<Exemption[]> {
    const { layout, buffers, f } = this.#options
    // Only a script's plan has `buffers`. A built-in model has no constraints.
    if (layout === undefined || buffers === undefined) return []
    return this.#store.run(constrainedTensorsPass, {
      ...coefficients,
      layout: layout.filter(({ end }) => end <= start.length - buffers),
      start,
      aggregate,
      lead: this.#state?.vectors[0],
      isQuantised: !this.#store.format.isExact,
      f,
    })
  }

  /** @param norm that of the rule's result */
  #closesGap({ received }: Round, norm: number): boolean {
    if (!this.#store.format.hasTrainedNorm) return false
    const trainedNorms = received.map((peer) => this.#positions.trainedNormOf(peer))
    return norm > maxResultNorm(trainedNorms, this.#options.f)
  }

  #shared(bytes: BytesOrFile): BytesOrFile {
    const { share } = this.#options
    if (share === undefined || !(bytes instanceof Uint8Array)) return bytes
    return bytesOf(share(new Float32Array(bytes.buffer, bytes.byteOffset, bytes.length / 4)))
  }

  #setState(state: StoredOptimiserState | undefined): void {
    if (this.#state !== this.#reported) this.#state?.release()
    this.#state = state
  }
}
