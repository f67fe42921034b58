import type { DaemonStatus } from '../daemon/status/status.ts'
import { formatEpsilon } from '../util/format.ts'

/** Says what a member has spent, for the page and the terminal. */
export function privacyText(privacy: NonNullable<DaemonStatus['privacy']>): string {
  const { epsilon, limit, total, budget, delta, unit, isDeclared } = privacy
  const source = isDeclared ? ', as declared by the script or learner' : ''
  return `epsilon ${formatEpsilon(epsilon)} of ${limit} spent in this run, ${formatEpsilon(total)} of ${budget} in all runs on these data (delta ${delta}, for each ${unit}${source})`
}
