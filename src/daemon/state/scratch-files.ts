/**
 * Temporary files that hold the vectors of a large model, to save memory.
 *
 * Each file is unlinked as soon as it is open, so its space is freed even if the process is killed. A file has no
 * single owner: the inbox, pulls by other members and a running rule may all use it. It is therefore closed when its
 * object is garbage-collected. Payloads on their way from or to the network go through the thread pool, because a
 * busy disk can hold up a single write for a second. Passes over whole files run on threads of their own.
 */
import { randomUUID } from 'node:crypto'
import { close, openSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'
import { allFiniteBySimd } from '../../gar/kernels/block-memory.ts'
import { type BlockPass, withPauses } from '../../util/block-pass.ts'
import { affordableThreads } from '../../util/machine/address-space.ts'
import { readAt, readAtLater, writeAt, writeAtLater } from '../../util/open-file.ts'
import type { ReservedFile, ScratchFile, ScratchSpace, StoredBytes } from '../../util/stored-data.ts'
import { copyBytes, joinInto } from '../../util/typed-array.ts'
import { Collector } from './collector.ts'
import { stateError } from './errors.ts'
import { type FileReference, replaceObjects } from './pass-messages.ts'
import { PassThread } from './pass-thread.ts'

/** At most this many pieces of 1 MiB wait for the disk. Further ones are written at once, which slows the network down. */
const maxWaitingPieces = 48
const pieceBytes = 2 ** 20

export class ScratchFiles implements ScratchSpace {
  readonly #directory: string
  readonly #onFailure: (error: Error) => void
  readonly #descriptors = new Set<number>()
  readonly #unused = new FinalizationRegistry<number>((descriptor) => void this.#free(descriptor))
  readonly #descriptorOf = new WeakMap<object, number>()
  /** The inputs of unfinished passes. Their files must stay open. */
  readonly #inUse = new Set<unknown>()
  /** The reads and writes in the thread pool, each with its file, which must stay open. */
  readonly #pending = new Map<Promise<void>, StoredBytes>()
  /** Memory for pieces that wait for the disk. */
  readonly #spare: Uint8Array[] = []
  /** Each starts with its first pass. */
  readonly #threads = new Map<number, PassThread>()
  readonly #threadCount: number
  readonly #collector = new Collector()
  #isClosed = false

  /**
   * @param onFailure called with the error DAEMON_CANNOT_STREAM just before a failed file operation throws
   * @param threads how many threads may share one pass
   */
  constructor(directory: string, onFailure: (error: Error) => void, threads = 1) {
    this.#threadCount = Math.min(threads, affordableThreads())
    this.#directory = directory
    this.#onFailure = onFailure
  }

  /** The number of temporary files that are still open, and so occupy disk space. */
  get count(): number {
    return this.#descriptors.size
  }

  create(): ScratchFile {
    const descriptor = this.#attempt(() => this.#open())
    /** Counts `piece` as the end of the file, and returns its offset. */
    const extend = (piece: Uint8Array) => {
      file.byteLength += piece.length
      file.isFinite &&= hasFiniteFloats(piece)
      this.#collector.countStored(piece.length)
      this.#collector.countMoved(piece.length)
      return file.byteLength - piece.length
    }
    const file = {
      byteLength: 0,
      isFinite: true,
      append: (piece: Uint8Array) => this.#attempt(() => writeAt(descriptor, extend(piece), piece)),
      appendLater: async (pieces: Iterable<Uint8Array>, byteLength: number): Promise<void> => {
        const memory =
          (byteLength <= pieceBytes && this.#spare.pop()) || new Uint8Array(Math.max(byteLength, pieceBytes))
        const joined = joinInto(memory, pieces)
        if (this.#pending.size >= maxWaitingPieces) file.append(joined)
        else await this.#later(file, () => writeAtLater(descriptor, extend(joined), joined))
        if (this.#spare.length < 8) this.#spare.push(memory)
      },
      ...this.#readersOf(descriptor, (): StoredBytes => file),
    }
    return this.#register(file, descriptor)
  }

  reserve(byteLength: number): ReservedFile {
    const descriptor = this.#attempt(() => this.#open())
    this.#collector.countStored(byteLength)
    const file: ReservedFile = {
      byteLength,
      isFinite: true,
      write: (offset, piece) => this.#attempt(() => writeAt(descriptor, offset, piece)),
      ...this.#readersOf(descriptor, () => file),
    }
    return this.#register(file, descriptor)
  }

  allocate(byteLength: number): SharedArrayBuffer {
    return this.#collector.allocateShared(byteLength, () => {
      for (const thread of this.#threads.values()) thread.collectGarbage()
    })
  }

  async run<Input, Output>(pass: BlockPass<Input, Output>, input: Input): Promise<Output> {
    if (this.#forOtherThread(input) === undefined) return withPauses(pass.run(input))
    if (this.#threadCount === 1 || pass.runOnThreads === undefined) return this.#runOnThread(pass, input, 0)
    return pass.runOnThreads(input, { count: this.#threadCount, run: this.#runOnThread.bind(this) })
  }

  /** Frees all files. They can no longer be used. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all(Array.from(this.#threads.values(), (thread) => thread.close()))
    await Promise.allSettled(this.#pending.keys())
    await Promise.all([...this.#descriptors].map((descriptor) => this.#free(descriptor)))
  }

  /** Returns `input` with references in place of its files; undefined if another thread cannot reach all of it. */
  #forOtherThread(input: unknown): unknown {
    let isShared = true
    const sent = replaceObjects(input, (value): FileReference | undefined => {
      const { byteLength, place } = value as StoredBytes
      if (place !== undefined) return { ...place, byteLength }
      const descriptor = this.#descriptorOf.get(value)
      if (descriptor !== undefined)
        return { descriptor, parts: [{ start: 0, end: byteLength, at: 0 }], byteLength }
      const isVector = value instanceof Float32Array || value instanceof Uint8Array
      if (isVector ? !(value.buffer instanceof SharedArrayBuffer) : 'read' in value) isShared = false
      return undefined
    })
    return isShared ? sent : undefined
  }

  async #runOnThread<Input, Output>(
    pass: BlockPass<Input, Output>,
    input: Input,
    index: number,
  ): Promise<Output> {
    const thread = this.#attempt(() => this.#threads.get(index) ?? new PassThread())
    this.#threads.set(index, thread)
    this.#inUse.add(input)
    const reply = await thread.run(pass.name, this.#forOtherThread(input))
    this.#inUse.delete(input)
    return this.#attempt(() => {
      if ('failure' in reply) throw new Error(reply.failure)
      return reply.output as Output
    })
  }

  #register<File extends object>(file: File, descriptor: number): File {
    this.#descriptorOf.set(file, descriptor)
    this.#unused.register(file, descriptor)
    return file
  }

  #readersOf(descriptor: number, file: () => StoredBytes): Pick<StoredBytes, 'read' | 'readLater'> {
    return {
      read: (offset, into) => this.#attempt(() => readAt(descriptor, offset, into)),
      readLater: (offset, into) => {
        this.#collector.countMoved(into.length)
        return this.#later(file(), () => readAtLater(descriptor, offset, into))
      },
    }
  }

  async #later(file: StoredBytes, work: () => Promise<void>): Promise<void> {
    const pending = this.#attempt(work)
    this.#pending.set(pending, file)
    await pending.catch((cause) => this.#fail(cause)).finally(() => this.#pending.delete(pending))
  }

  #open(): number {
    this.#collector.beforeNewFile()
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
      this.#fail(cause)
    }
  }

  #fail(cause: unknown): never {
    const reason = cause instanceof Error ? cause.message : String(cause)
    const error = stateError({ code: 'DAEMON_CANNOT_STREAM', data: this.#directory, reason }, { cause })
    this.#onFailure(error)
    throw error
  }
}

function hasFiniteFloats(bytes: Uint8Array): boolean {
  const { buffer, byteOffset, length } = bytes.byteOffset % 4 === 0 ? bytes : copyBytes(bytes)
  return allFiniteBySimd(new Float32Array(buffer, byteOffset, Math.floor(length / 4)))
}
