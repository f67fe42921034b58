/** Advice on a target's classes. All members read the swarm's settings, and its record has them, so no advice may put single records' values there. */

import { defaultMinCount } from '../../util/default-min-count.ts'
import type { DataSettings } from '../data-settings.ts'
import { inQuotes } from '../findings.ts'

/** Grades and scores, which can be classes, rarely have more levels. */
const maxLevels = 12

export const publicClassesAdvice =
  'Anybody can read data.classes, so list there only classes from a public source, such as a code book.'

/** Returns the advice for a target whose classes are many numbers, most of them rare. Otherwise returns undefined. */
export function numericTargetAdvice(
  { kind, target }: DataSettings,
  classes: ReadonlyMap<string, number>,
): string | undefined {
  if (kind !== 'table') return undefined
  const rareNumbers = [...classes].filter(
    ([name, samples]) => samples < defaultMinCount && Number.isFinite(Number(name)),
  )
  if (classes.size <= maxLevels || 2 * rareNumbers.length <= classes.size) return undefined
  return `${inQuotes(target)} has ${classes.size} different values, and each counts as a class. To predict a quantity, set data.predict to number.`
}
