/** The raw gradients that a script records for a staged attack. src/model/trainer/README.md describes them. */
import { modelError } from '../errors.ts'
import type { Probe, ProbeOptions } from '../learner.ts'
import type { ScriptWarnings } from './script-warnings.ts'

export type RawGradients = Partial<Record<ProbeOptions['objective'], Float32Array>>

export class ScriptGradients {
  readonly #warnings: ScriptWarnings
  #round: number | undefined
  #latest: RawGradients = {}
  /** Whether any round has had a margin. A single round lacks it if the model is sure of all its samples. */
  #knowsMargin = false

  constructor(warnings: ScriptWarnings) {
    this.#warnings = warnings
  }

  /** A round may have several requests to train. Only the first starts from the swarm's model. */
  isDue(round: number): boolean {
    return round !== this.#round
  }

  keep(round: number, gradients: RawGradients): void {
    this.#round = round
    this.#latest = gradients
    this.#knowsMargin ||= gradients.margin !== undefined
  }

  /** Answers with the gradient of the loss if the script has none of the margin. */
  probe({ objective }: ProbeOptions): Probe | undefined {
    const gradient = this.#latest[objective] ?? this.#latest.loss
    if (gradient === undefined) return undefined
    if (objective === 'margin' && !this.#knowsMargin)
      this.#warnings.add(modelError({ code: 'MODEL_TRAINER_NO_MARGIN' }))
    // The gradient belongs to the weights that the script had at those batches, so an attack's `ahead` has no effect.
    return { loss: Number.NaN, gradient: gradient.slice() }
  }
}
