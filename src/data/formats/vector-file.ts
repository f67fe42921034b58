/**
 * Reads vectors from a file for `aggregateStream`. Reading is done block by block, so the vectors need not fit into
 * memory.
 */
import { type FileHandle, open } from 'node:fs/promises'
import { dataError } from '../errors.ts'
import { type ElementFormat, float32Of } from './elements.ts'
import { decodeNpyHeader, isNpy, maxNpyHeadBytes, rowsFromColumnMajor, vectorShapeOf } from './npy.ts'

/** How many coordinates of a vector are read at once. Large reads (256 KiB of float32) keep disk seeks rare. */
const blockCoordinates = 2 ** 16

/** n vectors of d coordinates. */
export interface VectorFile {
  readonly n: number
  readonly d: number
  /**
   * Reads all vectors side by side, one range of coordinates at a time. Each yielded block has one slice of every
   * vector. The file is open only during the iteration.
   */
  blocks(): AsyncGenerator<Float32Array[], void, undefined>
}

interface Layout {
  readonly rows: number
  readonly columns: number
  readonly format: ElementFormat
  readonly isFortran: boolean
  readonly offset: number
}

/**
 * Opens a file of vectors. The file is a `.npy` file with a vector in each row, or contains only float32 values, vector
 * after vector.
 *
 * @param path
 * @param options
 * @param options.n the number of vectors, for a file that contains only float32 values
 * @throws DATA_UNREADABLE, DATA_NPY_*, DATA_RAW_WRONG_LENGTH
 */
export async function openVectorFile(path: string, { n }: { readonly n?: number } = {}): Promise<VectorFile> {
  const layout = await withFile(path, (file) => layoutOf(file, path, n))
  return { n: layout.rows, d: layout.columns, blocks: () => blocksOf(path, layout) }
}

async function layoutOf(file: FileHandle, path: string, n: number | undefined): Promise<Layout> {
  const { size } = await file.stat()
  const head = await readAt(file, path, 0, Math.min(size, maxNpyHeadBytes))
  if (isNpy(head) || n === undefined) {
    const header = decodeNpyHeader(head, size, path)
    const [rows, columns] = vectorShapeOf(header, path)
    return { ...header, rows, columns }
  }
  const columns = size / (n * Float32Array.BYTES_PER_ELEMENT)
  if (!Number.isSafeInteger(n) || n < 1 || !Number.isSafeInteger(columns))
    throw dataError({ code: 'DATA_RAW_WRONG_LENGTH', file: path, bytes: size, n })
  return {
    rows: n,
    columns,
    format: { kind: 'float', bytes: 4, isBigEndian: false },
    isFortran: false,
    offset: 0,
  }
}

async function* blocksOf(path: string, layout: Layout): AsyncGenerator<Float32Array[], void, undefined> {
  const { rows, columns, format, isFortran, offset } = layout
  const file = await opened(path)
  try {
    for (let from = 0; from < columns; from += blockCoordinates) {
      const length = Math.min(blockCoordinates, columns - from)
      const read = async (first: number, count: number) =>
        float32Of(await readAt(file, path, offset + first * format.bytes, count * format.bytes), format)
      if (isFortran) {
        yield rowsFromColumnMajor(await read(from * rows, length * rows), rows)
        continue
      }
      const block: Float32Array[] = []
      for (let row = 0; row < rows; row++) block.push(await read(row * columns + from, length))
      yield block
    }
  } finally {
    await file.close()
  }
}

async function withFile<T>(path: string, use: (file: FileHandle) => Promise<T>): Promise<T> {
  const file = await opened(path)
  try {
    return await use(file)
  } finally {
    await file.close()
  }
}

async function opened(path: string): Promise<FileHandle> {
  try {
    return await open(path)
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause)
    throw dataError({ code: 'DATA_UNREADABLE', file: path, reason }, { cause })
  }
}

async function readAt(file: FileHandle, path: string, position: number, length: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(length)
  for (let done = 0; done < length; ) {
    const { bytesRead } = await file.read(bytes, done, length - done, position + done)
    if (bytesRead === 0)
      throw dataError({ code: 'DATA_UNREADABLE', file: path, reason: 'it became shorter while it was read' })
    done += bytesRead
  }
  return bytes
}
