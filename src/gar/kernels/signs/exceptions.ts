/**
 * Single values that travel beside the signs, and replace what those give. A piece with such *exceptions* has a uint32 for
 * each section of 4,096 values, which counts the exceptions up to that section's end. Each exception is the upper 20
 * bits of a float32, and its place in its section.
 */
import { type BytesOrFile, readBytes } from '../../../util/stored-data.ts'
import { bytesOf } from '../../../util/typed-array.ts'
import { bitsOf, fromBits } from './float-bits.ts'

const sectionLength = 2 ** 12
const placeMask = sectionLength - 1

export const bitsPerException = 32

/** Where the two lists begin in a payload. */
export interface ExceptionParts {
  readonly sectionEnds: number
  readonly exceptions: number
}

export const countSections = (length: number): number => Math.ceil(length / sectionLength)

/** @param places ascending indices of `values` */
export function writeExceptions(
  values: Float32Array,
  places: Uint32Array,
  payload: Uint8Array,
  parts: ExceptionParts,
): void {
  let count = 0
  const ends = new Uint32Array(countSections(values.length)).map((_, section) => {
    while (count < places.length && (places[count] as number) < (section + 1) * sectionLength) count++
    return count
  })
  const words = places.map((k) => (bitsOf(values[k] as number) & ~placeMask) | (k & placeMask))
  payload.set(bytesOf(ends), parts.sectionEnds)
  payload.set(bytesOf(words), parts.exceptions)
}

/** Returns a test for the ends of the sections, in their order. It bounds the work of reading a section. */
export function sectionEndTest(exceptions: number): (end: number) => boolean {
  let before = 0
  return (end) => {
    const count = end - before
    before = end
    return count >= 0 && count <= sectionLength && end <= exceptions
  }
}

/** @param from the place of `into` in its piece */
export function readExceptions(
  payload: BytesOrFile,
  parts: ExceptionParts,
  from: number,
  into: Float32Array,
): void {
  const wordsAt = (offset: number, first: number, end: number) => {
    const bytes = readBytes(payload, offset + 4 * first, offset + 4 * end)
    return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  }
  const [first, end] = [Math.floor(from / sectionLength), countSections(from + into.length)]
  const firstRead = Math.max(0, first - 1)
  const ends = wordsAt(parts.sectionEnds, firstRead, end)
  const countBefore = (section: number) =>
    section === 0 ? 0 : ends.getUint32(4 * (section - 1 - firstRead), true)
  const words = wordsAt(parts.exceptions, countBefore(first), countBefore(end))

  for (let section = first, at = 0; section < end; section++)
    for (let left = countBefore(section + 1) - countBefore(section); left > 0; left--, at += 4) {
      const word = words.getUint32(at, true)
      const k = section * sectionLength + (word & placeMask) - from
      if (k >= 0 && k < into.length) into[k] = fromBits(word & ~placeMask)
    }
}
