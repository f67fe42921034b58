/** Decides which of a running peer's lines go to the terminal, and copies them to the log file. */

import { LogFile } from '../../daemon/state/log-file.ts'
import { progressFilter, progressLine } from '../../results/dashboard/progress-line.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import { isCodedError, reasonOf } from '../../util/coded-error.ts'
import {
  createLog,
  type Log,
  type LogFields,
  type LogFormat,
  type LogLevel,
  logLineOf,
} from '../../util/log.ts'
import { exitCodeOf, exitCodes } from '../../util/terminal/exit-codes.ts'
import { LossyOutput, type LossyStream, type Screen } from '../../util/terminal/terminal.ts'

interface OutputFlags {
  readonly json: boolean
  readonly logLevel: LogLevel
  readonly log: LogFormat
}

export interface PeerOutput {
  readonly log: Log
  /** Whether a person reads along. A terminal gets fewer lines than a pipe, whose reader may be a program. */
  readonly isTerminal: boolean
  /** Begins the log file in the state directory `data`, with the lines so far. */
  keepIn(data: string): void
  show(status: DaemonStatus): void
  /** Prints a line for people, unless the output is JSON. */
  say(line: string): void
  /** Whether the user has seen a warning with this code. */
  hasWarned(code: string): boolean
  /** Records the error that ends the peer. The caller prints it, so the script's traceback about it stays in the file. */
  end(error: unknown): void
}

/** Milestones that the live status line shows too. It also counts the repetitions of a fault. */
const routine = /^(?:model written|the swarm is complete|ready to train your model)$/

export function openPeerOutput(
  { json, logLevel, log: format }: OutputFlags,
  screen: Screen,
  stderr: LossyStream,
): PeerOutput {
  const output = new LossyOutput(stderr, (lines) =>
    log.warn('part of the log could not be written', { lines }),
  )
  const isTerminal = screen.isLive && output.isTTY && !json && format === 'text' && logLevel !== 'debug'
  // On a terminal, log lines are printed above the status line, which is redrawn in place.
  const write = (line: string) =>
    screen.isLive && output.isTTY ? screen.print(line) : output.write(`${line}\n`)
  const shown = createLog({ level: logLevel, format, write })
  const file = new LogFile((reason) => shown.warn('the log file cannot be written', { reason }))
  const kept = createLog({
    level: logLevel === 'debug' ? 'debug' : 'info',
    format: 'text',
    hasDates: true,
    write: file.write,
  })
  const warned = new Set<string | undefined>()
  let hasEnded = false
  let isInTraceback = false
  const at = (level: keyof Log) => (message: string, fields?: LogFields) => {
    kept[level](message, fields)
    if (level === 'warn' && !['error', 'silent'].includes(logLevel)) warned.add(fields?.code)
    const isOfScript = message.startsWith('trainer: ')
    isInTraceback ||= hasEnded && isOfScript && message.includes('Traceback (most recent call last)')
    const isRoutine = routine.test(message) || (fields?.peer !== undefined && fields.times !== undefined)
    if (!(isOfScript ? isInTraceback : isTerminal && isRoutine)) shown[level](message, fields)
  }
  const log: Log = { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') }
  const isNews = progressFilter()
  return {
    log,
    isTerminal,
    keepIn: (data) => file.open(data),
    show(status) {
      const line = progressLine(status)
      if (json) screen.print(JSON.stringify(status))
      else screen.show([line])
      if (!isNews(status, performance.now())) return
      kept.info(line)
      if (!json && !screen.isLive) screen.print(line)
    },
    say(line) {
      if (!json) screen.print(line)
      // The lines of warnings may quote what a script has printed.
      kept[line.startsWith('warning') ? 'warn' : 'info'](line)
    },
    hasWarned: (code) => warned.has(code),
    end(error) {
      hasEnded = true
      if (isCodedError(error)) kept.error(...logLineOf(error))
      else if (exitCodeOf(error) === exitCodes.interrupted) kept.info('stopped')
      else kept.error(reasonOf(error))
    },
  }
}
