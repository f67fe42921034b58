/**
 * Sends and reads the small protobuf messages for relaying, hole punching, and testing whether a peer can be dialled.
 * Each message starts with its length, as a varint.
 */
import type { Stream } from '@libp2p/interface'
import { byteStream } from '@libp2p/utils'
import { reader, writer } from 'protons-runtime'
import { sendFrame } from '../base/stream-io.ts'
import { maxControlMessageBytes } from '../limits/network.ts'

/** The fields of a message, keyed by field number. If a field is repeated, only its last value is kept. */
export type Fields = Readonly<Record<number, number | Uint8Array>>

const [varint, lengthDelimited] = [0, 2]

export function encodeFields(fields: Fields): Uint8Array {
  const output = writer()
  for (const [field, value] of Object.entries(fields))
    if (typeof value === 'number') output.uint32((Number(field) << 3) | varint).uint32(value)
    else output.uint32((Number(field) << 3) | lengthDelimited).bytes(value)
  return output.finish()
}

/** Decodes a protobuf message. Throws if it is malformed. */
export function decodeFields(bytes: Uint8Array): Fields {
  const fields: Record<number, number | Uint8Array> = {}
  for (const input = reader(bytes); input.pos < input.len; ) {
    const key = input.uint32()
    if ((key & 7) === varint) fields[key >>> 3] = input.uint32()
    else if ((key & 7) === lengthDelimited) fields[key >>> 3] = input.bytes()
    else throw new Error(`a field has the wire type ${key & 7}`)
  }
  return fields
}

/** Returns the bytes of `field`. Throws if the field is missing or holds a number. */
export function requireBytesField(fields: Fields, field: number): Uint8Array {
  const value = fields[field]
  if (!(value instanceof Uint8Array)) throw new Error(`the field ${field} is missing`)
  return value
}

export function sendMessage(stream: Stream, fields: Fields): void {
  sendFrame(stream, encodeFields(fields))
}

/** Reads one message, and leaves the bytes after it in the stream. */
export async function receiveMessage(stream: Stream, signal: AbortSignal): Promise<Fields> {
  const input = byteStream(stream, { maxBufferSize: 4 * maxControlMessageBytes })
  const nextByte = async () => (await input.read({ bytes: 1, signal })).get(0)
  const low = await nextByte()
  const length = low < 0x80 ? low : low - 0x80 + 0x80 * (await nextByte())
  if (length > maxControlMessageBytes) throw new Error('the message is too long')
  const bytes = await input.read({ bytes: length, signal })
  input.unwrap()
  return decodeFields(bytes.subarray())
}

/** Runs `body`. If `body` throws, aborts `stream` and rethrows. */
export async function abortOnError<T>(stream: Pick<Stream, 'abort'>, body: () => Promise<T>): Promise<T> {
  try {
    return await body()
  } catch (error) {
    stream.abort(error instanceof Error ? error : new Error(String(error)))
    throw error
  }
}
