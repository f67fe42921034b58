/**
 * Recognises an edited copy of a data set, without storing anything of a single record.
 *
 * A *sketch* is the SimHash of a set of items (Charikar, STOC 2002): each item votes on each of 256 bits, and only the
 * majorities are kept. The more items two sets share, the more bits agree, whatever the order. One of n items decides a
 * bit with a chance of 0.8 / sqrt(n), so no item can be read from a sketch. To confirm a guessed one, it takes the others.
 */
import * as z from 'zod'

const sketchSchema = z.hex().length(64).optional()

/** A sketch is absent if the data have too few of its items. */
export const sketchesSchema = z.object({
  /** The rows of tables and arrays, without dates and row indices. A table's cells are sorted, so its header does not matter. */
  rows: sketchSchema,
  /** The rows of tables, in the order of the columns' names. Rows of a few codes, such as 0 and 1, look alike when sorted. */
  namedRows: sketchSchema,
  /** The fractions in each row of a table. They outlast changes of all other columns. */
  measurements: sketchSchema,
  /** For data with a file for each record. */
  fileSizes: sketchSchema,
})

export type RecordSketches = z.infer<typeof sketchesSchema>

const words = 8
const bits = 32 * words

/** With fewer items, a guessed one would stand out by more than 1.6 standard deviations. */
const leastItems = 64

/** Bounds the memory to 32 MiB. Further items are left out. */
const maxItems = 2 ** 22

/**
 * So many bits agree if two sets of equal size share half their items, or if one is a quarter of the other. Unrelated
 * sets reach that once in 20 million.
 */
const leastAgreement = 171

export class Sketch {
  #items = new Float64Array(1024)
  #length = 0

  get isFull(): boolean {
    return this.#length === maxItems
  }

  /** @param item a whole number below 2^53, such as a fingerprint */
  add(item: number): void {
    if (this.isFull) return
    if (this.#length === this.#items.length) {
      const grown = new Float64Array(2 * this.#length)
      grown.set(this.#items)
      this.#items = grown
    }
    this.#items[this.#length++] = item
  }

  /**
   * Returns the sketch in hexadecimal digits; undefined if there are too few different items. Equal items vote once,
   * together with their number. So different sites stay apart even if their columns allow only few different rows.
   */
  finish(): string | undefined {
    const items = this.#items.subarray(0, this.#length).sort()
    const ones = new Uint32Array(bits)
    let voters = 0
    for (let first = 0, next = 1; first < items.length; first = next++) {
      while (items[next] === items[first]) next++
      addVotes(ones, Number(items[first]), next - first)
      voters += 1
    }
    if (voters < leastItems) return undefined

    const bytes = Buffer.alloc(bits / 8)
    for (const [bit, count] of ones.entries())
      if (2 * count > voters) bytes.writeUInt8(bytes.readUInt8(bit >> 3) | (1 << (bit & 7)), bit >> 3)
    return bytes.toString('hex')
  }
}

function addVotes(ones: Uint32Array, item: number, repetitions: number): void {
  const [low, high] = [item >>> 0, Math.floor(item / 2 ** 32)]
  for (let word = 0; word < words; word++) {
    const votes = mix(mix(mix(mix(word + 1) ^ low) ^ high) ^ repetitions)
    for (let bit = 0; bit < 32; bit++)
      ones[32 * word + bit] = Number(ones[32 * word + bit]) + ((votes >>> bit) & 1)
  }
}

/** The finaliser of MurmurHash3. */
function mix(value: number): number {
  const first = Math.imul(value ^ (value >>> 16), 0x85ebca6b)
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35)
  return second ^ (second >>> 16)
}

export function areSimilar(some: string, other: string): boolean {
  const differing = (BigInt(`0x${some}`) ^ BigInt(`0x${other}`)).toString(2).replaceAll('0', '').length
  return bits - differing >= leastAgreement
}
