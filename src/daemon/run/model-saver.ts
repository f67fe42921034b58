/** Decides which files a member writes when it saves: its checkpoint, its model's files, or both. */

import type { Step } from '../../messaging/mesh.ts'
import type { OpenedLearner } from '../learner/open-learner.ts'
import type { statisticsMetadata } from '../learner/script-statistics.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import type { Recovery } from '../recovery/open-recovery.ts'
import { ModelFilePace } from '../state/model-file-pace.ts'
import { modelPath } from '../state/state-directory.ts'
import { restoreOnnx } from '../state/stored-model.ts'
import type { MemberRun, Term } from './open-run.ts'
import type { StoredResult } from './stored-result.ts'

interface ModelSaverOptions {
  readonly run: MemberRun
  readonly term: Term
  readonly opened: OpenedLearner
  readonly recovery: Recovery | undefined
  readonly stored: StoredResult
  /** Metadata with the statistics on which the scripts have agreed. */
  readonly statistics: Awaited<ReturnType<typeof statisticsMetadata>>
}

export class ModelSaver {
  readonly path: string
  readonly #options: ModelSaverOptions
  readonly #pace: ModelFilePace
  #hasSaved = false

  constructor(options: ModelSaverOptions) {
    const { run, term, opened } = options
    this.path = modelPath(run.peer.data)
    this.#options = options
    this.#pace = new ModelFilePace(opened.learner.dimension, term.mesh.clock)
  }

  /** Whether this term has written the file at `path`, or has found that it is up to date. */
  get hasSaved(): boolean {
    return this.#hasSaved
  }

  /** @param isLast whether this process saves for the last time */
  async save(step: Step, isLast: boolean): Promise<void> {
    const { run, term, recovery } = this.#options

    if (run.peer.options.attack !== undefined) {
      // An attacker's model is no result, but after a restart of all it must resume where the others do.
      if (step < term.swarm.settings.training.steps) await recovery?.save()
      return
    }

    if (recovery !== undefined && !isLast && !this.#pace.isDue) return recovery.save()
    await this.#saveBoth(step, isLast)
  }

  /**
   * Puts the final model on disk before it is compared and evaluated: as a checkpoint, if the protocol has any.
   */
  async saveUnevaluated(step: Step): Promise<void> {
    const { run, recovery, stored } = this.#options
    if (stored.isFinished) return
    await (recovery ? recovery.save() : this.writerOf(step)(run.peer.data))
  }

  /** Saves the swarm's last model. Within a step, the learner may hold this member's private one instead. */
  async saveInterrupted(step: Step): Promise<void> {
    const { run, opened } = this.#options
    const { latest } = run.kept
    if (latest !== undefined) await opened.learner.load(latest.parameters)
    await this.save(Math.min(step, latest?.step ?? step), true)
  }

  /** Returns the function that writes the learner's model into a directory, as that of `step`. */
  writerOf(step: Step): (directory: string) => Promise<void> {
    const { term, opened, statistics } = this.#options
    return (directory) => opened.save(directory, { ...modelMetadata(term.swarm, step), ...statistics })
  }

  async #saveBoth(step: Step, isLast: boolean): Promise<void> {
    const { run, recovery, stored } = this.#options
    const { options, data, log } = run.peer
    const write = this.writerOf(step)

    // Even the same weights would get other metadata, and the files of today's release.
    const isStored = stored.isFinished || step <= stored.step
    try {
      // A restart that found the final model's file without its checkpoint could neither measure nor sign it.
      if (step > (recovery?.savedStep ?? 0) || !isStored) await recovery?.save()
    } finally {
      if (!isStored) await write(data)
      else if (stored.isFinished && options.learner === undefined) await restoreOnnx(data, write)
    }

    // The first line tells the user where the model is.
    const level = isLast || !this.#hasSaved ? 'info' : 'debug'
    this.#hasSaved = true
    this.#pace.noteWritten()
    log[level](isStored ? 'the stored model is kept' : 'model written', { step, path: this.path })
  }
}

/**
 * Returns the metadata for the model file. All values are strings, as the safetensors format requires. They include no
 * result of this site, because the file is given to others.
 */
function modelMetadata({ id, settings }: KnownSwarm, step: Step): Readonly<Record<string, string>> {
  return {
    producer: 'medoid',
    swarm: id,
    model: `${settings.model}`,
    step: `${step}`,
    steps: `${settings.training.steps}`,
    seed: `${settings.seed}`,
  }
}
