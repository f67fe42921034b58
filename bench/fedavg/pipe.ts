/** Exchanges arrays with the Python process that has started this one. */
import { bytesOf } from '../../src/util/typed-array.ts'

const pieces: AsyncIterator<Uint8Array> = process.stdin[Symbol.asyncIterator]()
let unread: Uint8Array = new Uint8Array()

/** Calls must not overlap. */
export async function receiveVector(dimension: number): Promise<Float32Array> {
  const vector = new Float32Array(dimension)
  const bytes = bytesOf(vector)
  let filled = 0
  while (filled < bytes.length) {
    if (unread.length === 0) {
      const next = await pieces.next()
      if (next.done) throw new Error('the Python process has ended')
      unread = next.value
    }
    const piece = unread.subarray(0, bytes.length - filled)
    bytes.set(piece, filled)
    filled += piece.length
    unread = unread.subarray(piece.length)
  }
  return vector
}

export function sendVector(vector: Float32Array): void {
  process.stdout.write(bytesOf(vector))
}
