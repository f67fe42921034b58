/** Recognises numbers that stand for a missing value, as -999 does among ages. */
import { type Finding, inQuotes, refusalFinding } from '../findings.ts'

const isCode = (number: number): boolean =>
  Number.isInteger(number) && (number <= -9 || number >= 99) && /^-?9+$/.test(`${number}`)

export class MissingCodes {
  readonly #codes = new Set<number>()
  #lowest = Number.POSITIVE_INFINITY
  #highest = Number.NEGATIVE_INFINITY

  add(number: number): void {
    if (isCode(number)) this.#codes.add(number)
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
    if (far.length === 0 || !(lowest < highest)) return []
    return [
      refusalFinding(
        `${inQuotes(column)} has ${far.join(' and ')}, and its other numbers lie between ${lowest} and ${highest}. If that stands for a missing value, leave the cells empty. If it is a measurement, write it as ${far[0]}.01.`,
      ),
    ]
  }
}
