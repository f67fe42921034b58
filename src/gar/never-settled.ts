/** Detects a promise that can never settle. This needs no time limit, so slow work is never mistaken for it. */

const waiting = new Set<() => void>()

function rejectAll(): void {
  for (const reject of waiting) reject()
}

/** Returns the result of `work`. Rejects with `error()` if the process runs out of events before that. */
export async function requireSettled<T>(work: Promise<T>, error: () => Error): Promise<T> {
  const stuck = Promise.withResolvers<never>()
  const reject = () => stuck.reject(error())
  if (waiting.size === 0) process.on('beforeExit', rejectAll)
  waiting.add(reject)
  try {
    return await Promise.race([work, stuck.promise])
  } finally {
    waiting.delete(reject)
    if (waiting.size === 0) process.off('beforeExit', rejectAll)
  }
}
