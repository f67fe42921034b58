/** The file of finished runs, with one line of JSON for each. Several commands may append to it at once. */
import { createHash } from 'node:crypto'
import { appendFile, readFile } from 'node:fs/promises'
import type { Outcome } from './task.ts'

export interface RunKey {
  readonly task: string
  /** The digest of the resolved settings. Methods with equal settings share their runs. */
  readonly settings: string
  readonly seed: number
  readonly attack: string
  /** The digest of an attack's file. */
  readonly source?: string
}

export interface Finished extends RunKey, Omit<Outcome, 'scriptSeconds'> {
  /** For people. The method that asked for the run. */
  readonly method: string
  readonly cpuSeconds: number
}

/** The order of an object's fields does not matter. */
export function digestOf(value: unknown): string {
  const sorted = (_: string, inner: unknown) =>
    typeof inner === 'object' && inner !== null && !Array.isArray(inner)
      ? Object.fromEntries(Object.entries(inner).sort(([a], [b]) => (a < b ? -1 : 1)))
      : inner
  const content = value instanceof Float32Array ? value : JSON.stringify(value, sorted)
  return createHash('sha256').update(content).digest('hex').slice(0, 16)
}

const idOf = ({ task, settings, seed, attack }: RunKey) => JSON.stringify([task, settings, seed, attack])

export class Journal {
  readonly #path: string
  /** A later line replaces an earlier one of the same run. */
  readonly #runs = new Map<string, Finished>()
  #endsWithinLine = false

  private constructor(path: string) {
    this.#path = path
  }

  static async open(path: string): Promise<Journal> {
    const journal = new Journal(path)
    await appendFile(path, '')
    const text = await readFile(path, 'utf8')
    journal.#endsWithinLine = text !== '' && !text.endsWith('\n')
    for (const [i, line] of text.split('\n').entries()) {
      const run = parseLine(line)
      if (run !== undefined) journal.#runs.set(idOf(run), run)
      else if (line !== '') console.error(`Line ${i + 1} of ${path} is no finished run, and is ignored.`)
    }
    return journal
  }

  has(key: RunKey): boolean {
    const run = this.#runs.get(idOf(key))
    return run !== undefined && run.source === key.source
  }

  runs(): Finished[] {
    return [...this.#runs.values()]
  }

  async add(run: Finished): Promise<void> {
    await appendFile(this.#path, `${this.#endsWithinLine ? '\n' : ''}${JSON.stringify(run)}\n`)
    this.#endsWithinLine = false
    this.#runs.set(idOf(run), run)
  }
}

/** A command that was killed may have left half a line. */
function parseLine(line: string): Finished | undefined {
  try {
    const run = JSON.parse(line)
    return Array.isArray(run.curve) && Array.isArray(run.attackers) && 'score' in run ? run : undefined
  } catch {
    return undefined
  }
}
