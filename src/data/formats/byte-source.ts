/**
 * Byte sources, which are read by position: a file, a part of a file, or a store of decompressed bytes. Decoders of
 * file formats read from a byte source, so they work on compressed and uncompressed files alike.
 */
import { randomUUID } from 'node:crypto'
import { readSync } from 'node:fs'
import { type FileHandle, open, stat, unlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable, type Transform } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { createGunzip } from 'node:zlib'
import { isCodedError } from '../../util/coded-error.ts'
import { freeArray, indicesBelow } from '../../util/typed-array.ts'
import { dataError, printableReason } from '../errors.ts'

export interface ByteSource {
  /** The file name to show in error messages. */
  readonly file: string
  readonly size: number
  /** Returns exactly `length` bytes from `position` on, in a new array. */
  read(position: number, length: number): Promise<Uint8Array>
  close(): Promise<void>
}

/** Maximum size in bytes of one chunk from `chunksOf`. It also limits a read of several rows in `readRows`. */
const chunkBytes = 2 ** 20

/**
 * The maximum size of a decompressed file. Without a limit, a file of a few megabytes could expand to a terabyte of
 * zeros.
 */
export const maxUnpackedBytes = 2 ** 36

/**
 * Files up to this size, such as MNIST (47 MB), are assumed to stay in the page cache and are read synchronously.
 * Reading a batch asynchronously would take longer than computing a small model's gradient.
 */
const cachedFileBytes = 2 ** 26

/**
 * Opens a regular file. Refuses a pipe or a device, because opening a pipe can block forever.
 *
 * @throws DATA_UNREADABLE
 */
export async function openFile(file: string): Promise<ByteSource> {
  const handle = await opened(file)
  const { size } = await handle.stat()
  return {
    file,
    size,
    read: (position, length) =>
      readExactly(handle, position, length, file, { isCached: size <= cachedFileBytes }),
    close: () => handle.close(),
  }
}

async function opened(file: string): Promise<FileHandle> {
  let reason = 'it is not a regular file'
  try {
    if ((await stat(file)).isFile()) return await open(file)
  } catch (cause) {
    reason = printableReason(cause)
  }
  throw dataError({ code: 'DATA_UNREADABLE', file, reason })
}

export async function readExactly(
  handle: FileHandle,
  position: number,
  length: number,
  file: string,
  { isCached = false } = {},
): Promise<Uint8Array> {
  const bytes = new Uint8Array(length)
  for (let done = 0; done < length; ) {
    const request = [bytes, done, length - done, position + done] as const
    const bytesRead = isCached ? readSync(handle.fd, ...request) : (await handle.read(...request)).bytesRead
    if (bytesRead === 0)
      throw dataError({ code: 'DATA_UNREADABLE', file, reason: 'it ends too early, or became shorter' })
    done += bytesRead
  }
  return bytes
}

/** Yields all bytes of `source`, in chunks. */
export async function* chunksOf(
  source: Pick<ByteSource, 'size' | 'read'>,
): AsyncGenerator<Uint8Array, void, undefined> {
  for (let position = 0; position < source.size; position += chunkBytes)
    yield await source.read(position, Math.min(chunkBytes, source.size - position))
}

/** Rows that are at most this many bytes apart are fetched in a single read, which is faster than two reads. */
const gapBytes = 2 ** 14
/** Maximum number of reads that run at the same time. */
const parallelReads = 8

/** Returns the rows at `indices`, in the order of `indices`. `source` must consist of rows of `rowBytes` bytes. */
export async function readRows(
  source: ByteSource,
  rowBytes: number,
  indices: ArrayLike<number>,
): Promise<Uint8Array> {
  if (areConsecutive(indices) && indices.length * rowBytes <= chunkBytes)
    return source.read((indices[0] ?? 0) * rowBytes, indices.length * rowBytes)
  const bytes = new Uint8Array(indices.length * rowBytes)
  if (source instanceof ByteStore && source.isInMemory) {
    for (let i = 0; i < indices.length; i++)
      source.copyFromMemory(Number(indices[i]) * rowBytes, bytes.subarray(i * rowBytes, (i + 1) * rowBytes))
    return bytes
  }
  const rowAt = (place: number | undefined) => Number(indices[place ?? 0])
  const places = indicesBelow(indices.length)
  places.sort((a, b) => rowAt(a) - rowAt(b))
  const readGroup = async (group: Uint32Array) => {
    const first = rowAt(group[0])
    const block = await source.read(first * rowBytes, (rowAt(group.at(-1)) - first + 1) * rowBytes)
    for (const place of group) {
      const from = (rowAt(place) - first) * rowBytes
      bytes.set(block.subarray(from, from + rowBytes), place * rowBytes)
    }
    freeArray(block)
  }
  let reads: Promise<void>[] = []
  for (let from = 0; from < places.length; ) {
    let to = from + 1
    while (
      to < places.length &&
      (rowAt(places[to]) - rowAt(places[to - 1]) - 1) * rowBytes <= gapBytes &&
      (rowAt(places[to]) - rowAt(places[from]) + 1) * rowBytes <= chunkBytes
    )
      to++
    reads.push(readGroup(places.subarray(from, to)))
    from = to
    if (reads.length === parallelReads) {
      await Promise.all(reads)
      reads = []
    }
  }
  await Promise.all(reads)
  return bytes
}

function areConsecutive(indices: ArrayLike<number>): boolean {
  for (let i = 1; i < indices.length; i++) if (indices[i] !== (indices[0] as number) + i) return false
  return true
}

