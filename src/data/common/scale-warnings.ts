/** Tells a member where the common means and deviations do not bring its values to an ordinary size. */
import { inQuotes, listSome } from '../findings.ts'
import { type CommonMoments, isUnreported, type Moments } from './common-moments.ts'

/** Training stalls or diverges on standardised values whose root mean square is larger. */
const maxTypicalSize = 10

export interface ScaledColumn {
  readonly name: string
  /** Undefined if this member has no values. */
  readonly own: Moments | undefined
  readonly common: CommonMoments
}

/** Returns the root mean square of this member's standardised values. */
function typicalSize({ own, common }: ScaledColumn): number {
  if (own === undefined || (own.mean === 0 && own.deviation === 0)) return 0
  return Math.hypot(own.mean - common.mean, own.deviation) / (common.deviation || 1)
}

/** Whether the column varies here, and is a flag, or is constant at most members. No unit explains that. */
function isRare({ own, common }: ScaledColumn): boolean {
  if (own === undefined || own.deviation === 0) return false
  // Values of 0 and 1 with the mean p have the variance p(1 - p).
  const isFlag = Math.abs((own.mean * (1 - own.mean)) / own.deviation ** 2 - 1) < 1e-3
  const isMostlyZero = common.mean === 0 && own.mean !== 0
  return isFlag || isMostlyZero || (common.within ?? common.deviation) === 0
}

export function scaleWarnings(columns: readonly ScaledColumn[]): string[] {
  const namesOf = (some: readonly ScaledColumn[]) => listSome(some.map(({ name }) => inQuotes(name)))
  const unreported = columns.filter(({ common }) => isUnreported(common))
  const huge = columns.filter((column) => typicalSize(column) > maxTypicalSize)
  const [rare, others] = [huge.filter(isRare), huge.filter((column) => !isRare(column))]
  const tooLarge = (some: readonly ScaledColumn[]) => {
    const largest = some.reduce((most, column) => Math.max(most, typicalSize(column)), 0)
    return `The standardised values of ${namesOf(some)} are about ${Number(largest.toPrecision(2))} times too large here, which can ruin training.`
  }
  return [
    unreported.length > 0 &&
      `The swarm does not learn from ${namesOf(unreported)}: fewer than 2f+1 members report enough values, so all values are standardised to 0. Leave these columns out, or scale them by public values.`,
    rare.length > 0 &&
      `${tooLarge(rare)} These columns are rare: they hardly vary at most members. Leave them out, or scale them by public values. If they vary at more than f members, a new swarm with agreement.sparseColumns: true scales them well.`,
    others.length > 0 &&
      `${tooLarge(others)} The common statistics follow the majority, and disregard up to f members that differ from it. Compare the units. If they are equal, leave these columns out, or scale them by public values.`,
  ].filter((sentence) => sentence !== false)
}

/** The end of the error for a run that has nothing to learn from, because `what` is unreported. */
export const unreportedReason = (what: string): string =>
  `fewer than 2f+1 members report enough values of ${what}. Scale by public values, or add members with more samples`
