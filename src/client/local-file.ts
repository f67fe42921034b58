/**
 * Keeps the tensors of the option `local` in the state directory. No other member could hand them back after a restart.
 * The file is that of python/medoid/_local.py, and daemon/state/local-tensors.ts finds it by the start of its header.
 */
import { randomBytes } from 'node:crypto'
import { createReadStream, statSync } from 'node:fs'
import { readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { dataStartOf, decodeHeader, decodeSafetensors, lengthBytes } from '../model/files/safetensors.ts'
import { headerWithChecksum, isDamagedTensorFile } from '../model/files/tensor-checksum.ts'
import { isCodedError, reasonOf } from '../util/coded-error.ts'
import { allFinite, bytesOf } from '../util/typed-array.ts'
import { writeFileAtomic } from '../util/write-file.ts'
import { stateDirectory } from './environment.ts'
import { someOf } from './errors.ts'
import { downloadValues, type FloatArray, type ScriptTensor } from './model-tensors.ts'
import { say, warn } from './output.ts'

/** A script may have a file of its own under the usual name. medoid then takes the spare name, and stays with it. */
const usualPath = join(stateDirectory, 'local.safetensors')
const sparePath = join(stateDirectory, 'medoid-local.safetensors')
const asidePath = () => join(stateDirectory, `local-${randomBytes(4).toString('hex')}.safetensors`)

/** Throws if it cannot look. Otherwise the script would start without its tensors, and then overwrite them. */
const isPresent = (path: string) => statSync(path, { throwIfNoEntry: false }) !== undefined

/** The safetensors library writes no such spaces. */
const signature = '{"__metadata__": {"swarm": '

interface StoredTensor {
  readonly shape: readonly number[]
  readonly values: FloatArray
}

export class LocalFile {
  readonly #tensors: () => ScriptTensor[]
  /** A frozen base may be huge, so it is stored only once it changes. */
  readonly #frozenVersions: ReadonlyMap<string, object | undefined>
  #path = isPresent(sparePath) ? sparePath : usualPath
  #swarm: string | undefined
  #missing: readonly string[] = []
  /** Whether the file has values that this script did not take. They must not be overwritten. */
  #hasUnused = false

  constructor(tensors: () => ScriptTensor[]) {
    this.#tensors = tensors
    const frozen = tensors().filter(({ role }) => role === 'frozen')
    this.#frozenVersions = new Map(frozen.map(({ name, version }) => [name, version]))
  }

  /**
   * Loads the file once, if one of `swarms` has written it. The first of them is the present swarm. Resolves with the
   * names of the loaded tensors.
   */
  async restore(swarms: readonly string[] = []): Promise<string[]> {
    if (this.#swarm !== undefined || swarms.length === 0 || this.#tensors().length === 0) return []
    this.#swarm = swarms[0]
    await this.#setAsideIfDamaged()
    const hasFile = isPresent(this.#path)
    const stored = hasFile ? decode(await readFile(this.#path), swarms) : new Map<string, StoredTensor>()
    const missing: string[] = []
    const used: string[] = []
    for (const { name, shape, write } of this.#tensors()) {
      const found = stored.get(name)
      if (found !== undefined && found.shape.join() === shape.join()) {
        write((values) => values.set(found.values))
        used.push(name)
      } else if (!this.#frozenVersions.has(name)) missing.push(name)
    }
    this.#missing = missing
    this.#hasUnused = hasFile && (used.length === 0 || used.length < stored.size)
    return used
  }

  /** Loads a file that medoid has written for one request. Resolves with the names of the loaded tensors. */
  async loadFrom(path: string): Promise<string[]> {
    const { tensors } = decodeSafetensors(await readFile(path))
    const given = new Map(tensors.map(({ name, values }) => [name, values]))
    return this.#tensors().flatMap(({ name, write }) => {
      const values = given.get(name)
      if (values === undefined) return []
      write((into) => into.set(values))
      return name
    })
  }

  /** Writes the file that medoid has asked for. Unlike in `save`, a failure is an error. */
  async saveTo(path: string): Promise<void> {
    const tensors = await this.#readChanged()
    const data = Array.from(tensors.values(), ({ values }) => bytesOf(values))
    await writeFile(path, [headerOf(tensors, ''), ...data], { mode: 0o600 })
  }

  async #readChanged(): Promise<Map<string, StoredTensor>> {
    const changed = this.#tensors().filter(
      ({ name, version }) => version === undefined || version !== this.#frozenVersions.get(name),
    )
    if (changed.length > 0) await downloadValues(changed)
    return new Map(changed.map(({ name, shape, read }) => [name, { shape, values: read() }]))
  }

  async #setAsideIfDamaged(): Promise<void> {
    if ((await isForeign(this.#path)) || !(await isDamagedTensorFile(this.#path))) return
    const aside = asidePath()
    await rename(this.#path, aside)
    warn(
      `${this.#path} is damaged, and is now ${aside}. To keep its training, restore it from a backup and restart.`,
    )
  }

  warnOfMissing(isFirstRound: boolean): void {
    if (this.#missing.length > 0 && (this.#hasUnused || !isFirstRound))
      warn(
        `${this.#path} has no values of this swarm for the local tensors ${someOf(this.#missing)}. They keep the values that the script gave them, and lack any earlier training unless it has loaded them itself.`,
      )
    this.#missing = []
  }

  /** A failure only causes a warning. */
  async save(): Promise<void> {
    const swarm = this.#swarm
    if (swarm === undefined) return
    const tensors = await this.#readChanged()
    if (tensors.size === 0) return
    await this.#write(tensors, swarm).catch((error: NodeJS.ErrnoException) => {
      const names = someOf([...tensors.keys()])
      warn(
        `The local tensors ${names} are not saved, so a restart sets them back: ${error.code ?? reasonOf(error)}`,
      )
    })
  }

  async #write(tensors: ReadonlyMap<string, StoredTensor>, swarm: string): Promise<void> {
    // A script that has diverged must restart from the last sound values.
    for (const [name, { values }] of tensors) if (!allFinite(values)) throw new Error(`${name} is not finite`)
    if (this.#path === usualPath && (await isForeign(usualPath))) {
      say(`medoid has not written ${usualPath}, so it keeps the local tensors in ${sparePath}.`)
      this.#path = sparePath
    }
    if (this.#hasUnused && isPresent(this.#path)) {
      const aside = asidePath()
      await rename(this.#path, aside)
      say(`The stored local tensors did not fit this swarm or model. They are now in ${aside}.`)
    }
    this.#hasUnused = false
    const data = Array.from(tensors.values(), ({ values }) => bytesOf(values))
    const header = await headerWithChecksum(headerOf(tensors, swarm), data)
    await writeFileAtomic(this.#path, [header, ...data], { mode: 0o600 })
  }
}

async function isForeign(path: string): Promise<boolean> {
  if (!isPresent(path)) return false
  if (!statSync(path).isFile()) return true
  const start = createReadStream(path, { start: lengthBytes, end: lengthBytes + signature.length - 1 })
  return (await text(start)) !== signature
}

function headerOf(tensors: ReadonlyMap<string, StoredTensor>, swarm: string): Uint8Array {
  let end = 0
  const entries = Array.from(tensors, ([name, { shape, values }]) => {
    const offsets = [end, end + values.byteLength]
    end += values.byteLength
    const dtype = values instanceof Float64Array ? 'F64' : 'F32'
    return `${JSON.stringify(name)}: ${JSON.stringify({ dtype, shape, data_offsets: offsets })}`
  })
  const json = Buffer.from(`${signature}${JSON.stringify(swarm)}}, ${entries.join(', ')}}`)
  const header = Buffer.alloc(lengthBytes + 8 * Math.ceil(json.length / 8), ' ')
  header.writeBigUInt64LE(BigInt(header.length - lengthBytes))
  header.set(json, lengthBytes)
  return header
}

/** Returns no tensors if the file is damaged, or belongs to another swarm. */
function decode(file: Uint8Array, swarms: readonly string[]): Map<string, StoredTensor> {
  const tensors = new Map<string, StoredTensor>()
  try {
    const start = dataStartOf(file, file.length)
    const { places, metadata } = decodeHeader(file.subarray(0, start), file.length)
    if (!swarms.includes(metadata.swarm ?? '')) return tensors
    for (const { name, type, shape, begin, end } of places) {
      if (type !== 'F32' && type !== 'F64') return new Map()
      // The copy is aligned.
      const { buffer } = new Uint8Array(file.subarray(start + begin, start + end))
      tensors.set(name, {
        shape,
        values: type === 'F64' ? new Float64Array(buffer) : new Float32Array(buffer),
      })
    }
  } catch (error) {
    if (!isCodedError(error)) throw error
  }
  return tensors
}
