/**
 * Finds small values that no scale protects, because their size follows neither their whole row nor their whole column.
 * That is a small target where several heads share one tensor. Its values form a *run*: they are neighbours along one axis.
 * Zeros neither count nor end a run.
 */
import { bytesOf, copyInto } from '../../../util/typed-array.ts'
import { blockMemory, rowLength } from '../block-memory.ts'
import { minRunLength, type PieceShape } from './choose-pieces.ts'
import { powerOfTwo } from './float-bits.ts'
import { spareRow, spareRowBytes } from './span.ts'

/** Each value of a run lies below this share of the scaled root mean square. */
const smallSize = 1 / 2

/** A run's own root mean square lies below this share. Its noise would be over three times its size. */
const drownedSize = 1 / 4

export class RunFinder {
  readonly #values: Float32Array
  readonly #piece: PieceShape
  readonly #exponents: Int8Array
  readonly #rootMeanSquare: number
  /** These two have one bit for each value, from the lowest bit of a word on. */
  readonly #small: Int32Array
  readonly #drowned: Int32Array
  #count = 0

  /**
   * @param exponents those of the rows' scales, and then those of the columns'
   * @param rootMeanSquare of the scaled values that are not 0
   */
  constructor(vector: Float32Array, piece: PieceShape, exponents: Int8Array, rootMeanSquare: number) {
    this.#values = vector.subarray(piece.start, piece.end)
    this.#piece = piece
    this.#exponents = exponents
    this.#rootMeanSquare = rootMeanSquare
    this.#small = new Int32Array(Math.ceil(this.#values.length / 32) + 1)
    this.#drowned = new Int32Array(this.#small.length)
  }

  /** Notes which of a span's scaled values are small. They lie in the spare row `values`. */
  add(from: number, count: number): void {
    const words = Math.ceil(count / 32)
    const values = spareRow('values', 32 * words).fill(Infinity, count)
    const packed = spareRowBytes('codes', 4 * words)
    blockMemory().signs.packBelow(
      values.byteOffset,
      words,
      smallSize * this.#rootMeanSquare,
      packed.byteOffset,
    )
    copyInto(packed, bytesOf(this.#small.subarray(from / 32)))
  }

  /** Returns the places of the values in runs, in ascending order; undefined if they exceed `most`. */
  *find(most: number): Generator<void, Uint32Array | undefined, void> {
    for (const stride of this.#piece.strides ?? []) {
      const end = this.#values.length - (minRunLength - 1) * stride
      for (let from = 0; from < end; from += rowLength) {
        this.#followRuns(stride, from, Math.min(end, from + rowLength))
        if (this.#count > most) return undefined
        yield
      }
    }

    const places = new Uint32Array(this.#count)
    for (let word = 0, found = 0; found < places.length; word++)
      for (let bits = this.#drowned[word] as number; bits !== 0; bits &= bits - 1)
        places[found++] = 32 * word + lowestBit(bits)
    return places
  }

  /** Tests 32 places at once for the start of a run. */
  #followRuns(stride: number, from: number, to: number): void {
    for (let k = from; k < to; k += 32) {
      let starts = -1
      for (let i = 0; i < minRunLength && starts !== 0; i++) starts &= this.#smallFrom(k + i * stride)
      for (; starts !== 0; starts &= starts - 1) {
        const first = k + lowestBit(starts)
        if (first < stride || !this.#isSmall(first - stride)) this.#markIfDrowned(first, stride)
      }
    }
  }

  /** Returns the bits of the 32 values from `k` on. */
  #smallFrom(k: number): number {
    const low = this.#small[k >>> 5] as number
    const high = this.#small[(k >>> 5) + 1] as number
    // Shifts count modulo 32, so that of `high` takes two steps.
    return (low >>> k) | ((high << 1) << ~k)
  }

  #isSmall(k: number): boolean {
    return k < this.#values.length && (this.#smallFrom(k) & 1) === 1
  }

  #scaledAt(k: number): number {
    const { columns } = this.#piece
    const ofRow = this.#exponents[Math.floor(k / columns)] as number
    const ofColumn = this.#exponents[this.#exponents.length - columns + (k % columns)] as number
    return (this.#values[k] as number) * powerOfTwo(-ofRow - ofColumn)
  }

  #markIfDrowned(first: number, stride: number): void {
    let [end, length, squares] = [first, 0, 0]
    for (; this.#isSmall(end); end += stride) {
      if (this.#values[end] === 0) continue
      length++
      squares += this.#scaledAt(end) ** 2
    }
    if (length < minRunLength || squares > length * (drownedSize * this.#rootMeanSquare) ** 2) return

    for (let k = first; k < end; k += stride) {
      const word = this.#drowned[k >>> 5] as number
      if (this.#values[k] === 0 || word & (1 << k)) continue
      this.#drowned[k >>> 5] = word | (1 << k)
      this.#count++
    }
  }
}

const lowestBit = (bits: number): number => 31 - Math.clz32(bits & -bits)
