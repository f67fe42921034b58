/** Hands the warnings of a peer to the program that embeds it. */
import type { DaemonReport } from '../../results/status/status.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { withoutCredentials } from '../../util/credentials.ts'
import { createLog, type Log, type LogFields, logLineOf, silentLog } from '../../util/log.ts'

/** A warning of a running peer, or a failure of its script. */
export interface DaemonWarning {
  /** A code of docs/reference/ERRORS.md. Some warnings have none. */
  readonly code: string | undefined
  /** What has happened, without the code. */
  readonly message: string
  /** Further values. After a failure of the script, `restartsInMs` is the pause before its next start. */
  readonly fields: LogFields
}

interface Receivers {
  readonly log?: Log | undefined
  readonly onWarning?: ((warning: DaemonWarning) => void) | undefined
  readonly signal?: AbortSignal | undefined
}

export class EmbeddedWarnings {
  /** Writes to the program's log, and passes warnings and errors to its callback. */
  readonly log: Log
  /** Aborts with the program's signal, and with an exception of its callback. */
  readonly signal: AbortSignal
  readonly #thrown = new AbortController()
  readonly #onWarning: Receivers['onWarning']
  readonly #hasReceiver: boolean
  readonly #deliveredCodes = new Set<string | undefined>()
  #hasPrintedFailure = false

  constructor({ log, onWarning, signal }: Receivers) {
    this.#onWarning = onWarning
    this.#hasReceiver = log !== undefined || onWarning !== undefined
    this.signal = AbortSignal.any([this.#thrown.signal, ...(signal ? [signal] : [])])
    this.log = onWarning === undefined ? (log ?? silentLog) : this.#withCallback(log ?? silentLog)
  }

  /** Warns of the program's own mistake, which must show even if nothing receives warnings. */
  warnOfOptions(warning: CodedError): void {
    if (this.#hasReceiver) this.log.warn(...logLineOf(warning))
    else print(warning)
  }

  /** The log gets each failure. Without a receiver, a script that always fails would look like a hanging peer. */
  noteScriptFailure(failure: CodedError): void {
    if (this.#hasReceiver || this.#hasPrintedFailure) return
    this.#hasPrintedFailure = true
    print(failure)
  }

  /** Delivers the failure and the warnings of `report` that no line of the log has had. @throws the callback's exception */
  deliverRest({ failure, warnings = [] }: DaemonReport): void {
    const rest = [...warnings, ...(failure ? [failure] : [])].filter(
      ({ code }) => !this.#deliveredCodes.has(code),
    )
    for (const { code, message } of rest)
      this.#deliver({ code, message: message.replace(`${code}: `, ''), fields: {} })
    this.#thrown.signal.throwIfAborted()
  }

  /** The callback stands behind a log of its own, which removes credentials and limits repeated lines. */
  #withCallback(log: Log): Log {
    const write = (line: string) => {
      const { level: _level, time: _time, code, msg: message, ...fields } = JSON.parse(line)
      const [, prefix, rest = message] = /^([A-Z]+_[A-Z_]+): (.*)$/s.exec(message) ?? []
      this.#deliver({ code: code ?? prefix, message: rest, fields })
    }
    const callback = createLog({ level: 'warn', format: 'json', write })
    const both = (level: 'warn' | 'error') => (message: string, fields?: LogFields) => {
      log[level](message, fields)
      callback[level](message, fields)
    }
    return {
      debug: (message, fields) => log.debug(message, fields),
      info: (message, fields) => log.info(message, fields),
      warn: both('warn'),
      error: both('error'),
    }
  }

  #deliver(warning: DaemonWarning): void {
    this.#deliveredCodes.add(warning.code)
    try {
      this.#onWarning?.(warning)
    } catch (error) {
      this.#thrown.abort(error)
    }
  }
}

function print(warning: CodedError): void {
  const [message, { code }] = logLineOf(warning)
  process.emitWarning(withoutCredentials(message), { code })
}
