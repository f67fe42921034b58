/** The error codes of the release 8ddb182 that other codes have replaced. */
import { CodedError, isCodedError } from '../util/coded-error.ts'

// The codes for charts, wasm kernels and a busy founder have no successor. Neither have those for images of another size,
// which are now resized, and for samples of unknown classes, which are now left out with a warning.

/** Each old code, with the code and the message that the same cause has today. */
const replaced: readonly (readonly [old: string, code: string, message: RegExp])[] = [
  ['DATA_COUNT_MISMATCH', 'DATA_BAD_ARRAYS', /same number of rows/],
  ['DATA_IDX_WRONG_MAGIC', 'DATA_BAD_ARRAYS', /none of its arrays is the target/],
  ['DATA_IDX_WRONG_MAGIC', 'DATA_NO_ARRAY', /./],
  ['DATA_IDX_WRONG_TYPE', 'DATA_BAD_PICTURES', /one array of bytes/],
  ['MODEL_BACKEND_MISSING', 'MODEL_ENGINE_FAILED', /--backend|not installed/],
  ['MODEL_NO_BACKEND', 'MODEL_ENGINE_FAILED', /./],
  ['DAEMON_ALREADY_BEGAN', 'DAEMON_EARLIER_RELEASE', /./],
]

function oldCodeOf(error: CodedError): string | undefined {
  return replaced.find(([, code, message]) => error.code === code && message.test(error.message))?.[0]
}

/** Whether `error` is a `CodedError`. If `code` is given, the error must have it, or must have had it in 8ddb182. */
export function oldIsCodedError(error: unknown, code?: string): error is CodedError {
  return isCodedError(error, code) || (isCodedError(error) && oldCodeOf(error) === code)
}

/** For calls that only programs of 8ddb182 make. Today's error becomes the `cause`. */
export function throwWithOldCode(error: unknown): never {
  if (!isCodedError(error)) throw error
  const code = oldCodeOf(error)
  if (code === undefined) throw error
  throw new CodedError({ ...error.problem, code }, error.message.slice(`${error.code}: `.length), {
    cause: error,
  })
}
