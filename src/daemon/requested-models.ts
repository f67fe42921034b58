/**
 * Lets a member that returns after an absence request the current model from the others. This is for protocols in which
 * members do not regularly broadcast their models, such as protocols with servers.
 */
import type { Mesh, Milliseconds, PeerId, Step } from '../mesh/mesh.ts'
import type { Greeter } from '../peer/greeter.ts'
import type { FetchFile } from '../peer/member-files.ts'
import { withChildSignal } from '../util/signal.ts'
import { decodeModel, medianModel, modelBytes, patienceMs } from './handover.ts'
import type { ModelSource, StepModel } from './model-source.ts'

export interface RequestedModelsOptions {
  readonly mesh: Pick<Mesh, 'self' | 'clock'>
  readonly greeter: Pick<Greeter, 'states'>
  readonly fetchFile: FetchFile
  /** The members that hold the model: the servers, or all peers. */
  readonly holders: readonly PeerId[]
  /** The largest number of attackers among the members that can be asked for the model (`holders`). */
  readonly f: number
  /** The number of the run's last step (`training.steps`). */
  readonly steps: Step
  /** How long members wait for each other's messages during training (`synchrony.deadlineMs`). */
  readonly deadlineMs: Milliseconds
  /**
   * Called if this member returns at the end of the run and receives only 2f fully trained models. The median needs one
   * more, so an outdated model fills the gap.
   */
  readonly onFewFinalModels: (received: number) => void
}

/**
 * A returning member may postpone its request for the final model, so that more members can finish training. This is
 * the longest delay. It must be short, because finished members leave: by default after 15 s (half of
 * `limits.lingerMs`).
 */
const maxPauseMs: Milliseconds = 5_000

/**
 * Requests the latest model from the members that hold one, and takes the coordinate-wise median of the 2f + 1 newest
 * models. At most f of them come from attackers, so each coordinate of the median lies within the range of the honest
 * values.
 */
export class RequestedModels implements ModelSource {
  readonly #options: RequestedModelsOptions
  /** How many fully trained models this member must receive if it returns at the end of the run. */
  readonly #minFinal: number
  /**
   * How many members had finished training when this member postponed its request for the final model. As soon as one
   * more finishes, the request may go ahead.
   */
  #finishedBefore = 0
  #isPausing = false
  /**
   * The arguments of `watch`. When a postponed request for the final model is due, `onNews` wakes the caller. `signal`
   * cancels the timer.
   */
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
    if (isEnough && finished <= 2 * f && this.#finishedBefore === 0) void this.#pause(finished)
    const mayAsk = isEnough && (finished > this.#finishedBefore || !this.#isPausing)
    return mayAsk ? vouched : Math.min(vouched, steps - 1)
  }

  /**
   * Delays the next request for the fully trained model, to give more members time to finish training.
   * @param finished how many members have finished so far
   */
  async #pause(finished: number): Promise<void> {
    const { mesh, deadlineMs } = this.#options
    this.#finishedBefore = Math.max(this.#finishedBefore, finished)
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
   * Fetches the fully trained model if `step` is the last step of the run. For an earlier step, returns this member's
   * `own` model: `refresh` will update it just before training resumes.
   */
  async adopt(step: Step, own: StepModel, signal: AbortSignal): Promise<StepModel> {
    const { steps, f, onFewFinalModels } = this.#options
    if (step < steps) return own
    const finished = this.#countFinished()
    const newest = await this.#request(own, steps, signal)
    // No later step corrects this model, so an outdated one enters the median only if that cannot be avoided.
    const received = newest.filter((model) => model.step >= steps).length
    if (received < this.#minFinal) {
      void this.#pause(finished)
      return own
    }
    if (received <= 2 * f) onFewFinalModels(received)
    return this.#medianIfNewer(newest, own)
  }

  /**
   * Brings this member's model, `own`, up to date. Returns the median of the members' latest models, or `own` if no
   * newer median is available.
   *
   * In a protocol with servers, a worker always keeps `own`, because the servers will send it the model anyway.
   */
  async refresh(own: StepModel, signal: AbortSignal): Promise<StepModel> {
    const { mesh, holders } = this.#options
    if (!holders.includes(mesh.self) || this.latest() <= own.step) return own
    return this.#medianIfNewer(await this.#request(own, 0, signal), own)
  }

  #medianIfNewer(models: readonly StepModel[], own: StepModel): StepModel {
    const { f } = this.#options
    const median = models.length > 2 * f ? medianModel(models, f) : own
    return median.step > own.step ? median : own
  }

  /**
   * Asks the members for their latest models. Returns the 2f + 1 newest, or fewer if too few answer in time.
   *
   * @param own this member's model. It counts like an answer, unless this member is a worker
   * @param wanted the step that the models should have reached. The request waits longer for such models, but may still
   *   return older ones
   */
  async #request(own: StepModel, wanted: Step, parent: AbortSignal): Promise<StepModel[]> {
    const { mesh, greeter, fetchFile, holders, f, deadlineMs } = this.#options
    const { length: dimension } = own.parameters
    const maxBytes = modelBytes(dimension)
    const asked = holders.filter((peer) => greeter.states.get(peer)?.isGreeted)
    let newest = holders.includes(mesh.self) ? [own] : []
    await withChildSignal(parent, (signal) => {
      const enough = Promise.withResolvers<void>()
      let answers = 0
      const ask = async (peer: PeerId) => {
        const model = decodeModel(
          await fetchFile(peer, { name: 'latest-model', maxBytes, signal }),
          dimension,
        )
        if (model !== undefined)
          newest = [...newest, model].sort((a, b) => b.step - a.step).slice(0, 2 * f + 1)
        if (++answers >= asked.length - f && (newest[2 * f]?.step ?? -1) >= wanted) enough.resolve()
      }
      return Promise.race([
        Promise.all(asked.map(ask)),
        // The last f members may never answer, and the others wait for this member only until their deadline.
        enough.promise.then(() => mesh.clock.sleep(deadlineMs / 4, { signal })),
        mesh.clock.sleep(asked.length * patienceMs(maxBytes), { signal }),
      ])
    })
    parent.throwIfAborted()
    return newest
  }
}
