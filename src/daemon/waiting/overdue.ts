/**
 * Decides when a member says that its own training is overdue, so that a script that hangs costs the others one wait.
 * Other members can only make that later.
 */

import { tolerance } from '../../messaging/deadlines/patience.ts'
import type { Milliseconds } from '../../messaging/mesh.ts'
import { never } from '../../messaging/waiting/member-table.ts'
import {
  agreedLimitMs,
  type LimitWishes,
  trainingLimitMs,
  type WaitSettings,
  type WaitTimes,
} from '../../messaging/waiting/wait-times.ts'
import type { WorkTimer } from '../../messaging/waiting/work-timer.ts'
import type { DefenceSettings } from '../../settings/defences.ts'
import { loadingAllowanceMs } from './loading-time.ts'

/** A script with short rounds may pause for this long, for example to compile a kernel or to fill a cache. */
const minOverdueMs: Milliseconds = 120_000

/** Returns the time after which a restarted member is overdue if it still loads its script, data or model. */
export function startOverdueAfterMs(settings: DefenceSettings, trainingMs: Milliseconds): Milliseconds {
  const usualMs = Math.max(minOverdueMs, tolerance * trainingMs, loadingAllowanceMs(settings))
  return settings.synchrony.roundLimitMs ?? usualMs
}

export interface OwnTraining {
  readonly settings: WaitSettings
  readonly times: WaitTimes
  readonly wishes: LimitWishes
  readonly work: Pick<WorkTimer, 'longestMs' | 'isOvertaken'>
  /** The training times that other trainers have stated. */
  readonly statedMs: readonly Milliseconds[]
}

/**
 * Returns the time after which this member's current training is overdue.
 *
 * Without an agreed limit, that is four times the longest training of any member, but at least two minutes, plus any
 * voted patience. This applies from the member's second round, because it needs its own training time.
 */
export function overdueAfterMs({ settings, times, wishes, work, statedMs }: OwnTraining): Milliseconds {
  const ownMs = work.longestMs ?? never
  const longestMs = Math.max(ownMs, ...statedMs)
  // Only more than f statements include an honest one.
  const othersMs = statedMs.length > wishes.f ? Math.max(...statedMs) : longestMs
  const limitMs = trainingLimitMs(settings, times, othersMs, wishes)
  // Without any time to go by, the limit shows when the others go on.
  if (limitMs === never) return work.isOvertaken ? 0 : never
  // A fixed deadline is an agreed limit too.
  if (settings.deadlineMs !== 'auto') return limitMs
  const usualMs = Math.max(minOverdueMs, tolerance * longestMs) + wishes.patience.leastMs
  return Math.min(limitMs, Math.max(usualMs, agreedLimitMs(settings, wishes) ?? 0))
}
