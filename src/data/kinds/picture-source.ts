/** Reads the pictures of a data set by position: in parallel, ahead of their use, and each decoded only once. */
import { type CacheOptions, PictureCache } from './picture-cache.ts'
import type { PictureSize, Pixels } from './pictures.ts'

export interface PictureSource {
  readonly count: number
  /**
   * Returns the pictures at `indices`, one after another. Each is stored row by row, and each pixel has one value for
   * each colour channel.
   */
  read(indices: ArrayLike<number>): Promise<Pixels>
  /** Starts to load the pictures that the next `read` will ask for. */
  prefetch?(indices: ArrayLike<number>): void
  close(): Promise<void>
}

/** The number of pictures that a read has under way. Node's thread pool decodes as many at once as it has threads. */
const decodedAtOnce = 64

/**
 * The most pictures that are loaded ahead. All are handed to the thread pool at once, because a step blocks the thread
 * that could hand over more. File operations of the whole process wait behind them.
 */
const maxAhead = 256

/** Returns a source that decodes each picture on demand, and keeps it while there is room. */
export function decodedPictures(
  count: number,
  { height, width, channels }: PictureSize,
  decode: (index: number) => Promise<Pixels>,
  options: CacheOptions = {},
): Required<PictureSource> {
  const size = height * width * channels
  const cache = new PictureCache(options)
  const loading = new Map<number, Promise<Pixels>>()
  /** The pictures of the last two calls of `prefetch`: the next batch, and the one being read. The cache may be full. */
  let ahead: Map<number, Promise<Pixels>>[] = []
  const loadOnce = async (index: number) => {
    const kept = await cache.get(index)
    if (kept) return kept
    const pixels = await decode(index)
    await cache.keep(index, pixels)
    return pixels
  }
  const load = (index: number) => {
    const started = ahead[0]?.get(index) ?? ahead[1]?.get(index) ?? loading.get(index)
    if (started) return started
    const pixels = loadOnce(index).finally(() => loading.delete(index))
    loading.set(index, pixels)
    return pixels
  }
  return {
    count,
    async read(indices) {
      let pixels: Pixels = new Uint8Array(indices.length * size)
      await forEachPicture(indices.length, async (row) => {
        const picture = await load(Number(indices[row]))
        if (picture instanceof Float32Array && pixels instanceof Uint8Array) pixels = new Float32Array(pixels)
        pixels.set(picture, row * size)
      })
      return pixels
    },
    prefetch(indices) {
      const first = Array.from({ length: Math.min(maxAhead, indices.length) }, (_, i) => Number(indices[i]))
      const next = new Map(first.map((index) => [index, load(index)]))
      ahead = [next, ...ahead.slice(0, 1)]
      // The `read` that needs a picture reports its failure.
      for (const [index, pixels] of next) pixels.catch(() => next.delete(index))
    },
    async close() {
      ahead = []
      await Promise.allSettled(loading.values())
      await cache.close()
    },
  }
}

/** Calls `work` for each index from 0 to `count` - 1, with up to `decodedAtOnce` calls running concurrently. */
export async function forEachPicture(
  count: number,
  work: (position: number) => Promise<void>,
): Promise<void> {
  let next = 0
  const worker = async () => {
    while (next < count) await work(next++)
  }
  await Promise.all(Array.from({ length: Math.min(decodedAtOnce, count) }, worker))
}
