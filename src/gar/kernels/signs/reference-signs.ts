/** The kernels of rotated signs in plain loops, for engines without WebAssembly SIMD. They add in the order of its lanes. */
import { largestSize } from '../../../util/typed-array.ts'
import { scaleGroupLength as groupLength } from '../quantisation.ts'
import {
  bitsOf,
  fromBfloat16,
  fromBits,
  powerOfTwo,
  toLargerBfloat16,
  toNearestBfloat16,
} from './float-bits.ts'
import type { GroupKernel, SignKernels } from './sign-kernels.ts'

const { abs, fround } = Math

interface Group {
  readonly values: Float32Array
  readonly counter: number
  /** Has one entry. */
  readonly factor: Uint16Array
  readonly words: Uint32Array
}

export function referenceSigns(memory: { readonly buffer: ArrayBufferLike }): SignKernels {
  const floats = (address: number, length: number) => new Float32Array(memory.buffer, address, length)
  const eachGroup =
    (work: (group: Group) => void): GroupKernel =>
    (values, groups, counter, factors, packed, bits) => {
      for (let i = 0; i < groups; i++)
        work({
          values: floats(values + 4 * groupLength * i, groupLength),
          counter: counter + groupLength * i,
          factor: new Uint16Array(memory.buffer, factors + 2 * i, 1),
          words: new Uint32Array(memory.buffer, packed + 32 * bits * i, 8 * bits),
        })
    }
  const withoutFactors = (work: (group: Group) => void) => (values: number, groups: number, packed: number) =>
    eachGroup(work)(values, groups, 0, 0, packed, 1)

  return {
    sumSquares(values, count, head, columns, rowSums, columnSums) {
      for (const { row, from, length, column } of rowsOf(count, head, columns)) {
        const squares = floats(values + 4 * from, length).map((x) => x * x)
        const sums = floats(columnSums + 4 * column, length)
        sums.set(sums.map((sum, k) => sum + (squares[k] as number)))
        floats(rowSums + 4 * row, 1)[0] = sumInLanes(squares)
      }
    },
    scaleValues(values, count, head, columns, rowScales, columnScales, sign, out) {
      for (const { row, from, length, column } of rowsOf(count, head, columns)) {
        const [ofRow = 0] = new Int8Array(memory.buffer, rowScales + row, 1)
        const ofColumns = new Int8Array(memory.buffer, columnScales + column, length)
        const scale = (x: number, k: number) => x * powerOfTwo(sign * (ofRow + (ofColumns[k] as number)))
        floats(out + 4 * from, length).set(floats(values + 4 * from, length).map(scale))
      }
    },
    countBelow: (values, count, limit) => floats(values, count).filter((x) => abs(x) < fround(limit)).length,
    packBelow(values, words, limit, packed) {
      const bits = new Uint32Array(memory.buffer, packed, words).fill(0)
      for (const [k, x] of floats(values, 32 * words).entries())
        bits[k >> 5] = (bits[k >> 5] as number) | (Number(abs(x) < fround(limit)) << k)
    },
    packRotated: eachGroup(packRotated),
    unpackRotated: eachGroup(unpackRotated),
    packLogarithmic: eachGroup(packLogarithmic),
    unpackLogarithmic: eachGroup(unpackLogarithmic),
    packZeros: withoutFactors(({ values, words }) => pack(words, (k) => Number(values[k] === 0))),
    restoreZeros: withoutFactors(({ values, words }) =>
      values.set(values.map((x, k) => (codeAt(words, k) ? 0 : x))),
    ),
  }
}

function* rowsOf(count: number, head: number, columns: number) {
  yield { row: 0, from: 0, length: head, column: 0 }
  for (let row = 1, from = head; from < count; row++, from += columns)
    yield { row, from, length: Math.min(columns, count - from), column: head }
}

function sumInLanes(terms: Float32Array): number {
  const whole = terms.length - (terms.length % 4)
  const lanes = new Float32Array(4)
  for (let k = 0; k < whole; k++) lanes[k % 4] = (lanes[k % 4] as number) + (terms[k] as number)
  return [...lanes, ...terms.subarray(whole)].reduce((sum, term) => fround(sum + term))
}

