/** Decodes pictures and scales them to one size. Keeps decoded pictures in memory up to a limit. */
import { stat } from 'node:fs/promises'
import type { Metadata } from 'sharp'
import { dataError, printableReason } from '../errors.ts'
import { isFirstReading, type Reading } from '../reading.ts'
import type { BatchTensor } from '../samples.ts'
import type { Moments } from '../shared-facts.ts'
import { deepPixels, depthOf } from './deep-pictures.ts'

export interface PictureSize extends Reading {
  readonly height: number
  readonly width: number
  readonly channels: 1 | 3
}

/** A decoded picture. The pixels are stored row by row, and each pixel has one byte for each colour channel. */
export interface RawPicture extends PictureSize {
  readonly pixels: Uint8Array
}

/** Pixel values, where white is 255. Pictures with more than 8 bits have fractions, and may exceed the range. */
export type Pixels = Uint8Array | Float32Array

/** Loads the image library sharp on demand. Pixel arrays that need no scaling, such as MNIST, never load it. */
const loadSharp = async () => (await import('sharp')).default

/**
 * Returns how many pixels the picture in `file` may have: 8,192 for each byte of the file, but between 2^24 and 2^28.
 * Without this limit, a file of a few bytes could declare a picture that fills the memory.
 */
async function maxPixelsOf(file: string): Promise<number> {
  const { size } = await stat(file)
  return Math.min(2 ** 28, Math.max(2 ** 24, 8_192 * size))
}

/** Maximum size of all decoded pictures in memory, in bytes. */
const cacheBytes = 2 ** 29

/** Maximum number of pictures that are decoded at the same time. */
const decodedAtOnce = 16

/** The pictures of one data set, which are read by position. */
export interface PictureSource {
  readonly count: number
  /**
   * Returns the pictures at `indices`, one after another. Each is stored row by row, and each pixel has one value for
   * each colour channel.
   */
  read(indices: ArrayLike<number>): Promise<Pixels>
  close(): Promise<void>
}

/**
 * Decodes a picture. Rotates it as its metadata says, stretches it to the given height and width, and makes
 * transparent parts black. The first reading reduces every picture to 8 bits.
 *
 * @throws DATA_UNREADABLE
 */
export async function decodePicture(
  input: string | RawPicture,
  size: PictureSize,
  { isStrict = false } = {},
): Promise<Pixels> {
  const { height, width, channels } = size
  const sharp = await loadSharp()
  const failOn = isStrict ? 'truncated' : 'none'
  try {
    const metadata =
      typeof input === 'string' && !isFirstReading(size) ? await pictureMetadata(input) : undefined
    const depth = metadata && depthOf(metadata)
    const ignoreIcc = depth !== undefined
    const picture =
      typeof input === 'string'
        ? sharp(input, { failOn, ignoreIcc, limitInputPixels: await maxPixelsOf(input) }).autoOrient()
        : sharp(input.pixels, { raw: input })
    const scaled = picture.flatten({ background: 'black' }).resize(width, height, { fit: 'fill' })
    if (metadata && depth) return await deepPixels(scaled, metadata, depth, channels)
    const pixels = await scaled
      .toColourspace(channels === 1 ? 'b-w' : 'srgb')
      .raw()
      .toBuffer({ resolveWithObject: true })
    const { data, info } = pixels
    if (info.channels === channels) return new Uint8Array(data)
    return withChannels(data, info.channels, channels)
  } catch (cause) {
    const file = typeof input === 'string' ? input : 'a picture'
    throw dataError({ code: 'DATA_UNREADABLE', file, reason: printableReason(cause) }, { cause })
  }
}

/** Reads the beginning of a picture file. @throws the error of sharp if the file is not a picture */
export async function pictureMetadata(file: string): Promise<Metadata> {
  const sharp = await loadSharp()
  return sharp(file, { failOn: 'none', limitInputPixels: await maxPixelsOf(file) }).metadata()
}

