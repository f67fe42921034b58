/** Recognises numbers that stand for a missing value, as -999 does among ages. */
import { type Finding, inQuotes, refusalFinding } from '../findings.ts'

const nines = Array.from({ length: 14 }, (_, i) => 10 ** (i + 2) - 1)
/** Surveys tell "refused" from "unknown" by the first ones, and instruments write the others. */
const otherCodes = [777, 7777, 888, 8888, 997, 9997, 998, 9998, 999.9, 999.99, 9999.9, 9999.99]
const codes = new Set([-9, -32_768, ...[...nines, ...otherCodes].flatMap((code) => [code, -code])])

const nearby = (code: number): string => `${code}${Number.isInteger(code) ? '.' : ''}01`

export class MissingCodes {
  readonly #codes = new Set<number>()
  #lowest = Number.POSITIVE_INFINITY
  #highest = Number.NEGATIVE_INFINITY

  add(number: number): void {
    if (codes.has(number)) this.#codes.add(number)
    else {
      this.#lowest = Math.min(this.#lowest, number)
      this.#highest = Math.max(this.#highest, number)
    }
  }

  /** Refuses the codes that lie far from all other numbers of the column, or are its only negative ones. */
  findings(column: string): Finding[] {
    const [lowest, highest] = [this.#lowest, this.#highest]
    const reach = 2 * (highest - lowest)
    const far = [...this.#codes].filter(
      (code) => (code < 0 && lowest >= 0) || code < lowest - reach || code > highest + reach,
    )
    const [first] = far
    if (first === undefined || !(lowest < highest)) return []
    return [
      refusalFinding(
        `${inQuotes(column)} has ${far.join(' and ')}, and its other numbers lie between ${lowest} and ${highest}. If that stands for a missing value, leave the cells empty. If it is a measurement, write it as ${nearby(first)}.`,
      ),
    ]
  }
}
