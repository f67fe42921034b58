/** Says who was absent from a run, for the terminal, the dashboard and `medoid verify`. */
import type { DaemonStatus } from '../status/status.ts'

const countAttackers = (count: number) => `${count || 'no'} ${count > 1 ? 'attackers' : 'attacker'}`

/** @param tolerated the lowest tolerance of any round so far, which need not be that of the members now present */
export function toleranceText(tolerated: number, f: number): string {
  const tolerance = `${countAttackers(tolerated)} tolerated`
  return tolerated < f ? `some rounds lacked members, with ${tolerance} in those` : tolerance
}

/**
 * Returns a text without a full stop, or undefined if nobody was ever missing.
 *
 * @param list names several members
 * @param counted how absent members count. The dashboard avoids the letter f
 */
export function attendanceText(
  { absentAtStart, absentThroughout, toleratedAttackers }: NonNullable<DaemonStatus['attendance']>,
  f: number,
  list: (peers: readonly string[]) => string,
  counted = `towards f = ${f}`,
): string | undefined {
  if (absentAtStart.length === 0 && toleratedAttackers >= f) return undefined
  const late = absentAtStart.filter((peer) => !absentThroughout.includes(peer))
  return [
    ...(absentThroughout.length > 0 ? [`${list(absentThroughout)} took part in no round`] : []),
    ...(late.length > 0 ? [`${list(late)} missed the start and joined later`] : []),
    ...(absentAtStart.length === 0
      ? ['all members were there at the start, but some missed rounds or were removed later']
      : []),
    `absent members count ${counted}, so the run tolerated ${countAttackers(toleratedAttackers)} while they were away`,
  ].join('; ')
}
