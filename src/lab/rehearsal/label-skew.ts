/**
 * Suggests the balanced loss if the class frequencies of a rehearsal's sites differ. It counts only the `labels` from
 * the honest sites' `evaluate`, and no masks. A common test set therefore hides the skew.
 */
import { clientName, startsJavaScript } from '../../model/trainer/script-language.ts'
import type { FinalStatus } from './report.ts'

/** In Cramér's V. Two equally large sites with 40 % and 60 % of a class have this much, and so have 2 % and 12 %. */
const minSkew = 0.2

/** @param trainer the command that starts the script */
export const labelSkewAdvice = (trainer = ''): string =>
  `advice: the sites' class frequencies differ, which gives attackers room. Try the balanced loss, ${clientName('medoid.balanced_loss', startsJavaScript(trainer))}: docs/guides/scripts.md#unequal-class-frequencies`

/** A script reports no counts if it uses the balanced loss. A private swarm would refuse that loss. */
export function needsBalancedLoss(endings: readonly Pick<FinalStatus, 'labelCounts' | 'privacy'>[]): boolean {
  if (endings.some(({ privacy }) => privacy !== undefined)) return false
  const sites = endings.map(({ labelCounts = [] }) => labelCounts).filter((counts) => sum(counts) > 0)
  return skewOf(sites) >= minSkew
}

/** Returns Cramér's V between sites and classes, without the part that chance explains in small test sets. */
function skewOf(sites: readonly (readonly number[])[]): number {
  const labels = new Set(sites.flatMap((counts) => [...counts.keys()]))
  const classes = Array.from(labels, (label) => sites.map((counts) => counts[label] ?? 0)).filter(
    (bySite) => sum(bySite) > 0,
  )
  if (sites.length < 2 || classes.length < 2) return 0
  const sizes = sites.map(sum)
  const total = sum(sizes)
  const deviations = classes.flatMap((bySite) =>
    sizes.map((size, site) => {
      const expected = (size * sum(bySite)) / total
      return ((bySite[site] ?? 0) - expected) ** 2 / expected
    }),
  )
  // Without skew, the sum has a chi-squared distribution. This is its mean plus three standard deviations.
  const freedom = (sites.length - 1) * (classes.length - 1)
  const byChance = freedom + 3 * Math.sqrt(2 * freedom)
  const largest = total * (Math.min(sites.length, classes.length) - 1)
  return Math.sqrt(Math.max(0, sum(deviations) - byChance) / largest)
}

const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0)
