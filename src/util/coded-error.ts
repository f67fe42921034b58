/**
 * Errors with a code that users can look up in docs/reference/ERRORS.md and programs can compare.
 *
 * Each module has an `errors.ts`, which defines the module's problems and a sentence for each code. A problem is an
 * object with the code and the values that the sentence needs.
 *
 * Each sentence needs a doc comment. `npx node scripts/settings.ts` copies its first paragraph into the reference. The
 * comment begins with "Warning: " if the program goes on.
 */

/** The cause of an error, as data. The code is in SCREAMING_SNAKE case and starts with the name of the module. */
export interface Problem {
  readonly code: string
}

/** Maps each error code to the function that writes its message. A message says what went wrong and what to do. */
export type Sentences<P extends Problem> = {
  readonly [C in P['code']]: (problem: Extract<P, { code: C }>) => string
}

/** An error with a code. `problem` holds the code and the details, such as a file name. */
export class CodedError<P extends Problem = Problem> extends Error {
  override readonly name = 'CodedError'
  readonly problem: P

  constructor(problem: P, sentence: string, options?: ErrorOptions) {
    super(`${problem.code}: ${sentence}`, options)
    this.problem = problem
  }

  get code(): P['code'] {
    return this.problem.code
  }
}

/** Returns a function that turns a module's problem objects into coded errors. */
export function createErrorFactory<P extends Problem>(
  sentences: Sentences<P>,
): (problem: P, options?: ErrorOptions) => CodedError<P> {
  return (problem, options) => {
    const sentenceFor = sentences[problem.code as P['code']] as (problem: P) => string
    return new CodedError(problem, sentenceFor(problem), options)
  }
}

/** Returns an error with the same code and details, and another sentence. `reword` gets the sentence of `error`. */
export function reworded(error: CodedError, reword: (sentence: string) => string): CodedError {
  return new CodedError(error.problem, reword(error.message.slice(`${error.code}: `.length)), {
    cause: error,
  })
}

/** Whether `error` is a `CodedError`. If `code` is given, the error must also have this code. */
export function isCodedError(error: unknown, code?: string): error is CodedError {
  return error instanceof CodedError && (code === undefined || error.code === code)
}

/**
 * Makes text from other peers safe for messages and logs: replaces unprintable characters by `?`, and everything after
 * `maxLength` characters by `...`.
 */
export function printable(text: string, maxLength = 256): string {
  const cut = text.length > maxLength ? `${text.slice(0, maxLength)}...` : text
  // \p{C}: control, format (such as bidirectional overrides), unassigned and private characters. \p{Zl}, \p{Zp}: line
  // breaks.
  return cut.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, '?')
}

/** Like `printable`, but keeps the joiners between letters, with which Persian and Indic scripts spell words. */
export function printableName(text: string, maxLength = 256): string {
  const parts = text.slice(0, maxLength).split(/(?<=[\p{L}\p{M}])(\u200c|\u200d)(?=[\p{L}\p{M}])/u)
  const shown = parts.map((part, i) => (i % 2 === 1 ? part : printable(part, part.length))).join('')
  return text.length > maxLength ? `${shown}...` : shown
}

/** Returns foreign text as the end of a sentence: printable, and with a full stop unless it has its own. */
export function withFullStop(text: string, maxLength?: number): string {
  const shown = printable(text, maxLength)
  return /[.!?]$/.test(shown) ? shown : `${shown}.`
}

/**
 * Returns the reason for a failure as text. Besides ordinary errors, it handles other values that libraries throw:
 * events, plain objects, and errors that only wrap other errors.
 */
export function reasonOf(cause: unknown, depth = 3): string {
  if (typeof cause !== 'object' || cause === null) return String(cause)
  const { message, errors, error, code, type } = cause as Record<string, unknown>
  const inner = Array.isArray(errors) ? errors : error === undefined ? [] : [error]
  if (inner.length > 0 && depth > 0)
    return [...new Set(inner.map((one) => reasonOf(one, depth - 1)))].join('; ')
  if (typeof message === 'string' && message !== '') return message
  if (type === 'close') return 'the connection was closed'
  return String(code ?? type ?? 'no reason was given')
}