function packRotated({ values, counter, factor, words }: Group): void {
  flipSigns(values, counter, 1)
  hadamard(values)
  pack(words, (k) => Number((values[k] as number) < 0))
  const [squares, size] = [sumInLanes(values.map((x) => x * x)), sumInLanes(values.map(abs))]
  factor[0] = size === 0 ? 0 : toNearestBfloat16(fround(squares / size) / groupLength)
}

function unpackRotated({ values, counter, factor: [factor = 0], words }: Group): void {
  values.set(values.map((_, k) => (codeAt(words, k) ? -1 : 1)))
  hadamard(values)
  flipSigns(values, counter, fromBfloat16(factor))
}

function flipSigns(values: Float32Array, counter: number, factor: number): void {
  const words = new Uint32Array(groupLength / 32).map((_, i) => hash(counter + i))
  values.set(values.map((x, k) => x * (codeAt(words, k) ? -factor : factor)))
}

function hadamard(values: Float32Array): void {
  for (let distance = 1; distance < groupLength; distance *= 2)
    for (let from = 0; from < groupLength; from += 2 * distance)
      for (let k = from; k < from + distance; k++) {
        const [a, b] = [values[k] as number, values[k + distance] as number]
        values[k] = a + b
        values[k + distance] = a - b
      }
}

/** The bits of a level's float32 grow linearly with the level. */
function levelsOf(words: Uint32Array) {
  const signBit = 1 << (bitsOfCode(words) - 1)
  const shift = 28 - bitsOfCode(words)
  const origin = bitsOf(1) - ((signBit - 1) << shift)
  return {
    signBit,
    below: (size: number) => Math.max(0, (bitsOf(size) - origin) >> shift),
    sizeOf: (level: number) => (level === 0 ? 0 : fromBits(origin + (level << shift))),
  }
}

function packLogarithmic({ values, counter, factor, words }: Group): void {
  const { signBit, below, sizeOf } = levelsOf(words)
  factor[0] = toLargerBfloat16(largestSize(values))
  const divisor = fromBfloat16(factor[0]) || 1
  pack(words, (k) => {
    const value = values[k] as number
    const share = fround(abs(value) / divisor)
    const lower = below(share)
    const gap = sizeOf(lower + 1) - sizeOf(lower)
    const uniform = (hash(counter + k) >>> 8) / 2 ** 24
    const level = lower + Number(fround(uniform * gap) < fround(share - sizeOf(lower)))
    return level > 0 && value < 0 ? level | signBit : level
  })
}

function unpackLogarithmic({ values, factor: [factor = 0], words }: Group): void {
  const { signBit, sizeOf } = levelsOf(words)
  for (let k = 0; k < groupLength; k++) {
    const code = codeAt(words, k)
    values[k] = sizeOf(code % signBit) * fromBfloat16(factor) * (code & signBit ? -1 : 1)
  }
}

const bitsOfCode = ({ length }: Uint32Array): number => (32 * length) / groupLength

function placeOf(words: Uint32Array, k: number) {
  const bits = bitsOfCode(words)
  const position = (k >> 2) * bits
  return { word: 4 * (position >> 5) + (k & 3), shift: 32 - bits - (position & 31), mask: (1 << bits) - 1 }
}

function pack(words: Uint32Array, codeOf: (k: number) => number): void {
  words.fill(0)
  for (let k = 0; k < groupLength; k++) {
    const { word, shift } = placeOf(words, k)
    words[word] = (words[word] as number) | (codeOf(k) << shift)
  }
}

function codeAt(words: Uint32Array, k: number): number {
  const { word, shift, mask } = placeOf(words, k)
  return ((words[word] as number) >>> shift) & mask
}

/** lowbias32, by Chris Wellons. */
function hash(counter: number): number {
  const first = Math.imul(counter ^ (counter >>> 16), 0x7feb352d)
  const second = Math.imul(first ^ (first >>> 15), 0x846ca68b)
  return (second ^ (second >>> 16)) >>> 0
}
