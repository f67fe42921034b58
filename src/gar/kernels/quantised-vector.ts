/**
 * Writes, checks and reads a whole quantised vector, block by block. A rule can so read it without a decoded copy.
 *
 *     vector = the parameters as in quantisation.ts, the other coordinates, the values of the exact groups, their numbers
 *
 * All but the parameters are little-endian float32, or uint32 for the numbers. An exact group replaces the 256 quantised
 * values that share one scale. If the parameters end within it, its further values are ignored.
 */
import { type BytesOrFile, type QuantisedForm, readInto, type StoredVector } from '../../util/stored-data.ts'
import { allFinite, bytesOf, copyInto } from '../../util/typed-array.ts'
import { type BlockRange, blockMemory, rowLength } from './block-memory.ts'
import {
  dequantiseInto,
  dequantiseOne,
  type PayloadFault,
  quantisedBytes,
  quantisedFault,
  quantisedRanges,
  quantiseInto,
  scaleGroupLength,
} from './quantisation.ts'
import { roundStochastically } from './stochastic-rounding.ts'

/** The spare rows of the block memory. */
const rows = { content: 0, values: 1, scales: 2 }

const groupBytes = 4 * scaleGroupLength
export const bytesPerExactGroup = groupBytes + Uint32Array.BYTES_PER_ELEMENT

/** Returns the length of a vector without exact groups, which is also where these begin. */
export function baseBytes({ bits, dimension, parameters }: Omit<QuantisedForm, 'exactGroups'>): number {
  return quantisedBytes(parameters, bits) + 4 * (dimension - parameters)
}

/** Returns the numbers of the `count` exact groups at the end of `payload`. */
export function readExactGroups(payload: BytesOrFile, count: number): number[] {
  const numbers = new Uint32Array(count)
  if (count > 0) readInto(payload, payload.byteLength - numbers.byteLength, new Uint8Array(numbers.buffer))
  return [...numbers]
}

/** Rounds a finite vector stochastically, and returns its bytes; undefined if a value rounds up to infinity. */
export function* writeQuantised(
  vector: Float32Array,
  form: QuantisedForm,
  seed: number,
): Generator<void, Uint8Array | undefined, void> {
  const { bits, parameters, exactGroups } = form
  const payload = new Uint8Array(baseBytes(form) + exactGroups.length * bytesPerExactGroup)
  const memory = blockMemory()

  for (const { from, length } of blocksBetween(0, parameters)) {
    const values = memory.spareRow(rows.values, length)
    const scales = memory.spareRow(rows.scales, Math.ceil(length / scaleGroupLength))
    const content = contentRow(length, form)
    copyInto(bytesOf(vector.subarray(from, from + length)), bytesOf(values))
    roundStochastically(values, { bits, scales, counter: seed + from }, memory.simd)
    if (!quantiseInto(values, bits, content, memory.simd, scales)) return undefined

    for (const { vectorOffset, sliceOffset, size } of quantisedRanges(parameters, from, length, bits))
      copyInto(content.subarray(sliceOffset, sliceOffset + size), payload.subarray(vectorOffset))
    yield
  }

  payload.set(bytesOf(vector.subarray(parameters)), quantisedBytes(parameters, bits))
  for (const [i, group] of exactGroups.entries()) {
    const values = vector.subarray(group * scaleGroupLength, (group + 1) * scaleGroupLength)
    payload.set(bytesOf(values), baseBytes(form) + i * groupBytes)
  }
  const numbers = new Uint8Array(Uint32Array.from(exactGroups).buffer)
  payload.set(numbers, payload.length - numbers.length)
  return payload
}

/** Checks all scales, levels and values of a payload that has the length of `form`. */
export function findQuantisedFault(payload: BytesOrFile, form: QuantisedForm): PayloadFault | undefined {
  const { bits, parameters, exactGroups } = form
  const memory = blockMemory()

  const isMisplaced = (group: number, i: number) =>
    group <= (exactGroups[i - 1] ?? -1) || group * scaleGroupLength >= parameters
  if (exactGroups.some(isMisplaced)) return 'CODEC_OUT_OF_RANGE'

  for (const block of blocksBetween(0, parameters)) {
    const fault = quantisedFault(readContent(payload, form, block), block.length, bits, memory.simd)
    if (fault !== undefined) return fault
  }

  const end = baseBytes(form) + exactGroups.length * groupBytes
  for (let offset = quantisedBytes(parameters, bits); offset < end; offset += 4 * rowLength) {
    const values = memory.spareRow(rows.values, Math.min(rowLength, (end - offset) / 4))
    readInto(payload, offset, bytesOf(values))
    if (!allFinite(values)) return 'CODEC_NOT_FINITE'
  }
  return undefined
}

