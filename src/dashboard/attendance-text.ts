/** Says who was absent from a run, for the terminal, the dashboard and `medoid verify`. */
import type { DaemonStatus } from '../status/status.ts'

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
  const attackers = `${toleratedAttackers || 'no'} ${toleratedAttackers > 1 ? 'attackers' : 'attacker'}`
  return [
    ...(absentThroughout.length > 0 ? [`${list(absentThroughout)} took part in no round`] : []),
    ...(late.length > 0 ? [`${list(late)} missed the start and joined later`] : []),
    ...(absentAtStart.length === 0
      ? ['all members were there at the start, but some missed rounds or were removed later']
      : []),
    `absent members count ${counted}, so the run could still tolerate ${attackers}`,
  ].join('; ')
}
