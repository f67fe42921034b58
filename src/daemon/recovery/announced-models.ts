/**
 * Follows the rounds whose models a waiting member does not download. The state transfer later brings one copy.
 *
 * Members announce their models before they complete the round, and until then they attest the model before. So an
 * announcement only starts a poll, and a round counts once the transfer would find its model.
 */
import type { Step, Tag } from '../../messaging/mesh.ts'
import { matchesTag } from '../../messaging/tag.ts'
import type { PostponedPayloads } from '../../peer/pull/postponed-payloads.ts'
import { type Attestations, attestedStep, attestersOf, newestFirst } from '../../peer/services/claims.ts'
import { otherTrainers, pollWitnesses, type Witnesses } from '../../peer/services/witnesses.ts'
import type { ModelSource, StepModel } from './model-source.ts'

export interface AnnouncedModelsOptions {
  /** Has the models that the mesh delivers in any case: those inside their announcements, and the final ones. */
  readonly delivered: ModelSource
  readonly postponed: Pick<PostponedPayloads, 'watch'>
  readonly witnesses: Witnesses
  /** Returns the tag under which members exchange the models of `step`. */
  readonly models: (step: Step) => Tag
  /** The number of the last step. */
  readonly steps: Step
}

export class AnnouncedModels implements ModelSource {
  readonly #options: AnnouncedModelsOptions
  /** The latest step of a postponed model. Its sender may lie. */
  #announced: Step = 0
  /** The latest step whose model the state transfer would find. */
  #available: Step = 0
  #isPolling = false

  constructor(options: AnnouncedModelsOptions) {
    this.#options = options
  }

  async watch(onNews: () => void, signal: AbortSignal): Promise<void> {
    const { delivered, postponed, models } = this.#options
    postponed.watch(({ tag }) => {
      if (!matchesTag(models(tag.step), tag)) return
      this.#announced = Math.max(this.#announced, tag.step)
      // A poll only fails when `signal` aborts.
      this.#poll(onNews, signal).catch(() => {})
    }, signal)
    await delivered.watch?.(onNews, signal)
  }

  latest(oldest: Step): Step {
    const { delivered, steps } = this.#options
    // The final model must come from `delivered`, because no state transfer follows it.
    const isOfUse = this.#available >= oldest && this.#available < steps
    return Math.max(delivered.latest(oldest), isOfUse ? this.#available : 0)
  }

  adopt(step: Step, own: StepModel, signal: AbortSignal): Promise<StepModel> {
    return this.#options.delivered.adopt(step, own, signal)
  }

  async #poll(onNews: () => void, signal: AbortSignal): Promise<void> {
    if (this.#isPolling) return
    const { witnesses } = this.#options
    const decide = (answers: Attestations) => {
      const step = availableStep(answers, witnesses)
      if (step <= this.#available) return undefined
      this.#available = step
      onNews()
      return step
    }

    this.#isPolling = true
    while (this.#available < this.#announced)
      await pollWitnesses(witnesses, { isFinal: () => false, decide, signal })
    this.#isPolling = false
  }
}

/** Returns the latest step of which f + 1 members attest one model, or else enough members hold theirs for a median. */
function availableStep(answers: Attestations, witnesses: Witnesses): Step {
  const { trainers, f } = witnesses
  const claims = newestFirst(answers, trainers)
  if (attestersOf(claims, f).length > 0) return attestedStep(claims, f)

  const forMedian = Math.min(2 * f + 1, otherTrainers(witnesses).length)
  return claims[forMedian - 1]?.step ?? 0
}
