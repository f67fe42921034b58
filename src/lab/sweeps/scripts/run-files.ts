/** Writes the logs and the model of one run. If that fails, as on a full disk, the run keeps its result and warns. */
import { appendFileSync, existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { formatNote, writeModel } from '../../../model/files/model-file.ts'
import type { Trainer } from '../../../model/trainer/trainer.ts'
import { reasonOf } from '../../../util/coded-error.ts'
import { modelName } from './run-folder.ts'

export interface RunFileOptions {
  readonly folder: string
  readonly savesModel: boolean
}

export class RunFiles {
  readonly #options: RunFileOptions
  #logFailure: string | undefined
  #modelFailure: string | undefined

  constructor(options: RunFileOptions, members: number) {
    this.#options = options
    const { folder } = options

    this.#changeLogs(() => {
      mkdirSync(folder, { recursive: true })
      // The model of a repeated run must not pass for that of the new result.
      const model = join(folder, modelName)
      if (existsSync(model)) renameSync(model, join(folder, 'replaced.safetensors'))
      for (let member = 1; member <= members; member++) writeFileSync(this.#logPath(member), '')
    })
  }

  get warnings(): string[] {
    return [
      ...(this.#logFailure ? [`The scripts' logs are incomplete: ${this.#logFailure}`] : []),
      ...(this.#modelFailure ? [`The model was not saved: ${this.#modelFailure}`] : []),
    ]
  }

  /** Writes at once, so that the log of a killed run is whole. */
  addLine(member: number, line: string): void {
    this.#changeLogs(() => appendFileSync(this.#logPath(member), `${line}\n`))
  }

  /** Writes the file that a daemon would, if the user has asked for it. */
  async saveModel(
    { layout, dimension, frozenNotes }: Trainer,
    parameters: Float32Array,
    statistics: string | undefined,
  ): Promise<void> {
    const { folder, savesModel } = this.#options
    if (!savesModel) return

    const shape = { name: 'model of a script', layout, dimension }
    try {
      await writeModel(join(folder, modelName), shape, parameters, {
        ...formatNote,
        ...frozenNotes,
        ...(statistics && { statistics }),
      })
    } catch (error) {
      this.#modelFailure = reasonOf(error)
    }
  }

  #logPath(member: number): string {
    return join(this.#options.folder, `peer-${member}.log`)
  }

  #changeLogs(change: () => void): void {
    if (this.#logFailure !== undefined) return
    try {
      change()
    } catch (error) {
      this.#logFailure = reasonOf(error)
    }
  }
}
