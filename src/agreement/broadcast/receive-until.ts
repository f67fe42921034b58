import type { Delivery, Mesh, Milliseconds, TagPattern } from '../../messaging/mesh.ts'
import { abortable, withChildSignal } from '../../util/signal.ts'

export interface Receiver {
  /**
   * Resolves when `condition` holds, or when the mesh's clock reaches `deadlineMs`. Only one call may be pending.
   * Rejects if the signal given to `receiveUntil` aborts, or if the message handler throws.
   */
  waitUntil(condition: () => boolean, deadlineMs: Milliseconds): Promise<void>
}

export function receiveUntil(
  mesh: Mesh,
  pattern: TagPattern,
  handle: (delivery: Delivery) => Promise<void> | undefined,
  signal: AbortSignal,
): Receiver {
  const failure = new AbortController()
  const stop = AbortSignal.any([signal, failure.signal])
  let checkCondition = () => {}
  const receive = async () => {
    for await (const delivery of mesh.listen(pattern, { signal })) {
      await handle(delivery)
      checkCondition()
    }
  }
  receive().catch((error: unknown) => failure.abort(error))
  return {
    waitUntil: (condition, deadlineMs) =>
      withChildSignal(stop, async (waiting) => {
        const { promise, resolve, reject } = Promise.withResolvers<void>()
        checkCondition = () => {
          if (condition()) resolve()
        }
        checkCondition()
        mesh.clock.sleep(deadlineMs - mesh.clock.now(), { signal: waiting }).then(resolve, reject)
        await abortable(promise, waiting)
      }),
  }
}
