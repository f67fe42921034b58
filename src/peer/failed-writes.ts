/** Works around a defect of yamux that ends the process: docs/upstream/yamux-write-after-close.md. */
import type { Bytes } from './stream-io.ts'

interface Muxer {
  send(data: Bytes): boolean
  abort(error: Error): void
}

/**
 * Patches `muxer` so that a failed write aborts its streams instead of throwing. An exception would end the process,
 * because yamux writes from microtasks, where no caller can catch it.
 */
export function abortOnFailedWrite(muxer: Muxer): void {
  const { send } = muxer
  muxer.send = (data) => {
    try {
      return send.call(muxer, data)
    } catch (cause) {
      // Later, because `abort` writes too.
      queueMicrotask(() => muxer.abort(new Error('the connection is closed', { cause })))
      return false
    }
  }
}