/** Converts pixels to another number of channels: repeats the grey channel, or leaves channels out. */
function withChannels(pixels: Uint8Array, from: number, to: number): Uint8Array {
  const converted = new Uint8Array((pixels.length / from) * to)
  for (let i = 0; i < converted.length; i++)
    converted[i] = pixels[Math.floor(i / to) * from + Math.min(i % to, from - 1)] ?? 0
  return converted
}

/**
 * Returns a source that decodes each picture on demand, and caches pictures while there is room. Training picks its
 * samples at random, so it does not matter which pictures are cached.
 */
export function decodedPictures(
  count: number,
  { height, width, channels }: PictureSize,
  decode: (index: number) => Promise<Pixels>,
): PictureSource {
  const size = height * width * channels
  const kept = new Map<number, Pixels>()
  let keptBytes = 0
  const readOne = async (index: number) => {
    const known = kept.get(index)
    if (known) return known
    const pixels = await decode(index)
    if (keptBytes + pixels.byteLength <= cacheBytes && !kept.has(index)) {
      kept.set(index, pixels)
      keptBytes += pixels.byteLength
    }
    return pixels
  }
  return {
    count,
    async read(indices) {
      let pixels: Pixels = new Uint8Array(indices.length * size)
      await forEachPicture(indices.length, async (row) => {
        const picture = await readOne(Number(indices[row]))
        if (picture instanceof Float32Array && pixels instanceof Uint8Array) pixels = new Float32Array(pixels)
        pixels.set(picture, row * size)
      })
      return pixels
    },
    close: async () => kept.clear(),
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

/**
 * Reads the pictures at `indices` as a batch for a model, with the axes picture, channel, row and column. Black
 * becomes 0 and white 1.
 *
 * @param scales the mean and deviation with which each channel is then normalised; empty for no normalisation
 */
export async function pictureTensor(
  source: PictureSource,
  indices: ArrayLike<number>,
  { height, width, channels }: PictureSize,
  scales: readonly Moments[],
): Promise<BatchTensor> {
  const area = height * width
  const data = new Float32Array(indices.length * channels * area)
  const pixels = await source.read(indices)
  for (let channel = 0; channel < channels; channel++) {
    const { mean, deviation } = scales[channel] ?? { mean: 0, deviation: 1 }
    const scale = (value: number) => (value / 255 - mean) / deviation
    const ofByte = Float32Array.from({ length: 256 }, (_, byte) => scale(byte))
    for (let row = 0; row < indices.length; row++) {
      const from = row * channels * area + channel
      const to = (row * channels + channel) * area
      if (pixels instanceof Uint8Array)
        for (let i = 0; i < area; i++) data[to + i] = ofByte[pixels[from + i * channels] ?? 0] ?? 0
      else for (let i = 0; i < area; i++) data[to + i] = scale(pixels[from + i * channels] ?? 0)
    }
  }
  return { name: 'image', type: 'float32', shape: [indices.length, channels, height, width], data }
}

/**
 * Returns the mean and deviation of each channel, for pixel values from 0 to 1. Measures only some pictures, spread
 * evenly over the source.
 */
export async function channelMoments(
  source: PictureSource,
  { channels }: PictureSize,
  most = 1000,
): Promise<Moments[]> {
  const count = Math.min(most, source.count)
  const sums = new Float64Array(channels)
  const squares = new Float64Array(channels)
  const pixels = await source.read(
    Uint32Array.from({ length: count }, (_, i) => Math.floor((i * source.count) / count)),
  )
  const pixelCount = pixels.length / channels
  for (const [i, value] of pixels.entries()) {
    const channel = i % channels
    sums[channel] = Number(sums[channel]) + value / 255
    squares[channel] = Number(squares[channel]) + (value / 255) ** 2
  }
  return Array.from(sums, (sum, channel) => {
    const mean = pixelCount === 0 ? 0 : sum / pixelCount
    const variance = pixelCount === 0 ? 0 : Number(squares[channel]) / pixelCount - mean ** 2
    return { mean, deviation: Math.sqrt(Math.max(0, variance)) }
  })
}