/** Returns a part of `source`. Closing the part does not close `source`. */
export function sliceSource(source: ByteSource, start: number, size: number): ByteSource {
  return {
    file: source.file,
    size,
    read: (position, length) => source.read(start + position, length),
    close: async () => {},
  }
}

/**
 * Opens a file, and decompresses it if it is a gzip file. A gzip file is recognised by its first bytes, not by its
 * name.
 *
 * @throws DATA_UNREADABLE, DATA_TOO_LARGE, DATA_NO_SPACE
 */
export async function openUnpacked(file: string, options: StoreOptions = {}): Promise<ByteSource> {
  const source = await openFile(file)
  const head = await source.read(0, Math.min(2, source.size))
  if (head[0] !== 0x1f || head[1] !== 0x8b) return source
  try {
    return await unpack(source, createGunzip(), options)
  } finally {
    await source.close()
  }
}

/** Decompresses all bytes of `source` with `decompressor`. */
export async function unpack(
  source: ByteSource,
  decompressor: Transform,
  { maxBytes = maxUnpackedBytes, ...options }: StoreOptions & { readonly maxBytes?: number } = {},
): Promise<ByteSource> {
  const { file } = source
  const store = new ByteStore(file, options)
  try {
    await pipeline(
      Readable.from(chunksOf(source)),
      decompressor,
      async (chunks: AsyncIterable<Uint8Array>) => {
        for await (const chunk of chunks) {
          const bytes = store.size + chunk.length
          if (bytes > maxBytes) throw dataError({ code: 'DATA_TOO_LARGE', file, bytes, maxBytes })
          await store.append(chunk)
        }
      },
    )
    return store
  } catch (cause) {
    await store.close()
    if (isCodedError(cause)) throw cause
    throw dataError(
      { code: 'DATA_UNREADABLE', file, reason: `unpacking failed: ${printableReason(cause)}` },
      { cause },
    )
  }
}

export interface StoreOptions {
  /** Maximum number of bytes in memory. Further bytes go to a temporary file. @default 512 MiB */
  readonly memoryBytes?: number
  /** The directory of the temporary file. @default the system's directory for temporary files */
  readonly scratch?: string
}

const blockBytes = 2 ** 20

/**
 * A store for bytes that are appended once and then read at random positions. The first bytes are in
 * memory, up to a limit, and all further bytes are in a temporary file. The file is unlinked as soon as it is open, so
 * nothing remains after a crash.
 */
export class ByteStore implements ByteSource {
  readonly file: string
  readonly #memoryBytes: number
  readonly #scratch: string
  readonly #blocks: Uint8Array[] = []
  #handle: FileHandle | undefined
  #size = 0

  constructor(file: string, { memoryBytes = 2 ** 29, scratch = tmpdir() }: StoreOptions = {}) {
    this.file = file
    this.#memoryBytes = Math.ceil(memoryBytes / blockBytes) * blockBytes
    this.#scratch = scratch
  }

  get size(): number {
    return this.#size
  }

  /** @throws DATA_NO_SPACE */
  async append(bytes: Uint8Array): Promise<void> {
    let done = 0
    while (done < bytes.length && this.#size < this.#memoryBytes) {
      const offset = this.#size % blockBytes
      if (offset === 0) this.#blocks.push(new Uint8Array(blockBytes))
      const part = bytes.subarray(done, done + blockBytes - offset)
      this.#blocks.at(-1)?.set(part, offset)
      this.#size += part.length
      done += part.length
    }
    if (done === bytes.length) return
    try {
      this.#handle ??= await openNameless(this.#scratch)
      await writeFully(this.#handle, bytes.subarray(done), this.#size - this.#memoryBytes)
    } catch (cause) {
      throw dataError(
        { code: 'DATA_NO_SPACE', directory: this.#scratch, reason: printableReason(cause) },
        { cause },
      )
    }
    this.#size += bytes.length - done
  }

  get isInMemory(): boolean {
    return this.#size <= this.#memoryBytes
  }

  /** Fills `into` with the bytes from `position` on, which must be in memory. */
  copyFromMemory(position: number, into: Uint8Array): void {
    for (let done = 0; done < into.length; ) {
      const offset = (position + done) % blockBytes
      const block = this.#blocks[Math.floor((position + done) / blockBytes)]
      const part = block?.subarray(offset, offset + into.length - done)
      if (part === undefined) throw new RangeError(`${position + done} is beyond the end of a store`)
      into.set(part, done)
      done += part.length
    }
  }

  async read(position: number, length: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(length)
    const inMemory = Math.min(length, Math.max(0, this.#memoryBytes - position))
    this.copyFromMemory(position, bytes.subarray(0, inMemory))
    if (inMemory < length && this.#handle) {
      const from = position + inMemory - this.#memoryBytes
      bytes.set(await readExactly(this.#handle, from, length - inMemory, this.file), inMemory)
    }
    return bytes
  }

  async close(): Promise<void> {
    this.#blocks.length = 0
    await this.#handle?.close()
    this.#handle = undefined
  }
}

export async function openNameless(directory: string): Promise<FileHandle> {
  const path = join(directory, `medoid-${randomUUID()}`)
  const handle = await open(path, 'wx+', 0o600)
  await unlink(path)
  return handle
}

export async function writeFully(handle: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  for (let done = 0; done < bytes.length; ) {
    const { bytesWritten } = await handle.write(bytes, done, bytes.length - done, position + done)
    done += bytesWritten
  }
}
