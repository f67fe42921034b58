/** Helpers for typed arrays. */

/** Returns 0, 1, ..., `length` - 1. `Uint32Array.from` with a function takes several times as long. */
export function indicesBelow(length: number): Uint32Array {
  const indices = new Uint32Array(length)
  for (let i = 0; i < length; i++) indices[i] = i
  return indices
}

/** Whether `vector` has no NaN and no infinity. */
export function allFinite(vector: Float32Array | Float64Array): boolean {
  // x - x is 0 if x is finite and NaN otherwise. So a sum finds bad values without a branch in the loop. The loop has
  // four sums, because each addition to a sum has to wait for the previous addition to the same sum.
  let [a, b, c, d] = [0, 0, 0, 0]
  const fours = vector.length - (vector.length % 4)
  for (let i = 0; i < fours; i += 4) {
    a += selfDifference(vector[i] as number)
    b += selfDifference(vector[i + 1] as number)
    c += selfDifference(vector[i + 2] as number)
    d += selfDifference(vector[i + 3] as number)
  }
  for (let i = fours; i < vector.length; i++) a += selfDifference(vector[i] as number)
  return a + b + c + d === 0
}

function selfDifference(x: number): number {
  return x - x
}

/**
 * The arrays that were declared frozen. JavaScript cannot freeze typed arrays, so all code must take care not to write
 * to these arrays.
 */
const frozen = new WeakSet<Float32Array | Uint8Array>()

/** Declares that `array` will not be modified again, so that results computed from it stay valid. */
export function declareFrozen(array: Float32Array | Uint8Array): void {
  frozen.add(array)
}

export function isFrozen(array: Float32Array | Uint8Array): boolean {
  return frozen.has(array)
}

/** Returns the memory of `array` as bytes, without copying it. */
export function bytesOf({ buffer, byteOffset, byteLength }: ArrayBufferView): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength)
}

/**
 * Copies bytes into a new buffer, aligned to 8 bytes. Use this instead of `bytes.slice()`, which returns a view and not
 * a copy if `bytes` is a Node.js Buffer.
 */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes)
}

/** Like `into.set(bytes)`, which V8 does word by word or slower if an array is shared. The arrays must not overlap. */
export function copyInto(bytes: Uint8Array, into: Uint8Array): void {
  if (bytes.length > into.length) throw new RangeError(`${bytes.length} bytes do not fit into ${into.length}`)
  if (bytes.length > 0) Buffer.from(into.buffer, into.byteOffset, bytes.length).fill(bytes)
}

/** Copies `pieces` one after another to the start of `memory`. Returns the part that they fill. */
export function joinInto(memory: Uint8Array, pieces: Iterable<Uint8Array>): Uint8Array {
  let length = 0
  for (const piece of pieces) {
    copyInto(piece, memory.subarray(length))
    length += piece.length
  }
  return memory.subarray(0, length)
}

/**
 * Frees the memory of `array` now. The garbage collector would let tens of megabytes pile up first. Afterwards the
 * array is empty. Does nothing if the array is only a part of its buffer, or if threads share the buffer.
 */
export function freeArray({ buffer, byteLength }: ArrayBufferView): void {
  if (buffer instanceof ArrayBuffer && byteLength > 0 && byteLength === buffer.byteLength) buffer.transfer(0)
}

/** Adds in float64, from first to last. `reduce` takes several times as long. */
export function sumOf(values: Float32Array): number {
  let sum = 0
  for (let k = 0; k < values.length; k++) sum += values[k] as number
  return sum
}

/** The largest absolute value. */
export function largestSize(values: Float32Array): number {
  let largest = 0
  for (let k = 0; k < values.length; k++) largest = Math.max(largest, Math.abs(values[k] as number))
  return largest
}
