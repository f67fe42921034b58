/**
 * Lets a returning member request the current model from the others. This is needed when it cannot overhear enough
 * models: some protocols send them only to neighbours, only on request, or rarely, or keep them at servers.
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
  /** The bound on attackers among `holders`. */
  readonly f: number
  /** The number of the last step, as the settings say. */
  readonly steps: Step
  /** The deadline of an exchange. */
  readonly deadlineMs: Milliseconds
  /** Called if the final model is the median of only 2f final models and an older one. */
  readonly onFewFinalModels: (received: number) => void
}

/**
 * The longest wait for one more member to finish, and between two requests for the final model. Finished members leave
 * after half of `limits.lingerMs`, by default 15 s.
 */
const maxPauseMs: Milliseconds = 5_000

/**
 * Requests the latest model from the members that hold one, and takes the coordinate-wise median of the 2f + 1 newest
 * models. At most f of them come from attackers, so each coordinate of the median lies within the range of the honest
 * values.
 */
export class RequestedModels implements ModelSource {
  readonly #options: RequestedModelsOptions
  /** The number of final models without which this member does not finish. */
  readonly #minFinal: number
  /** The number of finished members when the last pause began. A pause ends early if more finish. */
  #finishedBefore = 0
  #isPausing = false
  /** Undefined until `watch` is called. */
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

  /** Postpones the next request for the final model. */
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
   * Fetches the others' model only if `step` is the last step of the run. Otherwise returns `own`, because `refresh`
   * will fetch the latest model just before training resumes.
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
   * Requests the other members' model if it is newer than `own`. A worker in a protocol with servers keeps `own`,
   * because the servers send it the model anyway.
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
   * Returns the 2f + 1 newest models that arrive in time, including `own`. Waits for slow members while one of these
   * models is from before the step `wanted`.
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
