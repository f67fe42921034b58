/** Fingerprints of a table's rows, to find duplicates. */
import { type Cell, numberOf } from './table-reader.ts'

const float = new Float64Array(1)
const floatWords = new Int32Array(float.buffer)

/**
 * Like `fingerprintOf`, for a row of a table, without the slow spelling of its numbers. It mixes 32 bits at a time into
 * two states, as MurmurHash does into one. It is no defence against chosen collisions.
 */
export function fingerprintOfCells(cells: readonly Cell[]): number {
  let [high, low] = [1, 2]
  const mix = (word: number) => {
    high = Math.imul(high ^ word, 0x85ebca6b)
    high ^= high >>> 15
    low = Math.imul(low ^ word, 0xc2b2ae35) + high
    low ^= low >>> 13
  }
  for (const cell of cells) {
    // A workbook has numbers where its export has their spellings.
    const value = numberOf(cell) ?? cell
    if (typeof value === 'number') {
      // Adding 0 turns -0 into 0.
      float[0] = value + 0
      mix(floatWords[0] as number)
      mix(floatWords[1] as number)
    } else if (typeof value === 'string') for (let i = 0; i < value.length; i++) mix(value.charCodeAt(i))
    else for (const byte of value ?? []) mix(byte)
    mix(typeof value === 'number' ? -1 : value === undefined ? -2 : -3)
  }
  return (high >>> 11) * 2 ** 32 + (low >>> 0)
}
