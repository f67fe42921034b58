/**
 * The lossless code for chunks under the protocol `packed-pull`. The levels of a quantised update crowd around 0, so
 * Zstandard's entropy coder shortens them. A frame is packed exactly if it is shorter than its chunk. Hashes and
 * signatures cover the unpacked bytes, so a relay need not pack a payload as its sender did.
 */
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import { freeArray } from '../util/typed-array.ts'
import { chunkBytes } from './chunks.ts'

/** Updates have no repeats but runs of zeros, so the search for them gets the least effort. */
const params = {
  [constants.ZSTD_c_compressionLevel]: 1,
  [constants.ZSTD_c_minMatch]: 7,
  [constants.ZSTD_c_hashLog]: 6,
}

/** Returns the frame for `chunk`, in memory of its own. */
export function packChunk(chunk: Uint8Array): Uint8Array {
  const packed = zstdCompressSync(chunk, { params, chunkSize: roomFor(chunk.length) })
  return packed.length < chunk.length ? packed : new Uint8Array(chunk)
}

/** Returns the chunk of `length` bytes in a packed frame; undefined if it holds anything else. Stops at that length. */
export function unpackChunk(frame: Uint8Array, length: number): Uint8Array | undefined {
  try {
    const chunk = zstdDecompressSync(frame, {
      params: { [constants.ZSTD_d_windowLogMax]: Math.log2(chunkBytes) },
      maxOutputLength: length,
      chunkSize: roomFor(length),
    })
    return chunk.length === length ? chunk : undefined
  } catch {
    return undefined
  }
}

/**
 * Frees a result of `unpackChunk`. Node.js cannot unpack into a given buffer, but this way the next chunk gets the same
 * memory, and none waits for the garbage collector.
 */
export function freeUnpacked({ buffer, length }: Uint8Array): void {
  // A short chunk lies in Node's pool, beside other buffers.
  if (length >= Buffer.poolSize) freeArray(new Uint8Array(buffer))
}

/** zlib allocates a second buffer as soon as the first is full. */
const roomFor = (length: number) => length + constants.Z_MIN_CHUNK
