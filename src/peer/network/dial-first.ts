/**
 * Dials several addresses concurrently and takes the first that answers, as in RFC 8305. On its own, libp2p tries them
 * one by one, so a single address blocked by a firewall could use up the whole timeout.
 */
import type { Connection, Libp2p } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Milliseconds } from '../../messaging/mesh.ts'
import { withChildSignal } from '../../util/signal.ts'
import { componentsOf } from '../base/internals.ts'
import { IdleTimer } from '../base/own-time.ts'
import { systemClock } from '../base/system.ts'

/** How long an address may stay silent before the next one is dialled too. */
const headStartMs: Milliseconds = 300

export interface DialOptions {
  /** The time limit for each address. */
  readonly timeoutMs: Milliseconds
  readonly signal: AbortSignal
}

/** Opens a new connection to one of `addresses`. If all fail, rejects with the error of the first. */
export async function dialFirst(
  node: Libp2p,
  addresses: readonly Multiaddr[],
  { timeoutMs, signal: parent }: DialOptions,
): Promise<Connection> {
  const { transportManager } = componentsOf(node)
  return withChildSignal(parent, async (signal) => {
    const attempts: Promise<Connection>[] = []
    const handshakes: Promise<Connection>[] = []
    for (const address of addresses) {
      signal.throwIfAborted()
      if (node.status !== 'started') throw new Error('this peer has stopped')
      const attempt: Promise<Connection> = withTimeout(timeoutMs, signal, (signal) =>
        transportManager.dial(address, {
          signal,
          onProgress: ({ type }) => {
            if (type.startsWith('upgrader:encrypt')) handshakes.push(attempt)
          },
        }),
      )
      attempts.push(attempt)
      await Promise.race([attempt.catch(() => {}), systemClock.sleep(headStartMs, { signal })])
      // A busy peer needs longer for its handshake than the head start. It must not get a second connection for that.
      const connection = await Promise.any(handshakes).catch(() => undefined)
      if (connection !== undefined) return connection
    }
    return Promise.any(attempts).catch(({ errors }: AggregateError) => {
      throw errors[0] ?? new Error('no address is known')
    })
  })
}

/**
 * Runs `body` with a signal that aborts when `parent` aborts or `timeoutMs` has passed. Once `body` has ended, the
 * signal can no longer abort.
 */
export async function withTimeout<T>(
  timeoutMs: Milliseconds,
  parent: AbortSignal,
  body: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  parent.throwIfAborted()
  const scope = new AbortController()
  const late = () => scope.abort(new Error(`no answer within ${timeoutMs / 1000} s`))
  const timer = new IdleTimer(timeoutMs, late)
  const onAbort = () => scope.abort(parent.reason)
  parent.addEventListener('abort', onAbort)
  try {
    return await body(scope.signal)
  } catch (error) {
    throw scope.signal.aborted ? scope.signal.reason : error
  } finally {
    timer.stop()
    parent.removeEventListener('abort', onAbort)
  }
}
