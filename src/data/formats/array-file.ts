/** Reads single rows of arrays in `.npy`, `.npz` and IDX files. */
import { createInflateRaw } from 'node:zlib'
import { isCodedError } from '../../util/coded-error.ts'
import { dataError, printableReason } from '../errors.ts'
import {
  type ByteSource,
  ByteStore,
  openUnpacked,
  readRows,
  type StoreOptions,
  sliceSource,
  unpack,
} from './byte-source.ts'
import type { ElementFormat } from './elements.ts'
import { fingerprintOf } from './fingerprint.ts'
import { decodeNpyHeader, isNpy, maxNpyHeadBytes } from './npy.ts'

export interface ArrayFile {
  /** The array's name in its `.npz` file. For other formats, the file name without extensions. */
  readonly name: string
  readonly file: string
  readonly format: ElementFormat
  /** The sizes of the axes, outermost axis first. The first size is the number of rows. */
  readonly shape: readonly number[]
  /** Returns the elements of the rows at `indices`, row after row. */
  readRows(indices: ArrayLike<number>): Promise<Uint8Array>
  close(): Promise<void>
}

/**
 * Opens the arrays in a file. The first bytes of the file show its format.
 *
 * @throws DATA_UNREADABLE, DATA_TOO_LARGE, DATA_NO_SPACE, DATA_NPY_*, DATA_IDX_*
 */
export async function openArrays(file: string, options: StoreOptions = {}): Promise<ArrayFile[]> {
  const source = await openUnpacked(file, options)
  try {
    const head = await source.read(0, Math.min(source.size, maxNpyHeadBytes))
    if (head[0] === 0x50 && head[1] === 0x4b) return await openNpz(source, options)
    const name = nameOf(file)
    return [isNpy(head) ? await openNpy(source, name, options) : openIdx(source, name, head)]
  } catch (error) {
    await source.close()
    throw error
  }
}

function nameOf(file: string): string {
  return file.replace(/^.*[\\/]/, '').replace(/\.(?:npy|npz|gz)$/gi, '')
}

/** Opens the arrays in an `.npz` file: a ZIP archive with an `.npy` file for each array. */
async function openNpz(source: ByteSource, options: StoreOptions): Promise<ArrayFile[]> {
  const { file } = source
  const arrays: ArrayFile[] = []
  const { openPromise: openZip } = await import('yauzl')
  try {
    const zip = await openZip(file)
    // `zip.close` returns before the file is closed. A failure to close is reported as an error event.
    const closed = new Promise((resolve) => zip.on('close', resolve).on('error', resolve))
    try {
      for await (const entry of zip.eachEntry()) {
        const { fileDataStart } = await zip.readLocalFileHeaderPromise(entry, { minimal: true })
        const packed = sliceSource(source, fileDataStart, entry.compressedSize)
        const isPacked = entry.compressionMethod !== 0
        const bytes = isPacked
          ? await unpack(packed, createInflateRaw(), { ...options, maxBytes: entry.uncompressedSize })
          : packed
        arrays.push(await openNpy(bytes, nameOf(entry.fileName), options))
      }
    } finally {
      zip.close()
      await closed
    }
  } catch (cause) {
    for (const array of arrays) await array.close()
    if (isCodedError(cause)) throw cause
    throw dataError({ code: 'DATA_UNREADABLE', file, reason: printableReason(cause) }, { cause })
  }
  // Uncompressed arrays are read directly from the archive. So the archive is closed when its last array is closed.
  const open = new Set(arrays)
  if (open.size === 0) await source.close()
  return arrays.map((array) => ({
    ...array,
    close: async () => {
      await array.close()
      open.delete(array)
      if (open.size === 0) await source.close()
    },
  }))
}

async function openNpy(source: ByteSource, name: string, options: StoreOptions): Promise<ArrayFile> {
  const head = await source.read(0, Math.min(source.size, maxNpyHeadBytes))
  const { format, shape, isFortran, offset } = decodeNpyHeader(head, source.size, source.file)
  const elements = sliceSource(source, offset, source.size - offset)
  const layout = { name, format, shape }
  if (!isFortran || shape.length < 2) return rowsOf(elements, layout, source)
  const rowMajor = await toRowMajor(elements, layout, options)
  await source.close()
  return rowsOf(rowMajor, layout, rowMajor)
}

const idxFormats: Readonly<Record<number, Omit<ElementFormat, 'isBigEndian'>>> = {
  8: { kind: 'uint', bytes: 1 },
  9: { kind: 'int', bytes: 1 },
  11: { kind: 'int', bytes: 2 },
  12: { kind: 'int', bytes: 4 },
  13: { kind: 'float', bytes: 4 },
  14: { kind: 'float', bytes: 8 },
}

/**
 * Opens an IDX file, the format of MNIST (http://yann.lecun.com/exdb/mnist/, "The IDX file format"):
 *
 * ```
 * 0 0 type rank | size of dimension 1 (u32, big-endian) | ... | size of dimension `rank` | elements, row by row
 * ```
 */
