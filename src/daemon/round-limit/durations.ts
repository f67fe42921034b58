/** The round limit on the command line, such as `3h`. */

import { roundLimitRange } from '../../settings/agreement.ts'
import { parseDuration } from '../../settings/duration.ts'
import { commandError } from '../../util/command-errors.ts'

const [minute, hour] = [60_000, 3_600_000]

/** Returns the assignment for `init --round-limit`, if it is given. @throws COMMAND_BAD_OPTION */
export function roundLimitAssignments(text: string | undefined): string[] {
  return text === undefined ? [] : [`synchrony.roundLimitMs=${parseRoundLimit(text, '--round-limit')}`]
}

/** @throws COMMAND_BAD_OPTION */
export function parseRoundLimit(text: string, option: string): number {
  const ms = parseDuration(text)
  if (ms >= roundLimitRange.minMs && ms <= roundLimitRange.maxMs) return ms
  const allowed = 'a time from 1s to 7d, such as 20min, 3h, 1h30m or 03:00:00'
  throw commandError({ code: 'COMMAND_BAD_OPTION', option, value: text, allowed })
}

/** Rounds up to whole minutes or hours, but not beyond the longest limit that a swarm allows. */
export function formatRoundLimit(ms: number): string {
  if (ms <= 2 * hour) return `${Math.ceil(ms / minute)}min`
  return `${Math.ceil(Math.min(ms, roundLimitRange.maxMs) / hour)}h`
}
