/** Recognises numbers that stand for a missing value, as -999 does among ages. */
import { type Finding, inQuotes, refusalFinding } from '../findings.ts'

const nines = Array.from({ length: 14 }, (_, i) => 10 ** (i + 2) - 1)
/** Surveys tell "refused" from "unknown" by the first ones, and instruments write the others. */
const otherCodes = [777, 7777, 888, 8888, 997, 9997, 998, 9998, 999.9, 999.99, 9999.9, 9999.99]
const codes = new Set([-9, -32_768, ...[...nines, ...otherCodes].flatMap((code) => [code, -code])])

const nearby = (code: number): string => `${code}${Number.isInteger(code) ? '.' : ''}01`

/** -1 counts as a code if measurements would leave its gap less often than once in this many columns. */
const leastOdds = 1000

export class MissingCodes {
  readonly #codes = new Set<number>()
  #minusOnes = 0
  #lowest = Number.POSITIVE_INFINITY
  #highest = Number.NEGATIVE_INFINITY
  /** Whether a number lies between the quarters, as 0.7 does. */
  #hasTenths = false
  /** Whether a number has more decimals than an instrument writes. A logarithm can leave a gap above -1. */
  #isComputed = false

  add(number: number): void {
    if (number === -1) this.#minusOnes += 1
    else if (codes.has(number)) this.#codes.add(number)
    else {
      this.#lowest = Math.min(this.#lowest, number)
      this.#highest = Math.max(this.#highest, number)
      this.#hasTenths ||= !Number.isInteger(4 * number)
      this.#isComputed ||= Math.round(1000 * number) / 1000 !== number
    }
  }

  /** Refuses the codes that lie far from all other numbers of the column, or are its only negative ones. */
  findings(column: string): Finding[] {
    const isCode = this.#isMinusOneCode()
    const ordinary = this.#minusOnes > 0 && !isCode ? [-1] : []
    const [lowest, highest] = [Math.min(this.#lowest, ...ordinary), Math.max(this.#highest, ...ordinary)]
    const far = [...this.#codes, ...(isCode ? [-1] : [])].filter(
      (code) => (code < 0 && lowest >= 0) || isFar(code, lowest, highest),
    )
    const [first] = far
    if (first === undefined || !(lowest < highest)) return []
    return [
      refusalFinding(
        `${inQuotes(column)} has ${far.join(' and ')}, and its other numbers lie between ${lowest} and ${highest}. If that stands for a missing value, leave the cells empty. If it is a measurement, write it as ${nearby(first)}.`,
      ),
    ]
  }

  /**
   * Many scales reach -1, so it is a code only if a gap separates it from the other numbers. Measurements that fall into
   * a gap of g steps all hit its lowest step with a probability of at most 1/g each.
   */
  #isMinusOneCode(): boolean {
    const [lowest, highest] = [this.#lowest, this.#highest]
    // Numbers up to 1 may have been scaled to the range from -1 to 1.
    if (this.#minusOnes === 0 || lowest < 0 || highest <= 1 || lowest >= highest) return false
    const stepsPerUnit = this.#hasTenths && !this.#isComputed ? 10 : 1
    const steps = Math.floor(stepsPerUnit * (lowest + 1))
    return steps ** this.#minusOnes >= leastOdds || (steps >= 10 && isFar(-1, lowest, highest))
  }
}

function isFar(code: number, lowest: number, highest: number): boolean {
  const reach = 2 * (highest - lowest)
  return code < lowest - reach || code > highest + reach
}
