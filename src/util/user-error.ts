/** Describes errors that come from a user's own module, such as an attack or a rule. */
import { basename, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { reasonOf } from './coded-error.ts'

/** `src/` or `dist/`. */
const ownCode = fileURLToPath(new URL('..', import.meta.url))

/** Matches `at f (FILE:3:7)` and `at FILE:3:7`, and the line `FILE:3` that Node.js puts before a syntax error. */
const place = /(?:^|^\s+at (?:async )?|^\s+at .*? \()(file:\/\/\/\S+?|\/.+?):(\d+)(?::\d+)?\)?$/gm

/** Messages cut long reasons, which must not remove the line. */
const maxReasonLength = 140

/** Returns the error's message with the user's line that threw it, if the error names one: `no data (rule.ts:12)`. */
export function reasonWithLine(error: unknown): string {
  const reason = reasonOf(error)
  const stack = error instanceof Error ? (error.stack ?? '') : ''
  for (const [, location = '', line] of stack.matchAll(place)) {
    const file = location.startsWith('file:') ? fileURLToPath(location) : location
    if (file.startsWith(ownCode) || file.includes(`${sep}node_modules${sep}`)) continue
    const brief = reason.length > maxReasonLength ? `${reason.slice(0, maxReasonLength)}...` : reason
    return `${brief} (${basename(file)}:${line})`
  }
  return reason
}
