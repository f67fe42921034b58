/** Decodes pictures and scales them to one size. */
import { stat } from 'node:fs/promises'
import type { Metadata } from 'sharp'
import { dataError, printableReason } from '../errors.ts'
import { isFirstReading, type Reading } from '../reading.ts'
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

let loaded: Promise<typeof import('sharp')['default']> | undefined

/** Loads the image library sharp on demand. Pixel arrays that need no scaling, such as MNIST, never load it. */
function loadSharp() {
  loaded ??= import('sharp').then(({ default: sharp }) => {
    // No operation is repeated, so the library's cache of operations only costs time and keeps files open.
    sharp.cache(false)
    return sharp
  })
  return loaded
}

/** Every file may have this many pixels. */
const alwaysAllowed = 2 ** 24

/**
 * Returns how many pixels the picture in `file` may have: 8,192 for each byte of the file, but between 2^24 and 2^28.
 * Without this limit, a file of a few bytes could declare a picture that fills the memory.
 */
async function maxPixelsOf(file: string): Promise<number> {
  const { size } = await stat(file)
  return Math.min(2 ** 28, Math.max(alwaysAllowed, 8_192 * size))
}

/** Whether the picture can be decoded without another look at its header, as almost all can. */
export const isOrdinary = (metadata: Metadata): boolean =>
  depthOf(metadata) === undefined && metadata.width * metadata.height <= alwaysAllowed

export interface DecodeOptions {
  /** Whether a file that is cut off is refused. */
  readonly isStrict?: boolean
  /** The result of `isOrdinary` for this file. If it is true, decoding is a single job of the thread pool. */
  readonly isOrdinary?: boolean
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
  { isStrict = false, isOrdinary = false }: DecodeOptions = {},
): Promise<Pixels> {
  const { height, width, channels } = size
  const sharp = await loadSharp()
  const failOn = isStrict ? 'truncated' : 'none'
  try {
    const metadata = typeof input === 'string' && !isOrdinary ? await pictureMetadata(input) : undefined
    const depth = metadata && !isFirstReading(size) ? depthOf(metadata) : undefined
    const ignoreIcc = depth !== undefined
    const limitInputPixels = Math.max(alwaysAllowed, metadata ? metadata.width * metadata.height : 0)
    const picture =
      typeof input === 'string'
        ? sharp(input, { failOn, ignoreIcc, limitInputPixels }).autoOrient()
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
    const file = typeof input === 'string' ? input : 'an image'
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
