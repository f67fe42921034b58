/** The limit on a round that a rehearsal suggests. */

import { timesWithLimit } from '../../daemon/waiting/swarm-times.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import { parseDuration } from '../../settings/duration.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { parseSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import { formatDuration } from '../../util/format.ts'
import { readMembership } from '../state/state-directory.ts'
import { formatRoundLimit } from './durations.ts'
import { safeLimitMs } from './safe-limit.ts'

/** A part of a member's last status. */
export type MeasuredSite = Pick<DaemonStatus, 'attack' | 'longestTrainingMs'>

export interface MeasuredRun {
  /** The signed swarm. Unlike a swarm file, it always has the model's size. */
  readonly swarm: ResolvedSwarm | undefined
  readonly sites: readonly MeasuredSite[]
}

/** @param data the state directory of any member */
export async function readMeasuredRun(data: string, sites: readonly MeasuredSite[]): Promise<MeasuredRun> {
  const membership = await readMembership(data)
  return { swarm: membership && parseSwarmDescription(membership.document.description), sites }
}

/** Returns one line with a limit that suits all runs. Runs that have a limit, or cannot use one, need no line. */
export function roundLimitAdvice(runs: readonly MeasuredRun[]): string[] {
  const [longest] = runs.flatMap(neededLimits).sort((a, b) => b.limitMs - a.limitMs)
  if (longest === undefined) return []
  const limit = formatRoundLimit(longest.limitMs)
  return [
    `round limit: the slowest site needed ${formatDuration(longest.trainingMs)} for a round. If no real site is slower, pass --round-limit ${limit} to init, or edit the swarm file (synchrony.roundLimitMs: ${parseDuration(limit)}).`,
  ]
}

function neededLimits({ swarm, sites }: MeasuredRun): { trainingMs: number; limitMs: number }[] {
  const times = swarm && timesWithLimit(swarm)
  if (swarm === undefined || times === undefined || swarm.settings.synchrony.roundLimitMs !== undefined)
    return []
  return sites
    .filter(({ attack }) => attack === undefined)
    .flatMap(({ longestTrainingMs }) => longestTrainingMs ?? [])
    .map((trainingMs) => ({ trainingMs, limitMs: safeLimitMs(times, trainingMs) }))
}
