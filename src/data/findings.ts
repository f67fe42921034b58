/** The findings of a check of data, and helpers to word them. */
import { printable } from '../util/coded-error.ts'

export interface Finding {
  /** `error`: training on these data is impossible. */
  readonly level: 'error' | 'warning'
  /** The problem, and what to do about it. */
  readonly text: string
  /** The text without cells, ids and file names. A private member logs only findings that have it. */
  readonly redacted?: string
  /** Whether training would be possible, but give a wrong result. A member that was admitted earlier only warns. */
  readonly isRefusal?: true
}

export const warningFinding = (text: string): Finding => ({ level: 'warning', text })
export const errorFinding = (text: string): Finding => ({ level: 'error', text })
export const refusalFinding = (text: string): Finding => ({ level: 'error', text, isRefusal: true })

/** Returns `finding` with the text that a private member logs. By default, its own text quotes no record. */
export const loggable = (finding: Finding, redacted = finding.text): Finding => ({ ...finding, redacted })

/** Maximum number of files, classes or values that a finding lists by name. */
export const maxListed = 5

export function listSome(names: readonly string[]): string {
  const more = names.length > maxListed ? `, and ${names.length - maxListed} more` : ''
  return `${names
    .slice(0, maxListed)
    .map((name) => printable(name))
    .join(', ')}${more}`
}

/** Returns a value or a column's name, fit to be printed in a message. */
export const inQuotes = (text: string): string => `"${printable(text, 80)}"`

/** Counts occurrences, and keeps the first few different values as examples. */
export class Examples {
  count = 0
  readonly #values = new Set<string>()

  add(value: string, times = 1): void {
    this.count += times
    if (this.#values.size <= maxListed) this.#values.add(value)
  }

  get text(): string {
    const listed = [...this.#values].slice(0, maxListed).map(inQuotes).join(', ')
    return this.#values.size > maxListed ? `${listed} and others` : listed
  }
}
