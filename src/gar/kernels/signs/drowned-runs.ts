/**
 * Finds small values that no scale protects, because their size follows neither their whole row nor their whole column.
 * That is a small target where several heads share one tensor. Its values form a *run*: they are neighbours along one axis.
 */
import { rowLength } from '../block-memory.ts'
import type { PieceShape } from './choose-pieces.ts'
import { powerOfTwo } from './float-bits.ts'

/** Of normally distributed values, fewer than one in a million begin a run by chance. Zeros neither count nor end it. */
export const minRunLength = 16

/** Each value of a run lies below this share of the scaled root mean square. */
const smallSize = 1 / 2

/** A run's own root mean square lies below this share. Its noise would be over three times its size. */
const drownedSize = 1 / 4

export interface RunSearch {
  /** The exponents of the rows' scales, and then those of the columns'. */
  readonly exponents: Int8Array
  /** Of the scaled values that are not 0. */
  readonly rootMeanSquare: number
  readonly most: number
}

/** Returns the places of the values in runs, in ascending order and counted from the piece's start; undefined if they exceed `most`. */
export function* findDrownedRuns(
  vector: Float32Array,
  piece: PieceShape,
  search: RunSearch,
): Generator<void, Uint32Array | undefined, void> {
  const values = vector.subarray(piece.start, piece.end)
  const finder = new RunFinder(values, piece.columns, search)
  for (const stride of piece.strides ?? [])
    for (let from = 0; from < values.length; from += minRunLength * rowLength) {
      finder.probe(stride, from, Math.min(values.length, from + minRunLength * rowLength))
      if (finder.count > search.most) return undefined
      yield
    }
  return finder.places()
}

class RunFinder {
  count = 0
  readonly #values: Float32Array
  readonly #columns: number
  readonly #rowLimits: Float32Array
  readonly #columnScales: Float32Array
  /** One bit for each value. */
  readonly #marks: Uint32Array

  constructor(values: Float32Array, columns: number, { exponents, rootMeanSquare }: RunSearch) {
    const scales = Float32Array.from(exponents, powerOfTwo)
    this.#values = values
    this.#columns = columns
    this.#rowLimits = scales.subarray(0, -columns).map((scale) => scale * smallSize * rootMeanSquare)
    this.#columnScales = scales.subarray(-columns)
    this.#marks = new Uint32Array(Math.ceil(values.length / 32))
  }

  /** Tests every sixteenth value along an axis, which misses no run. */
  probe(stride: number, from: number, to: number): void {
    const period = minRunLength * stride
    for (let line = from - (from % period); line < to; line += period)
      for (let k = Math.max(from, line); k < Math.min(to, line + stride); k++)
        if (this.#isSmall(k)) this.#follow(k, stride)
  }

  places(): Uint32Array {
    const places = new Uint32Array(this.count)
    for (let word = 0, found = 0; found < places.length; word++)
      for (let bits = this.#marks[word] as number; bits !== 0; bits &= bits - 1)
        places[found++] = 32 * word + 31 - Math.clz32(bits & -bits)
    return places
  }

  #limitAt(k: number): number {
    const row = Math.floor(k / this.#columns)
    return (this.#rowLimits[row] as number) * (this.#columnScales[k - row * this.#columns] as number)
  }

  #isSmall(k: number): boolean {
    return Math.abs(this.#values[k] as number) < this.#limitAt(k)
  }

  #follow(probed: number, stride: number): void {
    let first = probed
    while (first >= stride && this.#isSmall(first - stride)) {
      first -= stride
      // The probe before has followed this run.
      if (probed - first === minRunLength * stride) return
    }

    let end = probed + stride
    while (end < this.#values.length && this.#isSmall(end)) end += stride
    if (end - first >= minRunLength * stride) this.#markIfDrowned(first, end, stride)
  }

  #markIfDrowned(first: number, end: number, stride: number): void {
    let [length, squares] = [0, 0]
    for (let k = first; k < end; k += stride) {
      const value = this.#values[k] as number
      if (value === 0) continue
      length++
      squares += ((smallSize * value) / this.#limitAt(k)) ** 2
    }
    if (length < minRunLength || squares > length * drownedSize ** 2) return

    for (let k = first; k < end; k += stride) {
      const word = this.#marks[k >>> 5] as number
      if (this.#values[k] === 0 || word & (1 << k)) continue
      this.#marks[k >>> 5] = word | (1 << k)
      this.count++
    }
  }
}
