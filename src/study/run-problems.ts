/** Reads the stderr of a run's `medoid up`: its warnings as JSON, and a final error as plain text. */
import * as z from 'zod'
import { printable } from '../util/coded-error.ts'
import { decodeJson } from './messages.ts'

/** The line that `medoid up` logs before it restarts its script. It would do so without end. */
const restartLineSchema = z.object({ code: z.string(), msg: z.string(), restartsInMs: z.number() })

export interface ScriptFailure {
  readonly code: string
  readonly message: string
  readonly failuresInARow: number
}

/** One of medoid, or of the system, such as EDQUOT. */
const errorCode = /^(?:[A-Z]+_[A-Z_]+|E[A-Z]+)(?=: )/

const maxMessageLength = 2000

export class RunProblems {
  error: { readonly code?: string | undefined; readonly message?: string } = {}
  scriptFailure: ScriptFailure | undefined
  #firstPauseMs: number | undefined

  read(line: string): void {
    // Later lines of a coded error may quote the script, and must not pass for the code, which other sites learn.
    if (this.error.code !== undefined || line.trim() === '') return
    if (line.startsWith('{')) this.#readWarning(line)
    else
      this.error = {
        code: errorCode.exec(line)?.[0],
        message: printable(line, maxMessageLength),
      }
  }

  #readWarning(line: string): void {
    const restart = decodeJson(line, restartLineSchema)
    if (restart === undefined) return
    const { code, msg, restartsInMs } = restart
    // The pause grows with each failure, and returns to its first length once the script has trained a round.
    this.#firstPauseMs ??= restartsInMs
    const earlier = restartsInMs > this.#firstPauseMs ? (this.scriptFailure?.failuresInARow ?? 0) : 0
    this.scriptFailure = { code, message: printable(msg, maxMessageLength), failuresInARow: earlier + 1 }
  }
}
