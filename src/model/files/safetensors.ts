/**
 * The safetensors format (https://huggingface.co/docs/safetensors, "Format"). medoid writes float32. When it
 * reads other number types, it converts them to float32.
 *
 * ```
 * header length: u64, little-endian | header: JSON | data: little-endian, tensor after tensor
 *
 * {
 *   "__metadata__": { name: text },
 *   "dense1.bias": { "dtype": "F32", "shape": [100], "data_offsets": [0, 400] }
 * }
 * ```
 *
 * Files may come from attackers. Every size is checked before memory is allocated, and the tensors must fill
 * the data without gaps and overlaps.
 */
import { copyNumbers } from '../../data/formats/elements.ts'
import { bytesOf } from '../../util/typed-array.ts'
import { modelError } from '../errors.ts'
import type { NamedTensor } from '../flatten.ts'

/** The size of the largest header that `decodeSafetensors` accepts, in bytes. */
export const maxHeaderBytes = 1 << 24

/** The size of the field with the header's length, in bytes. */
export const lengthBytes = 8

export interface TensorFile {
  readonly tensors: readonly NamedTensor[]
  readonly metadata: Readonly<Record<string, string>>
}

/** Returns the bytes of a file with the tensors in the given order. */
export const encodeSafetensors = (file: TensorFile): Uint8Array => Buffer.concat(safetensorsParts(file))

/**
 * Encodes a file without copying its tensors. Returns byte arrays to write in order: the header, then a view of each
 * tensor. The header is padded with spaces to a multiple of 8 bytes.
 */
export function safetensorsParts({ tensors, metadata }: TensorFile): Uint8Array[] {
  return [safetensorsHeader(tensors, metadata), ...tensors.map(({ values }) => bytesOf(values))]
}

/** Returns the bytes that precede the float32 values of `tensors`. */
export function safetensorsHeader(
  tensors: readonly (Omit<NamedTensor, 'values'> & { readonly values: { readonly length: number } })[],
  metadata: TensorFile['metadata'],
): Uint8Array {
  const header: Record<string, unknown> = { __metadata__: metadata }
  let end = 0
  for (const { name, shape, values } of tensors) {
    const begin = end
    end += values.length * Float32Array.BYTES_PER_ELEMENT
    header[name] = { dtype: 'F32', shape, data_offsets: [begin, end] }
  }
  const text = Buffer.from(JSON.stringify(header))
  const headerBytes = Math.ceil(text.length / 8) * 8
  const start = new Uint8Array(lengthBytes + headerBytes).fill(0x20)
  new DataView(start.buffer).setBigUint64(0, BigInt(headerBytes), true)
  start.set(text, lengthBytes)
  return start
}

/**
 * Decodes a file. The tensors are sorted by the position of their data in the file. Their values are copies.
 *
 * @throws MODEL_SAFETENSORS_TOO_SHORT, MODEL_SAFETENSORS_HEADER_TOO_LARGE, MODEL_SAFETENSORS_BAD_HEADER,
 *   MODEL_SAFETENSORS_BAD_TENSOR
 */
export function decodeSafetensors(bytes: Uint8Array): TensorFile {
  const dataStart = dataStartOf(bytes, bytes.length)
  const { places, metadata } = decodeHeader(bytes.subarray(0, dataStart), bytes.length)
  const tensors = places.map(({ name, shape, type, begin, end }) => ({
    name,
    shape,
    values: toFloats(bytes.subarray(dataStart + begin, dataStart + end), type),
  }))
  return { tensors, metadata }
}

/**
 * Returns the position at which the header ends.
 *
 * @param start at least the first `lengthBytes` of a file, or all of a shorter one
 */
export function dataStartOf(start: Uint8Array, fileBytes: number): number {
  requireBytes(fileBytes, lengthBytes)
  const bytes = Number(new DataView(start.buffer, start.byteOffset).getBigUint64(0, true))
  if (bytes > maxHeaderBytes)
    throw modelError({ code: 'MODEL_SAFETENSORS_HEADER_TOO_LARGE', bytes, maxBytes: maxHeaderBytes })
  requireBytes(fileBytes, lengthBytes + bytes)
  return lengthBytes + bytes
}

/** @param start the bytes of a file before its data */
export function decodeHeader(
  start: Uint8Array,
  fileBytes: number,
): { readonly places: readonly Place[]; readonly metadata: TensorFile['metadata'] } {
  const { __metadata__: metadata, ...described } = parseHeader(start.subarray(lengthBytes))
  const places = Object.entries(described).map(([name, description]) => parsePlace(name, description))
  places.sort((a, b) => a.begin - b.begin || a.end - b.end)
  requireFilled(places, fileBytes - start.length)
  return { places, metadata: parseMetadata(metadata ?? {}) }
}

/** The size of each number type, in bytes. */
const typeBytes = {
  F64: 8,
  F32: 4,
  F16: 2,
  BF16: 2,
  F8_E4M3: 1,
  F8_E4M3FNUZ: 1,
  F8_E5M2: 1,
  F8_E5M2FNUZ: 1,
  F8_E8M0: 1,
  I64: 8,
  I32: 4,
  I16: 2,
  I8: 1,
  U64: 8,
  U32: 4,
  U16: 2,
  U8: 1,
  BOOL: 1,
}

/** Valid types that are complex, or have less than a byte. */
const unsupportedTypes = /^(?:C64|F4|F6_E2M3|F6_E3M2)$/

type NumberType = keyof typeof typeBytes

