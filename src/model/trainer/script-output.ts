/** Passes on what a training script prints, and remembers the line that best explains a crash. */
import type { Readable } from 'node:stream'
import { printable } from '../../util/coded-error.ts'
import { withoutCredentials } from '../../util/credentials.ts'
import { splitLines } from './messages.ts'

const maxLineLength = 4096

/**
 * The last line of a traceback, such as `ValueError: ...`. Under torchrun it starts with the rank: `[rank1]: `. Node.js
 * adds a code, as in `Error [ERR_MODULE_NOT_FOUND]: ...`, and brackets an error that has no stack.
 */
const exceptionPattern = /^(?:\[rank\d+\]: |\[)?[\w.]*(?:Error|Exception|Aborted)\b(?: \[\w+\])?(?::|$)/

/** An exception explains a crash only if few lines follow it, such as the summary that torchrun prints. */
const maxLinesAfterException = 100

export class ScriptOutput {
  readonly #onLine: (line: string) => void
  #last = ''
  #exception = ''
  #linesAfterException = 0

  constructor(onLine: (line: string) => void) {
    this.#onLine = onLine
  }

  /** The script's last exception if it is recent, and otherwise its last line. */
  get cause(): string {
    return (this.#linesAfterException <= maxLinesAfterException && this.#exception) || this.#last
  }

  read(stream: Readable | null): void {
    stream?.setEncoding('utf8').on('data', splitLines(maxLineLength, this.#take))
  }

  readonly #take = (text: string) => {
    // A progress bar redraws its line after each carriage return.
    const drawn = text.split('\r').findLast((part) => part.trim() !== '')
    if (drawn === undefined) return
    const line = withoutCredentials(drawn).replaceAll('\t', ' ')
    this.#last = line
    this.#linesAfterException += 1
    // torchrun reports the failure of a rank with an exception of its own.
    if (exceptionPattern.test(line) && !line.includes('ChildFailedError')) {
      this.#exception = line
      this.#linesAfterException = 0
    }
    this.#onLine(printable(line, maxLineLength))
  }
}