/** The vector in a valid payload. */
export function quantisedVector(payload: BytesOrFile, form: QuantisedForm): StoredVector {
  return {
    length: form.dimension,
    read: (from, into) => readQuantised(payload, form, from, into),
    origin: { bytes: payload, quantised: form },
  }
}

/** Fills `into` with the coordinates of a valid payload, starting at index `from`. */
export function readQuantised(
  payload: BytesOrFile,
  form: QuantisedForm,
  from: number,
  into: Float32Array,
): void {
  const { bits, dimension, parameters, exactGroups } = form
  const readExact = (start: number, end: number, offset: number) => {
    const [first, last] = [Math.max(start, from), Math.min(end, from + into.length)]
    if (first < last)
      readInto(payload, offset + 4 * (first - start), bytesOf(into.subarray(first - from, last - from)))
  }

  if (from < parameters) readLevels(payload, form, from, into.subarray(0, parameters - from))
  readExact(parameters, dimension, quantisedBytes(parameters, bits))
  for (const [i, group] of exactGroups.entries()) {
    const start = group * scaleGroupLength
    readExact(start, Math.min(parameters, start + scaleGroupLength), baseBytes(form) + i * groupBytes)
  }
}

/** Returns a function that reads single coordinates. Unlike `readQuantised`, it decodes no whole group for each. */
export function quantisedSampler(payload: Uint8Array, form: QuantisedForm): (index: number) => number {
  const { bits, parameters, exactGroups } = form
  const view = new DataView(payload.buffer, payload.byteOffset, payload.byteLength)
  const exact = new Float32Array(1)
  return (index) => {
    if (index < parameters && !exactGroups.includes(Math.floor(index / scaleGroupLength)))
      return dequantiseOne(view, parameters, bits, index)

    readQuantised(payload, form, index, exact)
    return exact[0] as number
  }
}

function readLevels(payload: BytesOrFile, form: QuantisedForm, from: number, into: Float32Array): void {
  const memory = blockMemory()
  const to = from + into.length
  const start = from - (from % scaleGroupLength)
  const end = Math.min(form.parameters, scaleGroupLength * Math.ceil(to / scaleGroupLength))

  for (const block of blocksBetween(start, end)) {
    const content = readContent(payload, form, block)
    const first = Math.max(from, block.from)
    const wanted = into.subarray(first - from, block.from + block.length - from)
    const isInPlace = wanted.length === block.length && wanted.buffer === content.buffer
    const values = isInPlace ? wanted : memory.spareRow(rows.values, block.length)

    dequantiseInto(content, form.bits, values, memory.simd)
    if (!isInPlace) copyInto(bytesOf(values.subarray(first - block.from, to - block.from)), bytesOf(wanted))
  }
}

function contentRow(length: number, { bits }: QuantisedForm): Uint8Array {
  return bytesOf(blockMemory().spareRow(rows.content, rowLength)).subarray(0, quantisedBytes(length, bits))
}

/** Returns the scales and levels of one block. */
function readContent(payload: BytesOrFile, form: QuantisedForm, { from, length }: BlockRange): Uint8Array {
  const content = contentRow(length, form)
  for (const { vectorOffset, sliceOffset, size } of quantisedRanges(form.parameters, from, length, form.bits))
    readInto(payload, vectorOffset, content.subarray(sliceOffset, sliceOffset + size))
  return content
}

/**
 * Divides quantised values into blocks of at most a row. A last, shorter group is a block of its own, because the SIMD
 * functions take only whole groups.
 */
export function* blocksBetween(start: number, end: number): Generator<BlockRange, void> {
  const whole = end - (end % scaleGroupLength)
  for (let from = start; from < whole; from += rowLength)
    yield { from, length: Math.min(rowLength, whole - from) }
  if (whole < end) yield { from: whole, length: end - whole }
}
