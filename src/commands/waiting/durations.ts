/** Durations on the command line, such as `3h`. */

import { roundLimitRange } from '../../settings/agreement.ts'
import { commandError } from '../shared/errors.ts'

const [second, minute, hour] = [1000, 60_000, 3_600_000]
const unitsMs: Readonly<Record<string, number>> = { s: second, m: minute, min: minute, h: hour, d: 24 * hour }

/** Returns milliseconds, or NaN if the text is no duration. */
export function parseDuration(text: string): number {
  const [, amount, unit = ''] = /^(\d+(?:\.\d+)?) ?(s|m|min|h|d)$/.exec(text) ?? []
  return Math.round(Number(amount) * (unitsMs[unit] ?? Number.NaN))
}

/** Returns the assignment for `init --round-limit`, if it is given. @throws COMMAND_BAD_OPTION */
export function roundLimitAssignments(text: string | undefined): string[] {
  return text === undefined ? [] : [`synchrony.roundLimitMs=${parseRoundLimit(text, '--round-limit')}`]
}

/** @throws COMMAND_BAD_OPTION */
export function parseRoundLimit(text: string, option: string): number {
  const ms = parseDuration(text)
  if (ms >= roundLimitRange.minMs && ms <= roundLimitRange.maxMs) return ms
  const allowed = 'a time from 1s to 7d, such as 90s, 20min or 3h'
  throw commandError({ code: 'COMMAND_BAD_OPTION', option, value: text, allowed })
}

/** Rounds up to whole minutes or hours, but not beyond the longest limit that a swarm allows. */
export function formatRoundLimit(ms: number): string {
  if (ms <= 2 * hour) return `${Math.ceil(ms / minute)}min`
  return `${Math.ceil(Math.min(ms, roundLimitRange.maxMs) / hour)}h`
}