interface Place {
  readonly name: string
  readonly type: NumberType
  readonly shape: readonly number[]
  readonly begin: number
  readonly end: number
}

function requireBytes(bytes: number, wantedBytes: number): void {
  if (bytes < wantedBytes) throw modelError({ code: 'MODEL_SAFETENSORS_TOO_SHORT', bytes, wantedBytes })
}

function parseHeader(bytes: Uint8Array): Record<string, unknown> {
  let header: unknown
  try {
    header = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes))
  } catch (cause) {
    throw badHeader('it is not JSON', cause)
  }
  if (!isRecord(header)) throw badHeader('it is not a JSON object')
  return header
}

function parseMetadata(metadata: unknown): Record<string, string> {
  if (!isRecord(metadata)) throw badHeader('__metadata__ is not an object')
  const entries = Object.entries(metadata).map(([name, value]): [string, string] => {
    if (typeof value !== 'string') throw badHeader(`the value of ${name} in __metadata__ is not a text`)
    return [name, value]
  })
  return Object.fromEntries(entries)
}

function parsePlace(name: string, description: unknown): Place {
  if (!isRecord(description)) throw badTensor(name, 'its description is not an object')
  const { dtype, shape, data_offsets: offsets } = description
  if (typeof dtype === 'string' && unsupportedTypes.test(dtype))
    throw modelError({ code: 'MODEL_QUANTISED_WEIGHTS', tensor: name, reason: `has the type ${dtype}` })
  if (!isNumberType(dtype)) throw badTensor(name, `its type ${String(dtype)} is unknown; convert it to F32`)
  if (!isSizes(shape)) throw badTensor(name, 'its shape is not a list of whole numbers')
  if (!isSizes(offsets) || offsets.length !== 2)
    throw badTensor(name, 'its offsets are not two whole numbers')
  const [begin = 0, end = 0] = offsets
  const wanted = typeBytes[dtype] * shape.reduce((product, size) => product * size, 1)
  if (end - begin !== wanted) throw badTensor(name, `its shape needs ${wanted} bytes, not ${end - begin}`)
  return { name, type: dtype, shape, begin, end }
}

/** Throws an error unless the tensors fill the data without gaps and overlaps. */
function requireFilled(places: readonly Place[], dataBytes: number): void {
  let filled = 0
  for (const { name, begin, end } of places) {
    if (begin !== filled) throw badTensor(name, `it starts at byte ${begin} and must start at ${filled}`)
    filled = end
    if (end > dataBytes) throw badTensor(name, `it ends at byte ${end}, and the data has ${dataBytes} bytes`)
  }
  if (filled !== dataBytes) throw badHeader(`${dataBytes - filled} bytes belong to no tensor`)
}

/** Converts the bytes to float32 numbers. The result is always a copy. */
export function toFloats(bytes: Uint8Array, type: NumberType): Float32Array {
  const size = typeBytes[type]
  const values = new Float32Array(bytes.length / size)
  if (type === 'BF16') {
    // A bfloat16 number is the upper half of a float32 number.
    const halves = new Uint16Array(values.buffer)
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    for (let i = 0; i < values.length; i++) halves[2 * i + 1] = view.getUint16(2 * i, true)
  } else if (type.startsWith('F8')) {
    const ofByte = Float32Array.from({ length: 256 }, (_, byte) => float8(byte, type))
    for (let i = 0; i < values.length; i++) values[i] = ofByte[bytes[i] as number] as number
  } else if (type === 'F32') new Uint8Array(values.buffer).set(bytes)
  else {
    const kind = type.startsWith('F') ? 'float' : type.startsWith('I') ? 'int' : 'uint'
    copyNumbers(bytes, { kind, bytes: size, isBigEndian: false }, values)
  }
  return values
}

/** Decodes a float of 8 bits (https://onnx.ai/onnx/technical/float8.html). */
function float8(byte: number, type: NumberType): number {
  if (type === 'F8_E8M0') return byte === 0xff ? Number.NaN : 2 ** (byte - 127)
  // The types FNUZ have NaN in place of -0, and a larger bias.
  const isUnsignedZero = type.endsWith('FNUZ')
  const [fractions, bias] = type.startsWith('F8_E4') ? [8, 7] : [4, 15]
  const [sign, magnitude] = [byte < 0x80 ? 1 : -1, byte & 0x7f]
  if (type === 'F8_E5M2' && magnitude >= 0x7c)
    return magnitude === 0x7c ? sign * Number.POSITIVE_INFINITY : Number.NaN
  if (isUnsignedZero ? byte === 0x80 : magnitude === 0x7f) return Number.NaN
  const exponent = Math.floor(magnitude / fractions)
  const significand = (magnitude % fractions) / fractions + Number(exponent > 0)
  return sign * significand * 2 ** (Math.max(1, exponent) - bias - Number(isUnsignedZero))
}

const isNumberType = (type: unknown): type is NumberType =>
  typeof type === 'string' && Object.hasOwn(typeBytes, type)

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function isSizes(value: unknown): value is number[] {
  return Array.isArray(value) && value.every((size) => Number.isSafeInteger(size) && size >= 0)
}

function badHeader(reason: string, cause?: unknown) {
  return modelError({ code: 'MODEL_SAFETENSORS_BAD_HEADER', reason }, { cause })
}

function badTensor(tensor: string, reason: string) {
  return modelError({ code: 'MODEL_SAFETENSORS_BAD_TENSOR', tensor, reason })
}
