/**
 * Lets a member that returns after an absence request the current model from the others. This is for protocols in which
 * members do not regularly broadcast their models, such as protocols with servers.
 */

import type { Mesh, Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import type { Greeter } from '../../peer/messages/greeter.ts'
import { type DownloadOptions, downloadAll } from './download-models.ts'
import { fileTimeoutMs, medianModel, modelBytes } from './handover.ts'
import type { ModelSource, StepModel } from './model-source.ts'

export interface RequestedModelsOptions {
  readonly mesh: Pick<Mesh, 'self' | 'clock'>
  readonly greeter: Pick<Greeter, 'states'>
  readonly downloads: DownloadOptions['holders']
  /** The members that hold the model: the servers, or all peers. */
  readonly holders: readonly PeerId[]
  /** The largest number of attackers among `holders`. */
  readonly f: number
  /** The number of the run's last step (`training.steps`). */
  readonly steps: Step
  /** How long members wait for each other's messages during training (`synchrony.deadlineMs`). */
  readonly deadlineMs: Milliseconds
  /**
   * A returning member computes its final model as the median of 2f + 1 models. This callback reports that only 2f of
   * them were fully trained.
   */
  readonly onFewFinalModels: (received: number) => void
}

/**
 * The longest pause before a returning member asks for the final model. The pause gives slower members time to finish
 * training.
 *
 * It must be short, because finished members leave: by default after 15 s (half of `limits.lingerMs`).
 */
const maxPauseMs: Milliseconds = 5_000

/**
 * Requests the latest model from the members that hold one, and takes the coordinate-wise median of the 2f + 1 newest
 * models. At most f of them come from attackers, so each coordinate of the median lies within the range of the honest
 * values.
 */
export class RequestedModels implements ModelSource {
  readonly #options: RequestedModelsOptions
  /**
   * How many fully trained models a member must download if it has missed the end of the run. It takes their median.
   * The number is 2f + 1, or 2f in a swarm that is too small to guarantee 2f + 1 answers.
   */
  readonly #minFinal: number
  /**
   * This member asks the others for the final model. If too few of them have finished training, it pauses and asks
   * again. This field holds the number of finished members at the last pause.
   */
  #finishedAtLastPause = 0
  #isPausing = false
  /** The arguments of the running call of `watch`. `#pause` needs them to wake the caller when a pause ends. */
  #watcher: { readonly onNews: () => void; readonly signal: AbortSignal } | undefined

  constructor(options: RequestedModelsOptions) {
    this.#options = options
    const { mesh, holders, f } = options
    // With n = 3f + 1, only 2f of the others are certain to answer.
    const mayLackOne = f > 0 && holders.includes(mesh.self) && holders.length <= 3 * f + 1
    this.#minFinal = mayLackOne ? 2 * f : 2 * f + 1
  }

  async watch(onNews: () => void, signal: AbortSignal): Promise<void> {
    this.#watcher = { onNews, signal }
  }

  latest(): Step {
    const { greeter, holders, f, steps } = this.#options
    const completed = holders.map((peer) => greeter.states.get(peer)?.completed ?? 0)
    const vouched = completed.sort((a, b) => b - a)[f] ?? 0
    const finished = this.#countFinished()
    const isEnough = finished >= this.#minFinal
    if (isEnough && finished <= 2 * f && this.#finishedAtLastPause === 0) void this.#pause(finished)
    const mayAsk = isEnough && (finished > this.#finishedAtLastPause || !this.#isPausing)
    return mayAsk ? vouched : Math.min(vouched, steps - 1)
  }

  /**
   * Delays the next request for the fully trained model, to give more members time to finish training.
   * @param finished how many members have finished so far
   */
  async #pause(finished: number): Promise<void> {
    const { mesh, deadlineMs } = this.#options
    this.#finishedAtLastPause = Math.max(this.#finishedAtLastPause, finished)
    if (this.#isPausing || this.#watcher === undefined) return
    const { onNews, signal } = this.#watcher
    this.#isPausing = true
    await mesh.clock.sleep(Math.min(deadlineMs, maxPauseMs), { signal })
    this.#isPausing = false
    onNews()
  }

  #countFinished(): number {
    const { greeter, holders, steps } = this.#options
    return holders.filter((peer) => (greeter.states.get(peer)?.completed ?? 0) >= steps).length
  }

  /**
   * Downloads the final model if `step` is the last step of the run. Returns `own` if too few members supply that
   * model.
   *
   * During the run, this method downloads nothing and returns `own`. The download is left to `resumeModel`.
   *
   * @param own this member's current model
   */
  async adopt(step: Step, own: StepModel, signal: AbortSignal): Promise<StepModel> {
    const { steps, f, onFewFinalModels } = this.#options
    if (step < steps) return own
    const finished = this.#countFinished()
    const newest = await this.#request(own, signal)
    // No later step corrects this model, so an outdated one enters the median only if that cannot be avoided.
    const received = newest.filter((model) => model.step >= steps).length
    if (received < this.#minFinal) {
      void this.#pause(finished)
      return own
    }
    if (received <= 2 * f) onFewFinalModels(received)
    const median = newest.length > 2 * f ? medianModel(newest, f) : own
    return median.step > own.step ? median : own
  }

  /**
   * Requests the latest model from each member in `holders`. Returns the 2f + 1 newest models, or fewer if too few
   * members answer in time. The request can end early once 2f + 1 models are final.
   *
   * @param own this member's model. It counts as one of the answers if this member is among `holders`
   */
  async #request(own: StepModel, signal: AbortSignal): Promise<StepModel[]> {
    const { mesh, greeter, downloads, holders, f, steps, deadlineMs } = this.#options
    const asked = holders.filter((peer) => greeter.states.get(peer)?.isGreeted)
    const limitMs = asked.length * fileTimeoutMs(modelBytes(own.parameters.length))
    const newestOf = (models: readonly StepModel[]) =>
      [...(holders.includes(mesh.self) ? [own] : []), ...models]
        .sort((a, b) => b.step - a.step)
        .slice(0, 2 * f + 1)
    const areEnough = (models: readonly StepModel[]) => (newestOf(models)[2 * f]?.step ?? -1) >= steps
    // The last f members may never answer, and the others wait for this member only until their deadline.
    const times = { graceMs: deadlineMs / 4, patienceMs: limitMs, limitMs, clock: mesh.clock }
    return newestOf(await downloadAll(asked, areEnough, { holders: downloads, f, ...times, signal }))
  }
}