function openIdx(source: ByteSource, name: string, head: Uint8Array): ArrayFile {
  const { file, size: bytes } = source
  const [first, second, type = 0, rank = 0] = head
  const format = idxFormats[type]
  if (first !== 0 || second !== 0 || format === undefined || rank === 0)
    throw dataError({ code: 'DATA_NO_ARRAY', file })
  const offset = 4 + 4 * rank
  if (bytes < offset) throw dataError({ code: 'DATA_IDX_TRUNCATED', file, bytes, wantedBytes: offset })
  const view = new DataView(head.buffer, head.byteOffset, head.byteLength)
  const shape = Array.from({ length: rank }, (_, i) => view.getUint32(4 + 4 * i))
  const wantedBytes = offset + shape.reduce((product, size) => product * size, format.bytes)
  if (bytes < wantedBytes) throw dataError({ code: 'DATA_IDX_TRUNCATED', file, bytes, wantedBytes })
  if (bytes > wantedBytes) throw dataError({ code: 'DATA_IDX_TOO_LONG', file, bytes, wantedBytes })
  const elements = sliceSource(source, offset, bytes - offset)
  return rowsOf(elements, { name, format: { ...format, isBigEndian: true }, shape }, source)
}

type Layout = Pick<ArrayFile, 'name' | 'format' | 'shape'>

function rowsOf(elements: ByteSource, layout: Layout, owner: ByteSource): ArrayFile {
  const [, ...rest] = layout.shape
  const rowBytes = rest.reduce((product, size) => product * size, layout.format.bytes)
  return {
    ...layout,
    file: owner.file,
    readRows: (indices) => readRows(elements, rowBytes, indices),
    close: () => owner.close(),
  }
}

/** Returns one array with the rows of all `arrays`; undefined if their rows differ in shape or type. */
export function joinRows(arrays: readonly ArrayFile[]): ArrayFile | undefined {
  const [first, ...others] = arrays
  const kindOf = ({ format, shape }: ArrayFile) => JSON.stringify([format, shape.length, shape.slice(1)])
  if (first === undefined || others.length === 0) return first
  if (others.some((array) => kindOf(array) !== kindOf(first))) return undefined
  const rowsIn = ({ shape }: ArrayFile) => shape[0] ?? 0
  const readRow = (index: number) => {
    let row = index
    for (const array of arrays) {
      if (row < rowsIn(array)) return array.readRows([row])
      row -= rowsIn(array)
    }
    throw new RangeError(`the arrays have no row ${index}`)
  }
  return {
    ...first,
    shape: [arrays.reduce((sum, array) => sum + rowsIn(array), 0), ...first.shape.slice(1)],
    async readRows(indices) {
      const rows: Uint8Array[] = []
      for (const index of Array.from(indices)) rows.push(await readRow(index))
      return new Uint8Array(Buffer.concat(rows))
    },
    async close() {
      for (const array of arrays) await array.close()
    },
  }
}

/** `toRowMajor` converts this many bytes at a time. */
const transposeChunkBytes = 2 ** 26

/**
 * Converts an array from column-major order to row-major order. In column-major order the first axis changes fastest,
 * in row-major order the last axis.
 */
async function toRowMajor(
  source: ByteSource,
  { format, shape }: Layout,
  options: StoreOptions,
): Promise<ByteSource> {
  const [rows = 0, ...rest] = shape
  const size = format.bytes
  const places = rowMajorPlaces(rest)
  const rowBytes = places.length * size
  const store = new ByteStore(source.file, options)
  const blockRows = Math.max(1, Math.floor(transposeChunkBytes / Math.max(1, rowBytes)))
  for (let start = 0; start < rows; start += blockRows) {
    const count = Math.min(blockRows, rows - start)
    const block = new Uint8Array(count * rowBytes)
    for (const [column, place] of places.entries()) {
      const values = await source.read((column * rows + start) * size, count * size)
      for (let row = 0; row < count; row++)
        block.set(values.subarray(row * size, (row + 1) * size), row * rowBytes + place * size)
    }
    await store.append(block)
  }
  return store
}

/** Returns a table that maps each column-major index to its row-major index. */
function rowMajorPlaces(shape: readonly number[]): Uint32Array {
  const strides = shape.map((_, axis) => shape.slice(axis + 1).reduce((product, size) => product * size, 1))
  return Uint32Array.from({ length: shape.reduce((product, size) => product * size, 1) }, (_, i) => {
    let left = i
    return shape.reduce((place, size, axis) => {
      const along = left % size
      left = Math.floor(left / size)
      return place + along * Number(strides[axis])
    }, 0)
  })
}

/** The number of rows that `fingerprintRows` reads in one call of `readRows`. */
const fingerprintedRows = 1024

/** Returns a fingerprint of each sample. A sample consists of the rows that have the same index in all `arrays`. */
export async function fingerprintRows(arrays: readonly ArrayFile[]): Promise<Float64Array> {
  const count = arrays[0]?.shape[0] ?? 0
  const fingerprints = new Float64Array(count)
  for (let start = 0; start < count; start += fingerprintedRows) {
    const length = Math.min(fingerprintedRows, count - start)
    const indices = Uint32Array.from({ length }, (_, i) => start + i)
    const blocks = await Promise.all(arrays.map((array) => array.readRows(indices)))
    for (let row = 0; row < length; row++) {
      const parts = blocks.map((block) => {
        const rowBytes = block.length / length
        return block.subarray(row * rowBytes, (row + 1) * rowBytes)
      })
      fingerprints[start + row] = fingerprintOf(
        parts.length === 1 && parts[0] ? parts[0] : Buffer.concat(parts),
      )
    }
  }
  return fingerprints
}
