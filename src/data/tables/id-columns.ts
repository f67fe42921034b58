/** Recognises the columns that name rows or patients. */
import type { DataSettings } from '../data-settings.ts'
import { type Finding, inQuotes, warningFinding } from '../findings.ts'
import { manyValues } from './column-kind.ts'

const counterName = /^(?:index|level_0|row|row[_ ]?(?:no|num|number)|#|nr\.?)$/i

/** Whether a column with this name usually has the ids of patients. */
export const namesPersons = (column: string): boolean =>
  /patient|subject|participant|person|^mrn$|^(?:p|case[_ ]?)id$/i.test(column) &&
  /^[a-z]+$|id|n[or]\b|num|code|name/i.test(column)

/**
 * Whether a column of whole numbers only tells the rows apart.
 *
 * @param counts how often each number occurs
 */
export function numbersRows(column: string, counts: ReadonlyMap<string, number>, isRising: boolean): boolean {
  if (counts.size < manyValues || [...counts.values()].some((count) => count > 1)) return false
  const isId = namesPersons(column) || /(?:^|[-_. ])id$/i.test(column) || /\p{Ll}I[dD]$/u.test(column)
  return isId || (isRising && counterName.test(column))
}

/** Warns if a column of patient ids has several rows for a patient, and `data.group` is not set. */
export function findingsOfPersons(
  column: string,
  counts: ReadonlyMap<string, number>,
  { group, holdout, target }: DataSettings,
): Finding[] {
  if (group !== undefined || holdout === 0 || column === target || !namesPersons(column)) return []
  if (counts.size < manyValues || [...counts.values()].every((count) => count === 1)) return []
  return [
    warningFinding(
      `${inQuotes(column)} repeats its values. If it names patients, set data.group to it: otherwise a patient's rows are both trained and tested on, and results look better than they are.`,
    ),
  ]
}
