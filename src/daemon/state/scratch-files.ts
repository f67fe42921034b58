/**
 * Temporary files that hold the vectors of a large model, to save memory.
 *
 * Each file is unlinked as soon as it is open, so its space is freed even if the process is killed. A file has no
 * single owner: the inbox, pulls by other members and a running rule may all use it. It is therefore closed when its
 * object is garbage-collected. Reads and writes are synchronous: they are short, and usually reach only the operating
 * system's cache.
 */
import { randomUUID } from 'node:crypto'
import { closeSync, openSync, readSync, unlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { ScratchFile, ScratchSpace } from '../../util/stored-data.ts'
import { allFinite, copyBytes } from '../../util/typed-array.ts'
import { daemonError } from '../errors.ts'

/**
 * Garbage collection is forced after this many new bytes or new files. A temporary file is freed only when its
 * JavaScript object is collected. These objects are tiny, so the disk could fill up before the collector runs by
 * itself.
 */
const collectAfter = { bytes: 2 ** 29, files: 256 }

export class ScratchFiles implements ScratchSpace {
  readonly #directory: string
  readonly #onFailure: (error: Error) => void
  readonly #descriptors = new Set<number>()
  readonly #unused = new FinalizationRegistry<number>((descriptor) => this.#free(descriptor))
  readonly #collectGarbage: () => void
  #added = { bytes: 0, files: 0 }
  #isClosed = false

  /** @param onFailure called with the error DAEMON_CANNOT_STREAM just before a failed file operation throws */
  constructor(directory: string, onFailure: (error: Error) => void) {
    this.#directory = directory
    this.#onFailure = onFailure
    setFlagsFromString('--expose-gc')
    this.#collectGarbage = runInNewContext('gc')
  }

  /** The number of temporary files that are still open, and so occupy disk space. */
  get count(): number {
    return this.#descriptors.size
  }

  create(): ScratchFile {
    const descriptor = this.#attempt(() => this.#open())
    const file = {
      byteLength: 0,
      isFinite: true,
      append: (piece: Uint8Array) => {
        this.#attempt(() => writeFileSync(descriptor, piece))
        file.byteLength += piece.length
        file.isFinite &&= hasFiniteFloats(piece)
        this.#added.bytes += piece.length
      },
      read: (offset: number, into: Uint8Array) => this.#attempt(() => readFully(descriptor, offset, into)),
    }
    this.#unused.register(file, descriptor)
    return file
  }

  /** Frees all files. They can no longer be used. */
  close(): void {
    this.#isClosed = true
    for (const descriptor of this.#descriptors) this.#free(descriptor)
  }

  #open(): number {
    if (this.#added.bytes >= collectAfter.bytes || this.#added.files >= collectAfter.files) {
      this.#added = { bytes: 0, files: 0 }
      this.#collectGarbage()
    }
    this.#added.files += 1
    const path = join(this.#directory, `scratch-${randomUUID()}`)
    const descriptor = openSync(path, 'wx+', 0o600)
    this.#descriptors.add(descriptor)
    unlinkSync(path)
    return descriptor
  }

  #free(descriptor: number): void {
    if (this.#descriptors.delete(descriptor)) closeSync(descriptor)
  }

  #attempt<T>(work: () => T): T {
    // A closed descriptor may by now belong to another file.
    if (this.#isClosed) throw new Error('the scratch files are closed')
    try {
      return work()
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause)
      const error = daemonError({ code: 'DAEMON_CANNOT_STREAM', data: this.#directory, reason }, { cause })
      this.#onFailure(error)
      throw error
    }
  }
}

function hasFiniteFloats(bytes: Uint8Array): boolean {
  const { buffer, byteOffset, length } = bytes.byteOffset % 4 === 0 ? bytes : copyBytes(bytes)
  return allFinite(new Float32Array(buffer, byteOffset, Math.floor(length / 4)))
}

function readFully(descriptor: number, offset: number, into: Uint8Array): void {
  for (let done = 0; done < into.length; ) {
    const count = readSync(descriptor, into, done, Math.min(into.length - done, 2 ** 30), offset + done)
    if (count === 0) throw new Error(`a file ends at byte ${offset + done}`)
    done += count
  }
}
