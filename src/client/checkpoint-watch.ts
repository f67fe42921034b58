/**
 * Warns in a rehearsal of files that hold one of the member's local models, and not the swarm's. A few weights identify
 * a model, as bytes or as JSON. python/medoid/_checkpoints.py does the same for Python.
 */
import { closeSync, type Dirent, existsSync, openSync, readdirSync, readSync, statSync } from 'node:fs'
import { join, relative } from 'node:path'
import { bytesOf } from '../util/typed-array.ts'
import { phase, stateDirectory, swarmSize } from './environment.ts'
import { someOf } from './errors.ts'
import type { TensorExchange } from './exchange.ts'
import { type ScriptTensor, sizeOfShape } from './model-tensors.ts'
import { warn } from './output.ts'

/** A directory may hold a data set of any size. */
const maxEntries = 20_000

/** This many weights in a row do not occur in a file by chance. */
const sampleLength = 8

/** A shorter sample, such as one weight of a tiny model, could. */
const minSampleBytes = 8

const readBytes = 2 ** 22

const logOrData = /\.(?:log|txt|csv|tsv|jsonl|png|jpe?g|dcm|tmp)$|tfevents|\.sqlite/i

/** The models that medoid itself writes into the state directory during a rehearsal. */
const stateMarks = ['identity.key', 'medoid-key.txt']
const medoidsFile = /^(?:(?:model|checkpoint|local(?:-\w+)?)\.safetensors|first-model\.bin|medoid[-.].*)$/

export class CheckpointWatch {
  readonly #exchange: TensorExchange
  readonly #workingDirectory = process.cwd()
  /** Samples of the swarm's models and of the local ones. Each character is a byte. */
  readonly #received = new Set<string>()
  readonly #trained = new Set<string>()

  private constructor(exchange: TensorExchange) {
    this.#exchange = exchange
  }

  /** Returns undefined outside a rehearsal's swarm, and for a single member. */
  static open(exchange: TensorExchange): CheckpointWatch | undefined {
    const isRehearsed = process.env.MEDOID_REHEARSAL === '1' && phase === 'swarm'
    return isRehearsed && swarmSize > 1 ? new CheckpointWatch(exchange) : undefined
  }

  noteReceived(): void {
    for (const sample of this.#samples()) this.#received.add(sample)
  }

  noteTrained(): void {
    for (const sample of this.#samples()) this.#trained.add(sample)
  }

  /** Call it at the script's exit, because the code after the loop may still save over a checkpoint. */
  report(): void {
    const local = [...this.#trained].filter((sample) => !this.#received.has(sample))
    const samples = local.map((sample) => Buffer.from(sample, 'latin1'))
    const files = new Set([stateDirectory, this.#workingDirectory].flatMap(filesBelow))
    const names = [...files].filter((file) => isSavedWithAny(file, samples)).map((file) => this.#nameOf(file))
    if (names.length === 0) return
    warn(
      `The script saved ${someOf(names.sort())} inside its loop. A checkpoint saved there holds one member's local model, and not the swarm's. Save the model to ship after the loop, or within evaluate for the best round. See docs/guides/scripts.md#save-the-global-model.`,
    )
  }

  #nameOf(file: string): string {
    const inState = relative(stateDirectory, file)
    return inState.startsWith('..') ? relative(this.#workingDirectory, file) : `$MEDOID_STATE/${inState}`
  }

  #samples(): string[] {
    const parameters = this.#exchange.exchangedTensors().filter(({ role }) => role === 'parameter')
    const forms = bestToSample(parameters)?.borrow((values) => {
      const start = values.slice(0, sampleLength)
      return [Buffer.from(bytesOf(start)).toString('latin1'), start.join()]
    })
    return forms?.filter((form) => form.length >= minSampleBytes) ?? []
  }
}

/** JSON has no brackets within a vector. Among equals, the last layer is the most surely trained. */
function bestToSample(tensors: readonly ScriptTensor[]): ScriptTensor | undefined {
  const lengthOf = ({ shape }: ScriptTensor) => Math.min(sizeOfShape(shape), sampleLength)
  return tensors.toSorted((a, b) => lengthOf(a) - lengthOf(b) || b.shape.length - a.shape.length).at(-1)
}

/** Searches breadth first, without hidden entries, installed packages and the state directories of other members. */
function filesBelow(root: string): string[] {
  const files: string[] = []
  const folders = [root]
  for (const folder of folders)
    for (const entry of entriesOf(folder)) {
      if (files.length + folders.length > maxEntries) return files
      const { name } = entry
      const path = join(folder, name)
      const isMedoids = folder === stateDirectory && medoidsFile.test(name)
      if (name.startsWith('.') || name === 'node_modules' || isMedoids) continue
      if (entry.isDirectory() && !stateMarks.some((mark) => existsSync(join(path, mark)))) folders.push(path)
      else if (entry.isFile() && !logOrData.test(name)) files.push(path)
    }
  return files
}

function entriesOf(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true })
  } catch {
    // The script may not read this folder, or has removed it.
    return []
  }
}

/** Whether the file has changed since the script started, and contains one of the samples. */
function isSavedWithAny(file: string, samples: readonly Buffer[]): boolean {
  try {
    return statSync(file).mtimeMs >= performance.timeOrigin && containsAny(file, samples)
  } catch {
    // Members share the working directory, so another one may have removed the file.
    return false
  }
}

function containsAny(file: string, samples: readonly Buffer[]): boolean {
  const overlap = samples.reduce((longest, { length }) => Math.max(longest, length), 0)
  const window = Buffer.allocUnsafe(readBytes + overlap)
  const descriptor = openSync(file, 'r')
  try {
    for (let position = 0; ; position += readBytes) {
      const bytes = window.subarray(0, readSync(descriptor, window, 0, window.length, position))
      if (samples.some((sample) => bytes.includes(sample))) return true
      if (bytes.length < window.length) return false
    }
  } finally {
    closeSync(descriptor)
  }
}
