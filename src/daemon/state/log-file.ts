/** The log in a state directory. When the file is full, it replaces the previous one, and a new file begins. */
import { appendFileSync, renameSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { medoidVersion } from './format.ts'

/** The size at which a log file is full. */
export const maxLogBytes = 2_000_000

/** The number of lines that are kept until the state directory is known. */
const maxEarlyLines = 1000

/** The log files of a state directory, the older one first. */
export const logPaths = (data: string) => [join(data, 'medoid.log.1'), join(data, 'medoid.log')] as const

export const versionText = (): string =>
  `medoid ${medoidVersion()}, Node.js ${process.versions.node}, ${process.platform} ${process.arch}`

/** Blanks the script's command in the `join` lines of a log, because any of its words may be a password. */
export const withoutTrainer = (lines: string): string =>
  lines.replace(/^(\S+ info +join .*? --trainer ).*/gm, '$1(blanked)')

/** Writes at once, so that the lines before a crash are on disk. Never throws: a run matters more than its log. */
export class LogFile {
  readonly #onFailure: (reason: string) => void
  #early: string[] = []
  #data: string | undefined
  #needsVersion = true
  #hasFailed = false

  /** @param onFailure called for the first line that is lost */
  constructor(onFailure: (reason: string) => void) {
    this.#onFailure = onFailure
  }

  open(data: string): void {
    this.#data = data
    for (const line of this.#early.splice(0)) this.write(line)
  }

  /** @param line starts with its time and a space */
  readonly write = (line: string): void => {
    if (this.#data === undefined) {
      if (this.#early.push(line) > maxEarlyLines) this.#early.shift()
      return
    }
    const [previous, path] = logPaths(this.#data)
    try {
      const size = statSync(path, { throwIfNoEntry: false })?.size ?? 0
      if (size >= maxLogBytes) renameSync(path, previous)
      const isFirst = this.#needsVersion || size === 0 || size >= maxLogBytes
      const version = isFirst ? `${line.split(' ', 1)[0]} info  ${versionText()}\n` : ''
      appendFileSync(path, `${version}${withoutTrainer(line)}\n`, { mode: 0o600 })
      this.#needsVersion = false
    } catch (error) {
      if (this.#hasFailed) return
      this.#hasFailed = true
      this.#onFailure((error as Error).message)
    }
  }
}
