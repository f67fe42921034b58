/**
 * Decodes pictures with more than 8 bits for each channel, such as scans. No value is rounded to a byte or cut off. The
 * scale depends only on the type of the file, so equal values stay equal in all pictures and at all members.
 */
import type { Metadata, Sharp } from 'sharp'

export interface PictureDepth {
  /** The type of the values, for messages. */
  readonly name: string
  /** The value in the file that the model receives as 1. */
  readonly white: number
  /** Added to the values during decoding, because sharp cuts off negative values of up to 16 bits. */
  readonly shift: number
}

const depths: Readonly<Record<string, PictureDepth>> = {
  char: { name: 'signed 8-bit', white: 255, shift: 128 },
  ushort: { name: '16-bit', white: 65_535, shift: 0 },
  short: { name: 'signed 16-bit', white: 65_535, shift: 32_768 },
  uint: { name: '32-bit', white: 1, shift: 0 },
  int: { name: '32-bit', white: 1, shift: 0 },
  float: { name: 'floating-point', white: 1, shift: 0 },
  double: { name: 'floating-point', white: 1, shift: 0 },
}

/** Returns the depth of a grey or RGB picture; undefined for unsigned bytes and for other colour spaces. */
export function depthOf({ depth, space }: Metadata): PictureDepth | undefined {
  return ['b-w', 'grey16', 'srgb', 'rgb16', 'scrgb'].includes(space) ? depths[depth] : undefined
}

/**
 * Returns the pixels row by row, with `channels` values each. White is 255, as in a picture of bytes.
 *
 * @param picture a picture that has been scaled to its final size
 */
export async function deepPixels(
  picture: Sharp,
  { space }: Metadata,
  { white, shift }: PictureDepth,
  channels: number,
): Promise<Float32Array> {
  const { data, info } = await (shift === 0 ? picture : picture.linear(1, shift))
    .pipelineColourspace(space)
    .toColourspace(space === 'rgb16' && channels === 1 ? 'grey16' : space)
    .raw({ depth: 'float' })
    .toBuffer({ resolveWithObject: true })
  const values = new Float32Array(new Uint8Array(data).buffer)
  const pixels = new Float32Array(info.width * info.height * channels)
  const averaged = channels === 1 && info.channels >= 3 ? 3 : 1
  for (let i = 0; i < pixels.length; i++) {
    const first = Math.floor(i / channels) * info.channels + (info.channels >= 3 ? i % channels : 0)
    let sum = 0
    for (let j = 0; j < averaged; j++) sum += values[first + j] ?? 0
    pixels[i] = ((sum / averaged - shift) * 255) / white
  }
  return pixels
}
