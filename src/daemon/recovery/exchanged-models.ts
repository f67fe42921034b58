/** Lets a member that was away recover the current model from the models that the other members broadcast. */
import { combineGathered } from '../../agreement/combine-gathered.ts'
import type { AgreementRule, Combine } from '../../agreement/rule.ts'
import { withoutEvaluators } from '../../agreement/without-evaluators.ts'
import { type Decoder, decodeDelivery, streamedF32 } from '../../messaging/codec.ts'
import { collect } from '../../messaging/exchange.ts'
import type { Mesh, PeerId, Step, Tag } from '../../messaging/mesh.ts'
import type { RoundQuorum } from '../../messaging/quorums.ts'
import { matchesTag } from '../../messaging/tag.ts'
import type { PostponedPayloads } from '../../peer/pull/postponed-payloads.ts'
import type { CatchUp } from '../../protocols/protocol.ts'
import type { ModelSource, StepModel } from './model-source.ts'

export interface ExchangedModelsOptions {
  readonly mesh: Mesh
  /** Returns the tag under which members exchange the models of `step`. */
  readonly models: (step: Step) => Tag
  /**
   * The protocol's own way to bring a returning member up to date, as in the local-steps protocol. Undefined for
   * protocols whose members exchange models in every step.
   */
  readonly catchUp: CatchUp | undefined
  /** The number of the last step, as the settings say. */
  readonly steps: Step
  readonly dimension: number
  readonly rule: AgreementRule
  readonly f: number
  /** The number of models that this peer needs before it adopts their aggregate: n - f. */
  readonly quorum: number
  /** Under `catchUp`: the updates that complete a step. @default any 2f + 1 */
  readonly updates?: RoundQuorum
  /** Under `catchUp`: an update that this refuses does not count, as at the members that take the step. */
  readonly updateDecoder?: Decoder<unknown> | undefined
  /** These members count towards `quorum`, but their models are left out. */
  readonly evaluators?: ReadonlySet<PeerId> | undefined
  readonly combine: Combine | undefined
  /**
   * The updates that the mesh does not download. They count once they are announced, and a model of the middle of the
   * run is left to the state transfer.
   */
  readonly postponed?: Pick<PostponedPayloads, 'watch'> | undefined
  /** A member with a saved round adopts nothing, because the others may still need its messages. @default false */
  readonly isResuming?: () => boolean
}

/** For each step, the members whose message has arrived. */
type Arrivals = Map<Step, Set<PeerId>>

/**
 * Gives a current model to a member that was away. The class collects the models that n - f other members broadcast,
 * and aggregates them.
 *
 * Some protocols update a returning member themselves (`CatchUp`). Under those, this class is needed only by a
 * member that returns after the run has ended.
 */
export class ExchangedModels implements ModelSource {
  readonly #options: ExchangedModelsOptions
  readonly #models: Arrivals = new Map()
  readonly #updates: Arrivals = new Map()

  constructor(options: ExchangedModelsOptions) {
    this.#options = { ...options, mesh: options.catchUp?.decodeModels(options.mesh) ?? options.mesh }
  }

  async watch(onNews: () => void, signal: AbortSignal): Promise<void> {
    const { mesh, models, catchUp, dimension, updates, updateDecoder, postponed } = this.#options
    const add = (arrivals: Arrivals, from: PeerId, step: Step) => {
      if (arrivals === this.#updates && updates?.quorumAmong?.includes(from) === false) return
      const peers = arrivals.get(step) ?? new Set<PeerId>()
      arrivals.set(step, peers.add(from))
      if (this.#isQuorum(arrivals, peers)) onNews()
    }
    postponed?.watch(({ from, tag }) => {
      if (catchUp && matchesTag(catchUp.update(tag.step), tag)) add(this.#updates, from, tag.step)
    }, signal)
    const record = async (tagOf: (step: Step) => Tag, arrivals: Arrivals, codec?: Decoder<unknown>) => {
      const { step: first, phase, kind, round } = tagOf(1)
      for await (const message of mesh.listen({ phase, kind, round }, { signal })) {
        if (codec === undefined || 'value' in decodeDelivery(codec, message))
          add(arrivals, message.from, message.tag.step - first + 1)
      }
    }
    await Promise.all([
      record(models, this.#models, streamedF32(dimension)),
      catchUp && record(catchUp.update, this.#updates, updateDecoder),
    ])
  }

  latest(oldest: Step): Step {
    for (const arrivals of [this.#models, this.#updates])
      for (const step of arrivals.keys()) if (step < oldest) arrivals.delete(step)
    if (this.#options.isResuming?.()) return 0
    // The run ends with a model, so updates of the last step are not enough to complete this step.
    const followed = Math.min(this.#complete(this.#updates), this.#options.steps - 1)
    return Math.max(this.#complete(this.#models), followed)
  }

  async adopt(step: Step, own: StepModel, signal: AbortSignal): Promise<StepModel> {
    const { mesh, models, quorum, dimension, rule, f, evaluators, combine, steps, postponed } = this.#options
    if (this.#complete(this.#models) < step || (postponed && step < steps)) return own
    const from = mesh.members.map(({ peer }) => peer)
    const [tag, codec] = [models(step), streamedF32(dimension)]
    const all = await collect(mesh, tag, { from, codec, quorum, signal, wait: { policy: 'quorum' } })
    const gathered = evaluators
      ? await withoutEvaluators(mesh, tag, all, { evaluators, f, codec, signal })
      : all
    const into = mesh.scratch && new Float32Array(mesh.scratch.allocate(4 * dimension))
    const { vector } = await combineGathered(mesh, gathered, { rule, f, own: own.parameters, combine, into })
    return { step, parameters: vector }
  }

  /** Whether the messages of `peers` complete a step. */
  #isQuorum(arrivals: Arrivals, peers: ReadonlySet<PeerId>): boolean {
    const { f, updates, quorum, evaluators } = this.#options
    if (arrivals === this.#updates) return peers.size >= Math.min(quorum, updates?.quorum ?? 2 * f + 1)
    const trainers = [...peers].filter((peer) => !evaluators?.has(peer))
    return peers.size >= quorum && trainers.length >= 2 * f + 1
  }

  /** Returns the latest step for which messages from a quorum of members have arrived; 0 if there is none. */
  #complete(arrivals: Arrivals): Step {
    let latest = 0
    for (const [step, peers] of arrivals) if (this.#isQuorum(arrivals, peers)) latest = Math.max(latest, step)
    return latest
  }
}
