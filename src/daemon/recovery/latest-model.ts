/** The model after a member's last complete step, and its copy on disk, the checkpoint. */
import type { Step } from '../../messaging/mesh.ts'
import { takingTurns } from '../../util/in-turn.ts'
import { writeCheckpoint } from '../state/checkpoint.ts'
import { keepForeignModel } from '../state/foreign-files.ts'
import type { StepModel } from './model-source.ts'
import type { FoundModel } from './own-model.ts'
import type { OpenRecoveryOptions } from './recovery-inputs.ts'

export class LatestModel {
  readonly #data: string
  readonly #options: OpenRecoveryOptions
  readonly #inTurn = takingTurns()
  #model: StepModel
  #lastWritten: StepModel | undefined
  /** The step of the model that a restart would find. After a change of the roster, it is unknown until the next write. */
  #stepOnDisk: Step | undefined

  /** From now on, this member attests its model to the others, because `kept` has it. */
  constructor(data: string, { model, origin }: FoundModel, options: OpenRecoveryOptions) {
    this.#data = data
    this.#options = options
    this.#model = model
    this.#stepOnDisk = origin === 'memory' ? undefined : model.step
    options.kept.latest = model
  }

  get model(): StepModel {
    return this.#model
  }

  get hasUnsavedTransfer(): boolean {
    return this.#options.kept.hasUnsavedTransfer === true
  }

  /** Whether a restart would find a model of the same step. */
  get isStepOnDisk(): boolean {
    return this.#stepOnDisk === this.#model.step
  }

  replace(model: StepModel): void {
    this.#model = model
    this.#options.kept.latest = model
  }

  /**
   * A transfer can bring other weights for the same step, so steps alone do not show that the checkpoint is outdated.
   * An older model is no reason to overwrite a checkpoint that has more training.
   */
  noteTransfer(own: StepModel, received: StepModel): void {
    if (received !== own && received.step >= own.step) this.#options.kept.hasUnsavedTransfer = true
  }

  async save({ hasSavedRound }: { readonly hasSavedRound: boolean }): Promise<void> {
    // Suppose that all members lose power just after this checkpoint. They resume in the next round, so nobody observes
    // the checkpoint's round again. Observations that were only in memory would be missing from the record for good.
    if (hasSavedRound) await this.#options.record.flush()

    if (this.#lastWritten !== this.#model) await this.write(this.#model)
    this.#options.kept.hasUnsavedTransfer = false
  }

  /**
   * Makes `model` the checkpoint. A round saves from a timer, while the daemon may save because it is stopping. Writes
   * take turns, so that an earlier one cannot finish last and leave the older model.
   */
  write(model: StepModel): Promise<void> {
    const { run } = this.#options.membership.signed.roster
    const { steps } = this.#options.swarm.settings.training

    return this.#inTurn(async () => {
      await keepForeignModel(this.#data, 'checkpoint.safetensors')
      await writeCheckpoint(this.#data, model, { run, steps })
      this.#stepOnDisk = model.step
      this.#lastWritten = model
    })
  }
}
