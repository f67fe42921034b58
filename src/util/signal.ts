/** Functions for work that an `AbortSignal` can end. */

/** Settles like `promise`, or rejects with the signal's reason as soon as the signal aborts. */
export function abortable<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = () => reject(signal.reason)
    if (signal.aborted) onAbort()
    else signal.addEventListener('abort', onAbort, listensOnce)
    const end = () => signal.removeEventListener('abort', onAbort)
    // The handlers are needed even if the signal has aborted already: otherwise a rejection of `promise` would be
    // unhandled.
    promise.then(
      (value) => {
        end()
        resolve(value)
      },
      (error: unknown) => {
        end()
        reject(error)
      },
    )
  })
}

const listensOnce = { once: true } as const

/**
 * The reason with which child signals abort. It is created only once, because creating an error is slow: it records a
 * stack trace.
 */
const noLongerNeeded = new DOMException('no longer needed', 'AbortError')

/**
 * Runs `body` with a signal that aborts when `parent` aborts or `body` ends. This cancels any unfinished work that
 * `body` started with the signal.
 */
export async function withChildSignal<T>(
  parent: AbortSignal,
  body: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const scope = new AbortController()
  const onAbort = () => scope.abort(parent.reason)
  parent.throwIfAborted()
  parent.addEventListener('abort', onAbort, { once: true })
  try {
    return await body(scope.signal)
  } finally {
    parent.removeEventListener('abort', onAbort)
    scope.abort(noLongerNeeded)
  }
}

/** The abort reason when a scheduler announces a time limit (SIGUSR2). Unlike after Ctrl-C, nobody waits for the exit. */
export const advanceWarning = new DOMException('This operation was aborted', 'AbortError')

/** After such a warning, `medoid up` has ten minutes. It may use half for its round, and the rest to save. */
export const warnedMs = 600_000
export const lastRoundMs = warnedMs / 2

/** The abort reason if a warned member has already used up the time for its round. */
export const expiredWarning = new DOMException('This operation was aborted', 'AbortError')
