/**
 * Temporary files that hold the vectors of a large model, to save memory.
 *
 * Each file is unlinked as soon as it is open, so its space is freed even if the process is killed. A file has no
 * single owner: the inbox, pulls by other members and a running rule may all use it. It is therefore closed when its
 * object is garbage-collected. Reads and writes are synchronous: they are short, and usually reach only the operating
 * system's cache. Passes over whole files run on a thread of their own.
 */
import { randomUUID } from 'node:crypto'
import { close, openSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { type BlockPass, withPauses } from '../../util/block-pass.ts'
import type { ReservedFile, ScratchFile, ScratchSpace } from '../../util/stored-data.ts'
import { allFinite, copyBytes } from '../../util/typed-array.ts'
import { daemonError } from '../errors.ts'
import { PassThread } from './pass-thread.ts'
import { type FileReference, readScratch, replaceObjects, writeScratch } from './scratch-io.ts'

/**
 * Garbage collection is forced after this many new bytes or new files. A temporary file is freed only when its
 * JavaScript object is collected. These objects are tiny, so the disk could fill up before the collector runs by
 * itself.
 */
const collectAfter = { bytes: 2 ** 29, files: 256 }

/** Garbage collection is also forced before this much memory is allocated, so that its predecessor is gone. */
const largeAllocationBytes = 2 ** 24

export class ScratchFiles implements ScratchSpace {
  readonly #directory: string
  readonly #onFailure: (error: Error) => void
  readonly #descriptors = new Set<number>()
  readonly #unused = new FinalizationRegistry<number>((descriptor) => void this.#free(descriptor))
  readonly #descriptorOf = new WeakMap<object, number>()
  /** The inputs of unfinished passes. Their files must stay open. */
  readonly #inUse = new Set<unknown>()
  #thread: PassThread | undefined
  readonly #collectGarbage: () => void
  #added = { bytes: 0, files: 0 }
  #isClosed = false

  /** @param onFailure called with the error DAEMON_CANNOT_STREAM just before a failed file operation throws */
  constructor(directory: string, onFailure: (error: Error) => void) {
    this.#directory = directory
    this.#onFailure = onFailure
    setFlagsFromString('--expose-gc')
    // Otherwise the buffers of the network start a full collection after every 64 MB. Only Node 24 is known to have the flag.
    if (process.versions.v8.startsWith('13.6.'))
      setFlagsFromString('--external-memory-accounted-in-global-limit')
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
        this.#attempt(() => writeScratch(descriptor, file.byteLength, piece))
        file.byteLength += piece.length
        file.isFinite &&= hasFiniteFloats(piece)
        this.#added.bytes += piece.length
      },
      read: (offset: number, into: Uint8Array) => this.#attempt(() => readScratch(descriptor, offset, into)),
    }
    return this.#register(file, descriptor)
  }

  reserve(byteLength: number): ReservedFile {
    const descriptor = this.#attempt(() => this.#open())
    this.#added.bytes += byteLength
    const file: ReservedFile = {
      byteLength,
      isFinite: true,
      read: (offset, into) => this.#attempt(() => readScratch(descriptor, offset, into)),
      write: (offset, piece) => this.#attempt(() => writeScratch(descriptor, offset, piece)),
    }
    return this.#register(file, descriptor)
  }

  allocate(byteLength: number): SharedArrayBuffer {
    if (byteLength >= largeAllocationBytes) {
      this.#collectGarbage()
      this.#thread?.collectGarbage()
    }
    return new SharedArrayBuffer(byteLength)
  }

  async run<Input, Output>(pass: BlockPass<Input, Output>, input: Input): Promise<Output> {
    let isShared = true
    const sent = replaceObjects(input, (value): FileReference | undefined => {
      const descriptor = this.#descriptorOf.get(value)
      if (descriptor !== undefined) return { descriptor, byteLength: (value as ReservedFile).byteLength }
      const isVector = value instanceof Float32Array || value instanceof Uint8Array
      if (isVector ? !(value.buffer instanceof SharedArrayBuffer) : 'read' in value) isShared = false
      return undefined
    })
    if (!isShared) return withPauses(pass.run(input))
    const thread = this.#attempt(() => this.#thread ?? new PassThread())
    this.#thread = thread
    this.#inUse.add(input)
    const reply = await thread.run(pass.name, sent)
    this.#inUse.delete(input)
    return this.#attempt(() => {
      if ('failure' in reply) throw new Error(reply.failure)
      return reply.output as Output
    })
  }

  /** Frees all files. They can no longer be used. */
  async close(): Promise<void> {
    this.#isClosed = true
    if (this.#thread !== undefined) await this.#thread.close()
    await Promise.all([...this.#descriptors].map((descriptor) => this.#free(descriptor)))
  }

  #register<File extends object>(file: File, descriptor: number): File {
    this.#descriptorOf.set(file, descriptor)
    this.#unused.register(file, descriptor)
    return file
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

  /** Giving back the space of a large file can take a second, so the thread pool does it. Never rejects. */
  async #free(descriptor: number): Promise<void> {
    if (this.#descriptors.delete(descriptor)) await new Promise((resolve) => close(descriptor, resolve))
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
