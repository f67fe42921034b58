import { formatEpsilon } from '../../util/format.ts'
import type { DaemonStatus } from '../status/status.ts'

export const roomText = (runs: number): string => `room for ${runs || 'no'} more run${runs === 1 ? '' : 's'}`

/** Says what a member has spent, for the page and the terminal. */
export function privacyText(privacy: NonNullable<DaemonStatus['privacy']>): string {
  const { epsilon, limit, total, budget, delta, totalDelta, runsLeft, unit, isDeclared } = privacy
  const source = isDeclared ? ', as declared by the script or learner' : ''
  const deltas = totalDelta && totalDelta !== delta ? `${delta}, and ${totalDelta} in all` : delta
  const room = runsLeft === undefined ? '' : `; ${roomText(runsLeft)} like this one`
  return `epsilon ${formatEpsilon(epsilon)} of ${limit} spent in this run, ${formatEpsilon(total)} of ${budget} in all runs on these data (delta ${deltas}, for each ${unit}${source})${room}`
}
