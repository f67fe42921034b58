/** Remembers that a script could not save its local tensors. The mark is an empty file, for which even a full disk has room. */
import { existsSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { type Log, logLineOf } from '../../util/log.ts'
import { stateError } from './errors.ts'
import { statePath } from './state-files.ts'

export class StaleLocalTensors {
  readonly #data: string
  readonly #mark: string
  #version = ''
  #hasFailed = false

  /** Call this before the script trains. Warns if an earlier script has left stale tensors. */
  constructor(data: string, log: Log) {
    this.#data = data
    this.#mark = statePath(data, 'medoid-local-stale')
    if (existsSync(this.#mark))
      log.warn(...logLineOf(stateError({ code: 'DAEMON_LOCAL_TENSORS_STALE', data })))
    this.afterTraining(false)
  }

  /** @param mustHaveSaved whether the script has trained local tensors. It replaces their file before it answers */
  afterTraining(mustHaveSaved: boolean): void {
    try {
      const version = (['local.safetensors', 'medoid-local.safetensors'] as const)
        .map((name) => statSync(statePath(this.#data, name), { throwIfNoEntry: false }))
        .map((file) => `${file?.ino} ${file?.mtimeMs}`)
        .join()
      if (mustHaveSaved) this.#hasFailed = version === this.#version
      this.#version = version
      if (this.#hasFailed) writeFileSync(this.#mark, '')
      else if (mustHaveSaved) rmSync(this.#mark, { force: true })
    } catch {
      // The daemon reports a state directory that cannot be used.
    }
  }

  /** A script tries to save once more when its loop ends. */
  afterLoop(): void {
    if (this.#hasFailed) this.afterTraining(true)
  }
}
