/** Turns the cells of a column into the model's inputs, and keeps count of the values that could not be used. */
import { Examples, inQuotes } from '../findings.ts'
import type { Reading } from '../reading.ts'
import type { Moments } from '../shared-facts.ts'
import { isDash, isPlaceholder } from '../values/missing.ts'
import { isDecorated, numberReader, UnitsSeen } from '../values/numbers.ts'
import { nameMatcher } from '../values/spelling.ts'
import { type Cell, textOf } from '../values/table-reader.ts'

export interface CellEncoder {
  encode(cell: Cell): number
  /** Describes the values that were replaced among the cells so far, which came from `file`. */
  warnings(file: string): string[]
}

const countOf = (count: number) => (count === 1 ? '1 row' : `${count} rows`)

/** A number this many standard deviations from the mean probably has another unit, or another decimal mark. */
const farDeviations = 100

/** A missing or invalid number becomes the mean. */
export function numberEncoder(column: string, { mean, deviation }: Moments, reading: Reading): CellEncoder {
  const numberIn = numberReader(reading)
  const [odd, decorated, far] = [new Examples(), new Examples(), new Examples()]
  // These moments stand for numbers that are not scaled.
  const limit = mean === 0 && deviation === 1 ? Number.POSITIVE_INFINITY : farDeviations * deviation
  const units = new UnitsSeen()
  let missing = 0
  return {
    encode(cell) {
      const number = numberIn(cell)
      if (number !== undefined && isDecorated(cell)) {
        decorated.add(cell)
        units.add(cell)
      }
      if (number !== undefined && Math.abs(number - mean) > limit) far.add(textOf(cell))
      if (number !== undefined) return (number - mean) / deviation
      if (cell === undefined || isPlaceholder(textOf(cell))) missing += 1
      else odd.add(textOf(cell))
      return 0
    },
    warnings: (file) =>
      [
        missing > 0 && `is missing in ${countOf(missing)} of ${file}, and replaced by the mean.`,
        odd.count > 0 &&
          `is not a number in ${countOf(odd.count)} of ${file} (${odd.text}), and replaced by the mean.`,
        decorated.count > 0 &&
          `has a bound or a unit in ${countOf(decorated.count)} of ${file} (${decorated.text}), and counts as the bare number.`,
        units.areMixed &&
          `has different units in ${file} (${units.text}), which are not converted. Convert them to the unit of the training data.`,
        far.count > 0 &&
          `is far from its mean of ${Number(mean.toPrecision(4))} in ${countOf(far.count)} of ${file} (read as ${far.text}). Check its unit, and set data.decimal if a comma is its decimal mark.`,
      ].flatMap((text) => (text ? [`${inQuotes(column)} ${text}`] : [])),
  }
}

/** Known categories are numbered from 1. A missing or unknown one is 0. */
export function categoryEncoder(column: string, terms: readonly string[], reading: Reading): CellEncoder {
  const find = nameMatcher(terms, reading)
  const positions = new Map(terms.map((term, i) => [term, i + 1]))
  const unknown = new Examples()
  let missing = 0
  return {
    encode(cell) {
      const term = cell === undefined ? undefined : find(textOf(cell))
      if (term !== undefined) return positions.get(term) ?? 0
      if (cell === undefined || isDash(textOf(cell))) missing += 1
      else unknown.add(textOf(cell))
      return 0
    },
    warnings: (file) =>
      [
        missing > 0 && `is missing in ${countOf(missing)} of ${file}, and counts as unknown.`,
        unknown.count > 0 &&
          `has a category that the model does not know in ${countOf(unknown.count)} of ${file} (${unknown.text}), and counts as unknown.`,
      ].flatMap((text) => (text ? [`${inQuotes(column)} ${text}`] : [])),
  }
}
