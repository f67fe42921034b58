/** Tells a member where the common means and deviations do not bring its values to an ordinary size. */
import { inQuotes, listSome } from '../findings.ts'
import { isUnreported, type Moments } from './common-moments.ts'

/** Training stalls or diverges on standardised values whose root mean square is larger. */
const maxTypicalSize = 10

export interface ScaledColumn {
  readonly name: string
  /** Undefined if this member has no values. */
  readonly own: Moments | undefined
  readonly common: Moments
}

/** Returns the root mean square of this member's standardised values. */
function typicalSize({ own, common }: ScaledColumn): number {
  if (own === undefined || (own.mean === 0 && own.deviation === 0)) return 0
  return Math.hypot(own.mean - common.mean, own.deviation) / (common.deviation || 1)
}

/** @param hasSpread whether the common deviations include the spread between members */
export function scaleWarnings(columns: readonly ScaledColumn[], hasSpread: boolean): string[] {
  const namesOf = (some: readonly ScaledColumn[]) => listSome(some.map(({ name }) => inQuotes(name)))
  const unreported = columns.filter(({ common }) => isUnreported(common))
  const huge = columns.filter((column) => typicalSize(column) > maxTypicalSize)
  const largest = huge.reduce((most, column) => Math.max(most, typicalSize(column)), 0)
  const cause = hasSpread
    ? 'The common statistics follow the majority, and disregard up to f members that differ from it'
    : 'Before edition 3, the common deviation ignores differences between members'
  return [
    unreported.length > 0 &&
      `The swarm does not learn from ${namesOf(unreported)}: fewer than 2f+1 members report enough values, so all values are standardised to 0. Leave these columns out, or scale them by public values.`,
    huge.length > 0 &&
      `The standardised values of ${namesOf(huge)} are about ${Number(largest.toPrecision(2))} times too large here, which can ruin training. ${cause}. Compare the units. If they are equal, leave these columns out, or scale them by public values.`,
  ].filter((sentence) => sentence !== false)
}

/** The end of the error for a run that has nothing to learn from, because `what` is unreported. */
export const unreportedReason = (what: string): string =>
  `fewer than 2f+1 members report enough values of ${what}. Scale by public values, or add members with more samples`
