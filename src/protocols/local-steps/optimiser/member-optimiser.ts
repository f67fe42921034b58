/**
 * The server optimiser of one member. There is no server: every member applies the same optimiser to the rule's result.
 * docs/reference/protocols/local-steps.md has the formulas.
 */
import type { Step } from '../../../mesh/mesh.ts'
import type { RunOptions } from '../../protocol.ts'
import type { RoundStore } from '../round-store.ts'
import { nesterovPass, serverAdamPass } from './optimiser-passes.ts'
import { stateVectorCount } from './parse-optimiser.ts'
import { correctedAdamRate, nesterovCoefficients, type OptimisedRounds, roundIn } from './schedule.ts'
import { StoredOptimiserState } from './stored-state.ts'

type Options = Pick<
  RunOptions,
  'serverOptimiser' | 'optimisedRounds' | 'optimiserState' | 'modelStep' | 'steps' | 'buffers'
>

export class MemberOptimiser {
  readonly #store: RoundStore
  readonly #options: Options
  readonly #rounds: OptimisedRounds
  /** Undefined stands for zeros. */
  #state: StoredOptimiserState | undefined
  /** The state of the last report. The daemon saves it, and returns to it after an interruption. */
  #reported: StoredOptimiserState | undefined
  /** The step whose result is this member's model. */
  #step: Step
  #isOutdated = false

  constructor(store: RoundStore, options: Options) {
    this.#store = store
    this.#options = options
    this.#rounds = options.optimisedRounds ?? { after: 0, last: options.steps }
    this.#state = options.optimiserState && new StoredOptimiserState(options.optimiserState.vectors)
    this.#reported = this.#state
    this.#step = options.modelStep ?? 0
  }

  /**
   * Returns the model after `step`. It may take the place of `aggregate`.
   *
   * @param start the model before the round
   * @param aggregate the model that the round would give without an optimiser
   */
  async apply(step: Step, start: Float32Array, aggregate: Float32Array): Promise<Float32Array> {
    const { serverOptimiser: optimiser, buffers = 0 } = this.#options
    if (optimiser === undefined || this.#isOutdated) return this.skip(step, aggregate)
    const store = this.#store
    const t = roundIn(this.#rounds, step)
    const rounds = this.#rounds.last - this.#rounds.after
    // The final model has no state, so a continued run starts afresh.
    const nextState = Array.from({ length: t + 1 < rounds ? stateVectorCount(optimiser) : 0 }, store.reserve)
    const into = store.models.inPlaceOf(aggregate)
    const input = { start, aggregate, into, buffers, state: this.#state?.vectors ?? [], nextState }
    if (optimiser.kind === 'adam')
      await store.run(serverAdamPass, { ...input, ...optimiser, rate: correctedAdamRate(optimiser, t) })
    else await store.run(nesterovPass, { ...input, ...nesterovCoefficients(optimiser, t, rounds) })
    this.#setState(nextState.length > 0 ? new StoredOptimiserState(nextState, store) : undefined)
    this.#step = step
    return into
  }

  /** Like `apply`, for a member that catches up. Only if it has missed no other round can it compute the others' model. */
  async catchUp(step: Step, start: Float32Array, aggregate: Float32Array): Promise<Float32Array> {
    return this.#step === step - 1 ? this.apply(step, start, aggregate) : this.skip(step, aggregate)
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

  #setState(state: StoredOptimiserState | undefined): void {
    if (this.#state !== this.#reported) this.#state?.release()
    this.#state = state
  }
}
