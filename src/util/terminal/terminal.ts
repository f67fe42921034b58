/** Terminal output: tables, lines that are rewritten in place, and the handling of slow or closed pipes. */
import { commandError } from '../command-errors.ts'

export interface Output {
  readonly isTTY?: boolean
  readonly columns?: number | undefined
  write(text: string): unknown
}

export class Screen {
  readonly #output: Output
  #live: readonly string[] = []

  constructor(output: Output) {
    this.#output = output
  }

  /** Whether lines can be rewritten. */
  get isLive(): boolean {
    return this.#output.isTTY === true
  }

  /** Prints a permanent line above the temporary lines that `show` displays. */
  print(line: string): void {
    this.#erase()
    this.#output.write(`${line}\n`)
    this.#draw()
  }

  /** Displays temporary lines, replacing those of the previous call. Does nothing if the output is not a terminal. */
  show(lines: readonly string[]): void {
    if (!this.isLive) return
    this.#erase()
    this.#live = lines.map((line) => shorten(line, (this.#output.columns || 80) - 1))
    this.#draw()
  }

  /** Keeps the temporary lines from the last `show` on the screen. Later output goes below them. */
  settle(): void {
    this.#live = []
  }

  #erase(): void {
    // Go up to the first live line, and clear from there.
    if (this.#live.length > 0) this.#output.write(`\x1b[${this.#live.length}F\x1b[J`)
  }

  #draw(): void {
    if (this.#live.length > 0) this.#output.write(`${this.#live.join('\n')}\n`)
  }
}

/**
 * Cuts `text` to at most `width` characters, and marks the cut. It keeps words whole, because half a number reads as
 * another number. Only a first word that is too long is split.
 */
export function shorten(text: string, width: number): string {
  if (text.length <= width) return text
  const mark = '...'
  const room = Math.max(0, width - mark.length)
  const lastSpace = text.lastIndexOf(' ', room - 1)
  return `${text.slice(0, lastSpace > 0 ? lastSpace + 1 : room)}${mark}`.slice(0, width)
}

/** Begins the first line with `label`, and indents the others as far. */
export function underLabel(label: string, lines: readonly string[]): string[] {
  return lines.map((line, i) => (i === 0 ? label : ' '.repeat(label.length)) + line)
}

/** Maximum number of bytes that `LossyOutput` keeps for a slow reader. */
const maxWaitingBytes = 1 << 20

export interface LossyStream extends Omit<Output, 'write'> {
  readonly writableLength: number
  write(text: string, callback: (error?: Error | null) => void): unknown
}

/** An output that drops text rather than block the peer: when the disk is full, or a pipe is slow or closed. */
export class LossyOutput implements Output {
  readonly #stream: LossyStream
  readonly #onRecovered: (lost: number) => void
  #lost = 0

  /**
   * @param onRecovered called when a write succeeds again after output was dropped, with the number of dropped writes
   */
  constructor(stream: LossyStream, onRecovered: (lost: number) => void = () => {}) {
    this.#stream = stream
    this.#onRecovered = onRecovered
  }

  get isTTY(): boolean {
    return this.#stream.isTTY === true
  }

  get columns(): number | undefined {
    return this.#stream.columns
  }

  write(text: string): void {
    if (this.#stream.writableLength > maxWaitingBytes) {
      this.#lost++
      return
    }
    this.#stream.write(text, (error) => {
      if (error) this.#lost++
      else if (this.#lost > 0) {
        const lost = this.#lost
        this.#lost = 0
        this.#onRecovered(lost)
      }
    })
  }
}

interface OutputStream {
  on(event: 'error', listener: (error: NodeJS.ErrnoException) => void): unknown
  write(text: string, callback: () => void): unknown
}

/**
 * Error codes of writes after the reader has ended: EPIPE for the first write, ERR_STREAM_DESTROYED for later writes.
 */
const gone = new Set(['EPIPE', 'ERR_STREAM_DESTROYED'])

/**
 * Calls `onFailed(error)` when a write fails. `error` is undefined if the reading program has merely closed the pipe,
 * as `head` does.
 */
export function onOutputFailure(
  streams: readonly Pick<OutputStream, 'on'>[],
  onFailed: (error: Error | undefined) => void,
): void {
  for (const stream of streams)
    stream.on('error', (cause) => {
      if (gone.has(cause.code ?? '')) return onFailed(undefined)
      onFailed(
        commandError({ code: 'COMMAND_NOT_WRITTEN', file: 'the output', reason: cause.message }, { cause }),
      )
    })
}

/**
 * Resolves when the streams have written everything or have failed. Call this before `process.exit`, which would
 * otherwise lose output: a pipe buffers only 64 KiB, and the rest must wait for the reader.
 */
export async function flushOutput(streams: readonly Pick<OutputStream, 'write'>[]): Promise<void> {
  await Promise.all(streams.map((stream) => new Promise<void>((resolve) => stream.write('', resolve))))
  // Errors are reported in a later turn of the event loop.
  await new Promise((resolve) => setImmediate(resolve))
}
