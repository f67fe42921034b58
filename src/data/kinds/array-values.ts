/** Reads all numbers of an array once, to find their range and the rows with NaN or infinity. */
import { printable } from '../../util/coded-error.ts'
import type { DataSettings } from '../data-settings.ts'
import type { Finding } from '../findings.ts'
import type { ArrayFile } from '../formats/array-file.ts'
import { float32Of } from '../formats/elements.ts'
import { ignoredTarget } from '../metrics.ts'
import { isFirstReading } from '../reading.ts'
import { elementsPerSample, type ValueRange } from '../samples.ts'

export interface ArrayValues {
  /** The range of the finite numbers, except -100. */
  readonly range: ValueRange
  /** The number of rows with a number that is not finite as float32. */
  readonly badRows: number
  /** The index of the first such row. */
  readonly firstBadRow: number | undefined
}

/** `valuesInChunks` reads about this many bytes at a time. */
const chunkBytes = 2 ** 24

/** Yields all numbers of an array, as `length` whole rows from the row `start`. */
export async function* valuesInChunks(
  array: ArrayFile,
): AsyncGenerator<
  { readonly start: number; readonly length: number; readonly values: Float32Array },
  void,
  undefined
> {
  const [rows = 0, ...shape] = array.shape
  const chunkRows = Math.max(
    1,
    Math.floor(chunkBytes / Math.max(1, elementsPerSample({ shape }) * array.format.bytes)),
  )
  for (let start = 0; start < rows; start += chunkRows) {
    const length = Math.min(chunkRows, rows - start)
    const bytes = await array.readRows(Uint32Array.from({ length }, (_, i) => start + i))
    yield { start, length, values: float32Of(bytes, array.format) }
  }
}

/** @param array an array of numbers, not of texts */
export async function scanValues(array: ArrayFile): Promise<ArrayValues> {
  const width = elementsPerSample({ shape: array.shape.slice(1) })
  const range = { lowest: Number.POSITIVE_INFINITY, highest: Number.NEGATIVE_INFINITY, isWhole: true }
  let badRows = 0
  let firstBadRow: number | undefined
  for await (const { start, length, values } of valuesInChunks(array))
    for (let row = 0; row < length; row++)
      if (!widen(range, values.subarray(row * width, (row + 1) * width))) {
        badRows += 1
        firstBadRow ??= start + row
      }
  return { range, badRows, firstBadRow }
}

/** Widens `range` to include `values`. Returns whether all values are finite. */
function widen(range: { lowest: number; highest: number; isWhole: boolean }, values: Float32Array): boolean {
  let isAllFinite = true
  for (let i = 0; i < values.length; i++) {
    const value = values[i] ?? 0
    if (!Number.isFinite(value)) isAllFinite = false
    else if (value !== ignoredTarget) {
      if (value < range.lowest) range.lowest = value
      if (value > range.highest) range.highest = value
      if (range.isWhole && !Number.isInteger(value)) range.isWhole = false
    }
  }
  return isAllFinite
}

/** Returns the smallest range that includes both ranges. */
export function joinRanges(a: ValueRange, b: ValueRange = a): ValueRange {
  return {
    lowest: Math.min(a.lowest, b.lowest),
    highest: Math.max(a.highest, b.highest),
    isWhole: a.isWhole && b.isWhole,
  }
}

/** Reports NaN and infinity in an array. A swarm of the first reading may have trained with them, and must go on. */
export function notFiniteFindings(
  { name, shape }: ArrayFile,
  values: ArrayValues | undefined,
  settings: DataSettings,
): Finding[] {
  if (values?.firstBadRow === undefined) return []
  const array = printable(name, 80)
  const text = `The array "${array}" has NaN or infinity in ${values.badRows} of ${shape[0]} samples, first in ${array}[${values.firstBadRow}]. A model cannot learn from them: remove these samples, or replace the values.`
  return [{ level: isFirstReading(settings) ? 'warning' : 'error', text }]
}

/** Reports targets that do not look like the labels or masks for which `data.predict` asks. */
export function targetFindings({ name }: ArrayFile, range: ValueRange, { predict }: DataSettings): Finding[] {
  if (predict !== 'class') return []
  const array = `The array "${printable(name, 80)}"`
  if (range.lowest > range.highest) {
    const text = `${array} has no known label, so nothing is learned or measured from it. Store -100 only where a label is unknown.`
    return [{ level: 'warning', text }]
  }
  if (!range.isWhole) {
    const text = `${array} has fractions, so its values are not classes. Set data.predict to number, or training.loss to bce-logits for probabilities.`
    return [{ level: 'warning', text }]
  }
  if (range.highest !== 255) return []
  const text = `${array} goes up to 255. If it holds masks, number their classes 0, 1, 2 and so on, and store -100 where the class is unknown.`
  return [{ level: 'warning', text }]
}

/** With the usual learning rates, training stalls or diverges on values beyond this. */
const maxRawValue = 15

/** Reports large values that reach the model as they are. With `data.normalise: none`, the user has asked for that. */
export function scaleFindings(
  { name }: ArrayFile,
  { lowest, highest }: ValueRange,
  { normalise }: DataSettings,
): Finding[] {
  if (normalise === 'arrays' || normalise === 'none' || Math.max(highest, -lowest) <= maxRawValue) return []
  const textWith = (values: string) =>
    `The array "${printable(name, 80)}" has ${values}, and is not scaled. Unless the model was made for this scale, it may learn nothing or diverge. Scale the values to about 1, or set data.normalise to arrays if the swarm is not private.`
  const range = [lowest, highest].map((value) => Number(value.toPrecision(3))).join(' to ')
  return [{ level: 'warning', text: textWith(`values from ${range}`), redacted: textWith('large values') }]
}
