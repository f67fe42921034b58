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
}

/**
 * Requests the latest model from the members that hold one, and takes the coordinate-wise median of the 2f + 1 newest
 * models. At most f of them come from attackers, so each coordinate of the median lies within the range of the honest
 * values.
 */
export class RequestedModels implements ModelSource {
  readonly #options: RequestedModelsOptions
  /** When to request the final model again: at `atMs`, or once more than `finished` members have completed the run. */
  #retry = { atMs: 0, finished: 0 }

  constructor(options: RequestedModelsOptions) {
    this.#options = options
  }

  latest(): Step {
    const { mesh, greeter, holders, f, steps } = this.#options
    const completed = holders.map((peer) => greeter.states.get(peer)?.completed ?? 0)
    const vouched = completed.sort((a, b) => b - a)[f] ?? 0
    const finished = this.#countFinished()
    const mayAsk =
      finished > 2 * f && (finished > this.#retry.finished || mesh.clock.now() >= this.#retry.atMs)
    return mayAsk ? vouched : Math.min(vouched, steps - 1)
  }

  #countFinished(): number {
    const { greeter, holders, steps } = this.#options
    return holders.filter((peer) => (greeter.states.get(peer)?.completed ?? 0) >= steps).length
  }

  /**
   * Fetches the final model from the other members if `step` is the last step of the run. For an earlier step, returns
   * `own`: `refresh` will fetch a more recent model when training resumes.
   */
  async adopt(step: Step, own: StepModel, signal: AbortSignal): Promise<StepModel> {
    const { mesh, steps, deadlineMs } = this.#options
    if (step < steps) return own
    const finished = this.#countFinished()
    // No later step corrects this model, so no outdated one may enter the median.
    const model = await this.#request(own, steps, signal)
    this.#retry = { atMs: mesh.clock.now() + deadlineMs, finished }
    return model
  }

  /**
   * Requests the other members' model if it is newer than `own`. A worker in a protocol with servers keeps `own`,
   * because the servers send it the model anyway.
   */
  async refresh(own: StepModel, signal: AbortSignal): Promise<StepModel> {
    const { mesh, holders } = this.#options
    return holders.includes(mesh.self) && this.latest() > own.step ? this.#request(own, 0, signal) : own
  }

  /**
   * Fetches the other members' models of step `oldest` or later, and returns the median of the 2f + 1 newest. Returns
   * `own` if too few models arrive in time, or if the median is no newer than `own`.
   */
  async #request(own: StepModel, oldest: Step, parent: AbortSignal): Promise<StepModel> {
    const { mesh, greeter, fetchFile, holders, f, deadlineMs } = this.#options
    const { length: dimension } = own.parameters
    const maxBytes = modelBytes(dimension)
    const asked = holders.filter((peer) => greeter.states.get(peer)?.isGreeted)
    let newest = holders.includes(mesh.self) && own.step >= oldest ? [own] : []
    await withChildSignal(parent, (signal) => {
      const enough = Promise.withResolvers<void>()
      let answers = 0
      const ask = async (peer: PeerId) => {
        const model = decodeModel(
          await fetchFile(peer, { name: 'latest-model', maxBytes, signal }),
          dimension,
        )
        if (model !== undefined && model.step >= oldest)
          newest = [...newest, model].sort((a, b) => b.step - a.step).slice(0, 2 * f + 1)
        if (++answers >= asked.length - f && newest.length > 2 * f) enough.resolve()
      }
      return Promise.race([
        Promise.all(asked.map(ask)),
        // The last f members may never answer, and the others wait for this member only until their deadline.
        enough.promise.then(() => mesh.clock.sleep(deadlineMs / 4, { signal })),
        mesh.clock.sleep(asked.length * patienceMs(maxBytes), { signal }),
      ])
    })
    parent.throwIfAborted()
    const median = newest.length > 2 * f ? medianModel(newest, f) : own
    return median.step > own.step ? median : own
  }
}
