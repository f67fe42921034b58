/**
 * The memory that medoid shares with a training script. A file holds the model's numbers, and the script maps this file
 * into its own memory.
 */
import { randomUUID } from 'node:crypto'
import { type FileHandle, open, rm, statfs } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freeBytes } from '../../util/machine/disk-space.ts'
import { readPlace } from '../../util/open-file.ts'
import type { StoredBytes } from '../../util/stored-data.ts'
import { bytesOf } from '../../util/typed-array.ts'
import type { Stretch } from './script-tensors.ts'

/** Linux keeps files in this folder in memory instead of on disk. */
const memoryFolder = '/dev/shm'

const reservedAtOnce = 2 ** 20

export class SharedModel {
  /** The file that the training script opens to read and write the model. */
  readonly path: string
  readonly #file: FileHandle

  private constructor(path: string, file: FileHandle) {
    this.path = path
    this.#file = file
  }

  /**
   * Creates a file of `bytes` bytes that only this user can open. Prefers `memoryFolder`, and falls back to the system's
   * temporary folder if space is short. Rejects with a file system error if this fails.
   */
  static async create(bytes: number): Promise<SharedModel> {
    // In containers, `memoryFolder` is often small. The script may need room there too, for gradients or its loaders.
    return SharedModel.#createIn(memoryFolder, bytes, bytes).catch(() =>
      SharedModel.#createIn(tmpdir(), bytes, 0),
    )
  }

  /** @param spareBytes must remain free beside the file */
  static async #createIn(folder: string, bytes: number, spareBytes: number): Promise<SharedModel> {
    await requireRoom(folder, bytes + spareBytes)
    const path = join(folder, `medoid-model-${randomUUID()}`)
    const file = await open(path, 'wx+', 0o600)
    try {
      await reserve(file, bytes)
      // Other members may have counted the same free space.
      await requireRoom(folder, spareBytes)
    } catch (error) {
      await file.close()
      await rm(path, { force: true })
      throw error
    }
    return new SharedModel(path, file)
  }

  /** Copies `model` to the shared memory. */
  async write(model: Float32Array, stretches: readonly Stretch[]): Promise<void> {
    for (const { start, end, shared } of stretches) {
      const bytes = bytesOf(model.subarray(start, end))
      for (let done = 0; done < bytes.length; )
        done += (await this.#file.write(bytes, done, bytes.length - done, 4 * shared + done)).bytesWritten
    }
  }

  /** Fills `into` with the model's coordinates from `from` on. Returns false if the script has shortened the file. */
  async read(stretches: readonly Stretch[], from: number, into: Float32Array): Promise<boolean> {
    for (const { start, end, shared } of stretches) {
      const first = Math.max(start, from)
      if (first >= end) continue
      const bytes = bytesOf(into.subarray(first - from, end - from))
      for (let done = 0; done < bytes.length; ) {
        const position = 4 * (shared + first - start) + done
        const { bytesRead } = await this.#file.read(bytes, done, bytes.length - done, position)
        if (bytesRead === 0) return false
        done += bytesRead
      }
    }
    return true
  }

  /** Returns the model, which must be finite, without a copy. It can be read until `close`. */
  inPlace(stretches: readonly Stretch[]): StoredBytes {
    const parts = stretches.map(({ start, end, shared }) => ({
      start: 4 * start,
      end: 4 * end,
      at: 4 * shared,
    }))
    const place = { descriptor: this.#file.fd, parts }
    const byteLength = parts.at(-1)?.end ?? 0
    return { byteLength, isFinite: true, place, read: (offset, into) => readPlace(place, offset, into) }
  }

  /**
   * Removes the file's name. Call this method after the script has opened the file. Both processes can still use the
   * memory. The system frees the memory when both processes have ended, even after a crash.
   */
  async unlink(): Promise<void> {
    await rm(this.path, { force: true })
  }

  async close(): Promise<void> {
    await this.unlink()
    await this.#file.close()
  }
}

async function requireRoom(folder: string, bytes: number): Promise<void> {
  const space = await statfs(folder)
  // Some file systems state no size.
  if (space.blocks > 0 && freeBytes(space) < bytes) throw new Error(`${folder} has too little free space`)
}

/** Writes zeros. A sparse file takes its space later, and the system kills a script whose mapped file finds none. */
async function reserve(file: FileHandle, bytes: number): Promise<void> {
  const zeros = new Uint8Array(Math.min(bytes, reservedAtOnce))
  for (let done = 0; done < bytes; )
    done += (await file.write(zeros, 0, Math.min(zeros.length, bytes - done), done)).bytesWritten
}
