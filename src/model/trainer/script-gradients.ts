/**
 * The gradients that a script gives a staged attack. A script that replays its batches answers for any model. Another may
 * hand over the raw gradients of its training. src/model/trainer/README.md describes both.
 */
import { modelError } from '../errors.ts'
import { type Probe, type ProbeOptions, probedSamples } from '../learner.ts'
import type { TrainerReport } from './messages.ts'
import type { ScriptWarnings } from './script-warnings.ts'
import type { RawGradients, TrainerScript } from './trainer-script.ts'

export class ScriptGradients {
  readonly #warnings: ScriptWarnings
  #round: number | undefined
  #latest: RawGradients = {}
  /** Whether any round has had a margin. A single round lacks it if the model is sure of all its samples. */
  #knowsMargin = false
  /** The run of the script that has batches to replay. */
  #replaying: TrainerScript | undefined
  #noReplay: string | undefined

  constructor(warnings: ScriptWarnings) {
    this.#warnings = warnings
  }

  /** Returns the fields of a request to train. Only a round's first request starts from the swarm's model. */
  requestFor(round: number): { keepBatches: true; probe?: true } {
    const needsRaw = round !== this.#round && this.#replaying === undefined
    return { keepBatches: true, ...(needsRaw && { probe: true }) }
  }

  noteReport(script: TrainerScript, { replays, noReplay }: TrainerReport): void {
    this.#replaying = replays ? script : undefined
    this.#noReplay = noReplay
    if (replays) this.#latest = {}
  }

  keep(round: number, gradients: RawGradients): void {
    this.#round = round
    this.#latest = gradients
    this.#knowsMargin ||= gradients.margin !== undefined
  }

  /**
   * Answers with the loss if the script has no margin. It may overwrite the shared memory.
   *
   * @throws MODEL_TRAINER_*
   */
  async probe(options: ProbeOptions): Promise<Probe | undefined> {
    if (this.#replaying === undefined) return this.#recorded(options)

    const { model, objective, mode = 'eval', draw = 0, samples = probedSamples } = options
    const found = await this.#replaying.probe(model, { objective, mode, draw, samples })
    if (found === undefined) return undefined

    if (found.objective !== objective) this.#warnings.add(modelError({ code: 'MODEL_TRAINER_NO_MARGIN' }))
    return { loss: found.loss, gradient: found.gradient }
  }

  #recorded({ objective }: ProbeOptions): Probe | undefined {
    const gradient = this.#latest[objective] ?? this.#latest.loss
    if (gradient === undefined) return undefined

    const reason = this.#noReplay ?? 'its client does not keep them, as those before 0.10.0'
    this.#warnings.add(modelError({ code: 'MODEL_TRAINER_NO_PROBE', reason }))
    if (objective === 'margin' && !this.#knowsMargin)
      this.#warnings.add(modelError({ code: 'MODEL_TRAINER_NO_MARGIN' }))
    return { loss: Number.NaN, gradient: gradient.slice() }
  }
}
