/**
 * The log: one line per event, as text for people or JSON for programs.
 *
 * Levels: `error` if the operator must act; `warn` if another peer violated the protocol, or if something works only in
 * part; `info` for milestones; `debug` for developers. Warnings, errors and other lines with a code have a rate limit.
 */
import pino from 'pino'
import { type CodedError, printable } from './coded-error.ts'
import { withoutCredentials } from './credentials.ts'
import { LogLimit } from './log-limit.ts'

export const logLevels = ['debug', 'info', 'warn', 'error', 'silent'] as const
export type LogLevel = (typeof logLevels)[number]

export const logFormats = ['text', 'json'] as const
export type LogFormat = (typeof logFormats)[number]

/**
 * Values that are logged with a message. The text format prints `code` before the message, and the other values after
 * it.
 */
export type LogFields = Readonly<Record<string, string | number | boolean | undefined>> & {
  readonly code?: string
}

export interface Log {
  debug(message: string, fields?: LogFields): void
  info(message: string, fields?: LogFields): void
  warn(message: string, fields?: LogFields): void
  error(message: string, fields?: LogFields): void
}

export interface LogOptions {
  readonly level: LogLevel
  readonly format: LogFormat
  /** Whether the text format has the date before the time. */
  readonly hasDates?: boolean
  /** Called with each line. The line does not end with a newline. */
  readonly write: (line: string) => void
  /** Returns the time in milliseconds, from any origin. */
  readonly now?: () => number
}

export function createLog({
  level,
  format,
  hasDates,
  write,
  now = () => performance.now(),
}: LogOptions): Log {
  const lines = {
    write: (json: string) => write(format === 'json' ? json.trimEnd() : asText(json, hasDates)),
  }
  const logger = pino(
    {
      level,
      base: null,
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
    },
    lines,
  )
  const limit = new LogLimit()
  const at =
    (name: Exclude<LogLevel, 'silent'>) =>
    (message: string, fields: LogFields = {}) => {
      if (!logger.isLevelEnabled(name)) return
      for (const omitted of limit.advance(now())) logger.warn(omitted, 'repeated lines were left out')
      const { code, peer } = fields
      const isLimited = code !== undefined || name === 'warn' || name === 'error'
      // Without a code, lines that differ only in their numbers are about the same problem.
      if (!isLimited || limit.allows(code ?? message.replace(/\d+/g, 'N'), peer?.toString()))
        logger[name](fieldsWithoutCredentials(fields), withoutCredentials(message))
    }
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') }
}

function fieldsWithoutCredentials(fields: LogFields): LogFields {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      name,
      typeof value === 'string' ? withoutCredentials(value) : value,
    ]),
  )
}

/** Converts a coded error to the arguments of a log call: its message, and its code as a field. */
export function logLineOf({
  code,
  message,
}: CodedError): [message: string, fields: { readonly code: string }] {
  return [message.slice(code.length + 2), { code }]
}

/** A log that discards every line. */
export const silentLog: Log = createLog({ level: 'silent', format: 'json', write: () => {} })

/** Formats a JSON line as text: `12:04:31 warn  GOSSIP_BAD_SIGNATURE sent an announcement ... count=3` */
function asText(json: string, hasDate = false): string {
  const { time, level, code, msg, ...rest } = JSON.parse(json) as Record<string, unknown>
  const clock = hasDate ? time : String(time).slice(11, 19)
  const fields = Object.entries(rest).map(([name, value]) => `${name}=${printable(String(value))}`)
  return [
    clock,
    String(level).padEnd(5),
    ...(code === undefined ? [] : [String(code)]),
    printable(String(msg), 1024),
    ...fields,
  ].join(' ')
}
