/** Recognises a code such as -999 for a missing value in an array that is a table: one row of numbers for each sample. */
import { type Finding, inQuotes, refusalFinding } from '../findings.ts'
import type { ArrayFile } from '../formats/array-file.ts'
import { MissingCodes } from '../tables/missing-codes.ts'
import { valuesInChunks } from './array-values.ts'

/** An array may hold signals, counts or padding, which reach the other codes of tables. */
const codes = new Set([-999, -9999, -99_999, -999_999])
const highestCode = Math.max(...codes)

/** Only this many of the columns that have such a number are examined. */
const maxColumns = 1000

/** @param array an array of numbers, not of texts */
export async function missingCodeFindings(array: ArrayFile): Promise<Finding[]> {
  const [, width, ...more] = array.shape
  if (width === undefined || more.length > 0) return []

  const columns = new Map<number, MissingCodes>()
  for await (const { values } of valuesInChunks(array))
    for (let i = 0; i < values.length; i++) {
      const value = values[i] as number
      if (value <= highestCode && codes.has(value) && columns.size < maxColumns)
        columns.set(i % width, new MissingCodes())
    }
  if (columns.size === 0) return []

  for await (const { values } of valuesInChunks(array))
    for (const [column, seen] of columns)
      for (let i = column; i < values.length; i += width)
        if (Number.isFinite(values[i])) seen.add(values[i] as number)

  for (const [column, seen] of columns) {
    const code = seen.found.find((one) => codes.has(one))
    if (code === undefined) continue
    const text = `The array ${inQuotes(array.name)} has ${code} in its column ${column}, far from the other numbers there. If that stands for a missing value, replace it, as by the column's mean, or save the samples as a table with empty cells. If it is a measurement, store it as ${code}.1.`
    return [refusalFinding(text)]
  }
  return []
}
