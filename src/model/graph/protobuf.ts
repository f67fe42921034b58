/**
 * The part of the Protocol Buffers wire format that ONNX needs
 * (https://protobuf.dev/programming-guides/encoding).
 *
 * ```
 * message: field*     field: varint (number << 3 | wire type), value
 * wire types: 0 varint | 1 eight bytes | 2 varint length, then `length` bytes | 5 four bytes
 * ```
 */
import { type Reader, reader } from 'protons-runtime'
import { graphError } from './errors.ts'

/**
 * The largest number of fields in a message. A field of 2 bytes takes about 100 bytes once parsed, so an untrusted file
 * could otherwise exhaust the memory.
 */
const maxFields = 1 << 18

/**
 * A parsed protobuf message. The bytes may come from an attacker, so each length is checked before use. Nested messages
 * are parsed only on request.
 */
export class Message {
  readonly #fields = new Map<number, (bigint | Uint8Array)[]>()

  /** @throws MODEL_ONNX_DAMAGED, MODEL_ONNX_TOO_LARGE */
  constructor(bytes: Uint8Array) {
    const cursor = reader(bytes)
    for (let count = 0; cursor.pos < cursor.len; count++) {
      if (count === maxFields)
        throw graphError({ code: 'MODEL_ONNX_TOO_LARGE', what: 'more parts', value: count, limit: maxFields })
      const key = Number(readVarint(cursor, bytes))
      const values = this.#fields.get(key >>> 3) ?? []
      values.push(readValue(cursor, bytes, key & 7))
      this.#fields.set(key >>> 3, values)
    }
  }

  has(field: number): boolean {
    return this.#fields.has(field)
  }

  /** All values of a repeated field of bytes, text or messages. */
  all(field: number): Uint8Array[] {
    return (this.#fields.get(field) ?? []).map((value) =>
      typeof value === 'bigint' ? throwDamaged(`a number where field ${field} has bytes`) : value,
    )
  }

  messages(field: number): Message[] {
    return this.all(field).map((bytes) => new Message(bytes))
  }

  /** The message in `field`, or an empty message if the field is absent. */
  message(field: number): Message {
    return new Message(this.bytes(field) ?? new Uint8Array())
  }

  /** The bytes in `field`. If the field occurs several times, the last one counts, as the format requires. */
  bytes(field: number): Uint8Array | undefined {
    return this.all(field).at(-1)
  }

  text(field: number): string {
    return textOf(this.bytes(field) ?? new Uint8Array())
  }

  texts(field: number): string[] {
    return this.all(field).map(textOf)
  }

  /** The integer in `field`, or 0 if the field is absent. */
  int(field: number): number {
    const value = this.#fields.get(field)?.at(-1) ?? 0n
    return typeof value === 'bigint'
      ? safeInteger(value)
      : throwDamaged(`bytes where field ${field} has a number`)
  }

  /**
   * All integers of a repeated field. The file can hold them packed into one value, or as one value for each integer.
   */
  bigints(field: number): bigint[] {
    return (this.#fields.get(field) ?? []).flatMap((value) =>
      typeof value === 'bigint' ? [value] : unpack(value),
    )
  }

  ints(field: number): number[] {
    return this.bigints(field).map(safeInteger)
  }

  /** The joined bytes of a repeated field whose numbers have a fixed size, such as float32. */
  fixed(field: number): Uint8Array {
    return Buffer.concat(this.all(field))
  }

  /** The float32 in `field`, or 0 if the field is absent. */
  float(field: number): number {
    return floatsOf(this.bytes(field) ?? new Uint8Array(4)).at(-1) ?? 0
  }

  floats(field: number): number[] {
    return floatsOf(this.fixed(field))
  }
}

function readVarint(cursor: Reader, bytes: Uint8Array): bigint {
  try {
    const value = cursor.int64()
    // The library accepts a number that is cut off after its third or fourth byte.
    if ((bytes[cursor.pos - 1] ?? 128) < 128) return value
  } catch {
    if (cursor.pos < cursor.len) return throwDamaged('a number of more than ten bytes')
  }
  return throwDamaged('it ends within a number')
}

const fixedLengths: Readonly<Record<number, number>> = { 1: 8, 5: 4 }

function readValue(cursor: Reader, bytes: Uint8Array, wireType: number): bigint | Uint8Array {
  if (wireType === 0) return readVarint(cursor, bytes)
  const length = wireType === 2 ? Number(readVarint(cursor, bytes)) : fixedLengths[wireType]
  if (length === undefined) return throwDamaged(`wire type ${wireType}`)
  // The library's `bytes` would cut a length to 32 bits.
  const left = cursor.len - cursor.pos
  if (length < 0 || length > left)
    return throwDamaged(`a field declares ${length} bytes, but only ${left} remain`)
  cursor.skip(length)
  return bytes.subarray(cursor.pos - length, cursor.pos)
}

function unpack(bytes: Uint8Array): bigint[] {
  const values: bigint[] = []
  for (const cursor = reader(bytes); cursor.pos < cursor.len; ) values.push(readVarint(cursor, bytes))
  return values
}

function floatsOf(bytes: Uint8Array): number[] {
  if (bytes.length % 4 !== 0) return throwDamaged('a list of numbers ends within a number')
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  return Array.from({ length: bytes.length / 4 }, (_, index) => view.getFloat32(4 * index, true))
}

function textOf(bytes: Uint8Array): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch {
    return throwDamaged('a name is not UTF-8')
  }
}

/**
 * Converts an int64 to a number, clamped to JavaScript's safe integers. Valid model files can exceed this range: the
 * operation Slice uses the largest int64 for "to the end".
 */
function safeInteger(value: bigint): number {
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, Number(value)))
}

/** @throws MODEL_ONNX_DAMAGED */
export function throwDamaged(reason: string): never {
  throw graphError({ code: 'MODEL_ONNX_DAMAGED', reason })
}

/** Encodes a field that holds an integer. */
export const varintField = (field: number, value: number | bigint): Uint8Array =>
  Buffer.concat([varint(field << 3), varint(value)])

/** Encodes a field that holds a message or raw bytes. The parts are joined. */
export const bytesField = (field: number, ...parts: readonly Uint8Array[]): Uint8Array =>
  Buffer.concat(fieldParts(field, parts))

/**
 * Encodes a field that holds a message or raw bytes. Returns a list of byte arrays: the header, then the content
 * (`parts`). Concatenating them here would copy a large tensor again at each level of nesting.
 */
export const fieldParts = (field: number, parts: readonly Uint8Array[]): Uint8Array[] => [
  varint((field << 3) | 2),
  varint(parts.reduce((sum, { length }) => sum + length, 0)),
  ...parts,
]

export const textField = (field: number, text: string): Uint8Array => bytesField(field, Buffer.from(text))

export function floatField(field: number, value: number): Uint8Array {
  const bytes = Buffer.alloc(4)
  bytes.writeFloatLE(value)
  return Buffer.concat([varint((field << 3) | 5), bytes])
}

function varint(value: number | bigint): Uint8Array {
  const bytes: number[] = []
  for (let rest = BigInt.asUintN(64, BigInt(value)); ; rest >>= 7n) {
    if (rest < 128n) return Uint8Array.from([...bytes, Number(rest)])
    bytes.push(Number(rest & 127n) | 128)
  }
}
