/** The occasions on which recovery writes the checkpoint, apart from the start of a saved round. */

import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import type { Log } from '../../util/log.ts'
import type { Resuming } from '../saved-rounds/open-resuming.ts'
import { type TrySave, tolerateFullDisk } from '../state/save-model.ts'
import type { LatestModel } from './latest-model.ts'
import type { StepLengths } from './step-lengths.ts'

interface CheckpointSaverOptions {
  readonly latest: LatestModel
  readonly resuming: Pick<Resuming, 'isSaving'> | undefined
  readonly settings: Pick<SwarmSettings, 'saveEverySteps' | 'training'>
  readonly log: Log
}

export class CheckpointSaver {
  readonly #options: CheckpointSaverOptions
  readonly #trySave: TrySave

  constructor(options: CheckpointSaverOptions) {
    this.#options = options
    this.#trySave = tolerateFullDisk(() => this.save(), options.log)
  }

  /** @throws MODEL_FILE_FAILED */
  save(): Promise<void> {
    const { latest, resuming } = this.#options
    return latest.save({ hasSavedRound: resuming?.isSaving() ?? false })
  }

  /** See `RecoveryParts.saveTransferred`. */
  async saveTransferred(): Promise<void> {
    if (this.#options.latest.hasUnsavedTransfer) await this.saveProgress()
  }

  async saveLongStep(lengths: StepLengths): Promise<void> {
    if (lengths.endStep()) await this.saveProgress()

    // On a slow disk, saving must not make every step look long.
    lengths.beginStep()
  }

  /** See `Recovery.saveProgress`. */
  async saveProgress(): Promise<void> {
    const { latest, settings } = this.#options
    const { step, isBlend } = latest.model
    if (settings.saveEverySteps === 0) return

    // The end of the run saves the last step, whatever `saveEverySteps` is.
    if (step >= settings.training.steps) return

    // A checkpoint does not say that it is a blend. After a restart, this member would attest it as the model of its step.
    if (isBlend) return

    await this.#trySave(step)
  }
}
