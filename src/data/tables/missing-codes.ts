/** Recognises numbers that stand for a missing value, as -999 does among ages. */
import { type Finding, inQuotes, refusalFinding } from '../findings.ts'
import type { Moments } from '../shared-facts.ts'
import { numberOf } from '../values/table-reader.ts'

const nines = Array.from({ length: 14 }, (_, i) => 10 ** (i + 2) - 1)
/** Surveys tell "refused" from "unknown" by the first ones, and instruments write the others. */
const otherCodes = [777, 7777, 888, 8888, 997, 9997, 998, 9998, 999.9, 999.99, 9999.9, 9999.99]
const codes = new Set([-9, -32_768, ...[...nines, ...otherCodes].flatMap((code) => [code, -code])])
const smallestCode = Math.min(...Array.from(codes, Math.abs))

/** Returns a number that is as good as `code`, but is none. */
export const nearby = (code: number): string => `${code}${Number.isInteger(code) ? '.' : ''}01`

/** -1 counts as a code if measurements would leave its gap less often than once in this many columns. */
const leastOdds = 1000

/**
 * Distances from the mean of the training data, in standard deviations. Laboratory values have long upper tails, so a
 * positive code must lie about as far out as in the training data, which is twice their range.
 */
const [unusual, farNegative, farPositive] = [3, 6, 15]

/** Fewer new rows do not show the range of a column. */
const leastNewRows = 30

export class MissingCodes {
  readonly #codes = new Set<number>()
  #count = 0
  #minusOnes = 0
  #lowest = Number.POSITIVE_INFINITY
  #highest = Number.NEGATIVE_INFINITY
  /** Whether a number lies between the quarters, as 0.7 does. */
  #hasTenths = false
  /** Whether a number has more decimals than an instrument writes. A logarithm can leave a gap above -1. */
  #isComputed = false

  add(number: number): void {
    this.#count += 1
    if (number === -1) this.#minusOnes += 1
    else if (Math.abs(number) >= smallestCode && codes.has(number)) this.#codes.add(number)
    else {
      this.#lowest = Math.min(this.#lowest, number)
      this.#highest = Math.max(this.#highest, number)
      this.#hasTenths ||= !Number.isInteger(4 * number)
      this.#isComputed ||= Math.abs(1000 * number - Math.round(1000 * number)) > 1e-6
    }
  }

  /** The codes that lie far from all other numbers of the column, or are its only negative ones. */
  get found(): number[] {
    const { lowest, highest } = this.#range()
    if (!(lowest < highest)) return []
    return [...this.#codes, ...(this.#isMinusOneCode() ? [-1] : [])].filter(
      (code) => (code < 0 && lowest >= 0) || isFar(code, lowest, highest),
    )
  }

  /** Returns a code among new data, which may be a single row. So the moments of the training data decide. */
  foundBeside({ mean, deviation }: Moments): number | undefined {
    const distanceOf = (code: number) => Math.abs(code - mean) / deviation
    const isUnheardOf = (code: number) =>
      deviation > 0 && distanceOf(code) > (code < 0 ? farNegative : farPositive)
    const ofColumn = this.#count >= leastNewRows ? this.found : []
    return [...this.#codes].find(isUnheardOf) ?? ofColumn.find((code) => distanceOf(code) > unusual)
  }

  /** The range of the numbers that are no codes. */
  #range(): { readonly lowest: number; readonly highest: number } {
    const ordinary = this.#minusOnes > 0 && !this.#isMinusOneCode() ? [-1] : []
    return { lowest: Math.min(this.#lowest, ...ordinary), highest: Math.max(this.#highest, ...ordinary) }
  }

  findings(column: string): Finding[] {
    const [far, { lowest, highest }] = [this.found, this.#range()]
    const [first] = far
    if (first === undefined) return []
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

/** Refuses a class such as -999 beside 0 and 1. The class -1 is too usual for that. */
export function findingsOfCodedClasses(target: string, classes: Iterable<string>): Finding[] {
  const seen = new MissingCodes()
  const numbers = Array.from(classes, numberOf)
  for (const number of numbers) if (number !== undefined) seen.add(number)
  // Beside words alone, a code is as far out as beside 0 and 1.
  if (numbers.filter((number) => number !== undefined).length === 1 && numbers.length > 2)
    for (const number of [0, 1]) seen.add(number)
  const code = seen.found.find((one) => one !== -1)
  if (code === undefined) return []
  return [
    refusalFinding(
      `${inQuotes(target)} has the class ${code}, far from its other classes. If that stands for a missing value, leave the cells empty, or remove those samples. If it is a class, give it a name.`,
    ),
  ]
}

function isFar(code: number, lowest: number, highest: number): boolean {
  const reach = 2 * (highest - lowest)
  return code < lowest - reach || code > highest + reach
}
