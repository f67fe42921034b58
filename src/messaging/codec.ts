/**
 * Codecs convert values to payloads and back. If a payload does not decode, the receiver counts the sender as missing,
 * and blames the sender for the fault that `decode` returns.
 *
 * Numbers are little-endian. Payloads are aligned to 8 bytes, so `decode` returns a view and copies nothing.
 */
import { loadVector, type StoredBytes, storedVector, type Vector } from '../util/stored-data.ts'
import { allFinite, declareFrozen } from '../util/typed-array.ts'
import type { FaultKind } from './fault.ts'

export type Decoded<T> = { readonly value: T } | { readonly fault: FaultKind }

export interface Decoder<T> {
  decode(payload: Uint8Array): Decoded<T>
  /** Like `decode`, for a payload in a file. Without this method, such a payload is read into memory. */
  decodeStored?(payload: StoredBytes): Decoded<T>
}

export interface Codec<T> extends Decoder<T> {
  readonly name: 'f32' | 'f64' | 'u64' | 'bytes'
  /** The length of every payload, if it is fixed. The mesh then rejects other lengths before it reads the payload. */
  readonly byteLength?: number
  encode(value: T): Uint8Array
}

/** Decodes a received message. For a payload on disk, prefers `decodeStored`, which need not load it into memory. */
export function decodeDelivery<T>(
  decoder: Decoder<T>,
  delivery: { readonly payload: Uint8Array; readonly stored?: StoredBytes },
): Decoded<T> {
  return (delivery.stored && decoder.decodeStored?.(delivery.stored)) ?? decoder.decode(delivery.payload)
}

/**
 * Like `f32`, but a payload that is stored in a file decodes to a vector backed by that file, without being loaded into
 * memory.
 *
 * @param areFinite a faster version of `allFinite`
 */
export function streamedF32(length: number, areFinite?: (vector: Float32Array) => boolean): Codec<Vector> {
  const codec = vectorCodec<Float32Array>('f32', Float32Array, length, areFinite)
  return {
    ...codec,
    encode: (vector) => codec.encode(loadVector(vector)),
    decodeStored(payload) {
      if (payload.byteLength !== codec.byteLength) return { fault: 'CODEC_WRONG_LENGTH' }
      return payload.isFinite ? { value: storedVector(payload) } : { fault: 'CODEC_NOT_FINITE' }
    },
  }
}

/** Vectors of `length` float32, all finite. */
export function f32(length: number): Codec<Float32Array> {
  return vectorCodec('f32', Float32Array, length)
}

/** Vectors of `length` float64, all finite. */
export function f64(length: number): Codec<Float64Array> {
  return vectorCodec('f64', Float64Array, length)
}

/** Vectors of `length` unsigned 64-bit integers. */
export function u64(length: number): Codec<BigUint64Array> {
  return vectorCodec('u64', BigUint64Array, length)
}

/** The codec for raw bytes of any length. It passes them through unchanged. */
export const bytes: Codec<Uint8Array> = {
  name: 'bytes',
  encode: (value) => value,
  decode: (payload) => ({ value: payload }),
}

export function fixedBytes(byteLength: number): Codec<Uint8Array> {
  return {
    ...bytes,
    byteLength,
    decode: (payload) =>
      payload.byteLength === byteLength ? { value: payload } : { fault: 'CODEC_WRONG_LENGTH' },
  }
}

interface TypedArray {
  readonly buffer: ArrayBufferLike
  readonly byteOffset: number
  readonly byteLength: number
}

/**
 * Decoded values, by payload. In the simulator a thousand members can receive the same payload. They share one decoded
 * view, so the numbers are checked only once.
 */
const cache = new WeakMap<Uint8Array, { readonly name: string; readonly decoded: Decoded<unknown> }>()

function vectorCodec<T extends TypedArray & Iterable<number | bigint>>(
  name: Codec<T>['name'],
  View: { new (buffer: ArrayBufferLike, byteOffset: number, length: number): T; BYTES_PER_ELEMENT: number },
  length: number,
  areFinite: (vector: T) => boolean = hasFiniteValues,
): Codec<T> {
  if (new Uint8Array(Uint16Array.of(1).buffer)[0] !== 1)
    throw new Error('medoid does not run on big-endian machines')
  const byteLength = length * View.BYTES_PER_ELEMENT
  return {
    name,
    byteLength,
    encode: (value) => new Uint8Array(value.buffer, value.byteOffset, value.byteLength),
    decode(payload) {
      if (payload.byteLength !== byteLength) return { fault: 'CODEC_WRONG_LENGTH' }
      const known = cache.get(payload)
      if (known?.name === name) return known.decoded as Decoded<T>
      const aligned = payload.byteOffset % 8 === 0 ? payload : payload.slice()
      const value = new View(aligned.buffer, aligned.byteOffset, length)
      const decoded: Decoded<T> = areFinite(value) ? { value } : { fault: 'CODEC_NOT_FINITE' }
      if (value instanceof Float32Array) declareFrozen(value)
      cache.set(payload, { name, decoded })
      return decoded
    },
  }
}

function hasFiniteValues(vector: TypedArray): boolean {
  return !(vector instanceof Float32Array || vector instanceof Float64Array) || allFinite(vector)
}
