/**
 * Notices that honest members train from different models for several rounds. Members send fingerprints of their latest
 * models in their notes. Among f + 1 members with other fingerprints, one is honest.
 */
import type { StepReport } from '../../agreement/step-report.ts'
import type { PeerId, Step } from '../../messaging/mesh.ts'
import { comparedRounds, maxNotedSteps } from '../../peer/limits/notes.ts'
import type { Note } from '../../peer/services/member-notes.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { bytesOf } from '../../util/typed-array.ts'
import { daemonError } from '../errors.ts'

/** Hashing a whole model would slow every round. Other updates change nearly all weights, so a sample suffices. */
const sampledWeights = 1021

export interface SplitModelsOptions {
  readonly roster: () => { readonly members: readonly PeerId[]; readonly f: number }
  /** Is called at most once. */
  readonly warn: (warning: CodedError) => void
}

export class SplitModels {
  readonly #options: SplitModelsOptions
  readonly #own = new Map<Step, string>()
  readonly #theirs = new Map<PeerId, ReadonlyMap<Step, string>>()
  #hasLackedUpdate = false
  #hasWarned = false

  constructor(options: SplitModelsOptions) {
    this.#options = options
  }

  /** Undefined until any member has lacked an update, so that an undisturbed round needs no note. */
  get fingerprints(): Note['models'] {
    return this.#hasLackedUpdate || this.#theirs.size > 0 ? [...this.#own].slice(-comparedRounds) : undefined
  }

  addRound({ step, parameters, gradient }: Pick<StepReport, 'step' | 'parameters' | 'gradient'>): void {
    if (parameters === undefined) return
    this.#hasLackedUpdate ||= gradient !== undefined && gradient.missing.length > 0
    this.#own.set(step, fingerprintOf(parameters))
    for (const old of this.#own.keys()) if (old <= step - maxNotedSteps) this.#own.delete(old)
    this.#compare()
  }

  hear(peer: PeerId, fingerprints: Note['models']): void {
    if (fingerprints === undefined) return
    this.#theirs.set(peer, new Map(fingerprints))
    this.#compare()
  }

  #compare(): void {
    if (this.#hasWarned) return
    const { members, f } = this.#options.roster()
    const others = members.filter((peer) => this.#differsFrom(peer))
    if (others.length <= f) return
    this.#hasWarned = true
    this.#options.warn(daemonError({ code: 'DAEMON_MODELS_SPLIT', rounds: comparedRounds, others }))
  }

  #differsFrom(peer: PeerId): boolean {
    const models = this.#theirs.get(peer) ?? []
    const differing = [...models].filter(([step, theirs]) => (this.#own.get(step) ?? theirs) !== theirs)
    return differing.length >= comparedRounds
  }
}

function fingerprintOf(model: Float32Array): string {
  const length = Math.min(model.length, sampledWeights)
  const sample = new Float32Array(length).map((_, i) => model[Math.floor((i * model.length) / length)] ?? 0)
  return toHex(sha256(bytesOf(sample))).slice(0, 8)
}
