/** Tells a file that cannot be read from one that is missing or has other contents. */
import { statSync } from 'node:fs'
import { stateError } from '../errors.ts'

const absenceCodes = ['ENOENT', 'ENOTDIR', 'EISDIR']

/**
 * Returns a rejection handler for a reader of `path`. It gives undefined if there is no such file, or if the reader
 * has refused its contents.
 *
 * @throws DAEMON_FILE_UNREADABLE
 */
export function throwIfUnreadable(path: string): (cause: unknown) => undefined {
  return (cause) => {
    const reason = systemCodeOf(cause)
    if (reason === undefined || absenceCodes.includes(reason)) return undefined
    throw stateError({ code: 'DAEMON_FILE_UNREADABLE', path, reason }, { cause })
  }
}

/**
 * Replaces `existsSync` where a false "no" would lose a file or lift a safeguard. That function also returns false if it
 * cannot look, as on a failing disk or in another user's directory.
 *
 * @throws DAEMON_FILE_UNREADABLE
 */
export function isPresent(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) !== undefined
  } catch (cause) {
    throwIfUnreadable(path)(cause)
    return false
  }
}

/** Returns a code such as EIO, also if a reader has wrapped the operating system's error in its own. */
function systemCodeOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined
  return 'code' in error && /^E[A-Z]+$/.test(`${error.code}`) ? `${error.code}` : systemCodeOf(error.cause)
}
