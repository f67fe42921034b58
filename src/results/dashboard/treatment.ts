/** Says what the rule does with a member's updates. That is a measurement, whether or not the member is suspected. */
import type { DaemonStatus } from '../status/status.ts'

type MemberStatus = DaemonStatus['members'][number]

/** In the order of the dashboard's legend. */
export const treatments = [
  'counts',
  'ignored last round',
  'mostly ignored',
  'broke the protocol',
  'missing',
  'only evaluates',
  'not measured',
] as const

export type Treatment = (typeof treatments)[number]

/** MDA drops f honest vectors in every round, so in fewer rounds one member may be dropped often by chance. */
const minRoundsOfDrops = 15

/** Counts the recent rounds in which the rule judged the member's vector, and those in which it ignored the vector. */
function countRecent({ history }: MemberStatus) {
  const letters = [...(history?.recent ?? '')].filter((letter) => letter !== 'm')
  return { judged: letters.length, ignored: letters.filter((letter) => letter === 'i').length }
}

/** Robust rules also cut honest vectors in some rounds, so a single round is never most. */
const isMost = (count: number, rounds: number) => count > Math.max(1, (2 / 3) * rounds)

/** Whether the rule has ignored most of the member's recent vectors, and chance does not explain that. */
export function isIgnoredBeyondChance(member: MemberStatus): boolean {
  const { judged, ignored } = countRecent(member)
  const excused = judged < minRoundsOfDrops ? (member.history?.routineDrops?.recent ?? 0) : 0
  return isMost(ignored - excused, judged)
}

/** A member counts only if the rule has used its last vector. */
export function treatmentOf(
  member: MemberStatus,
  { hasFaults, isMissing }: { readonly hasFaults: boolean; readonly isMissing: boolean },
): Treatment {
  if (hasFaults) return 'broke the protocol'
  if (isMissing) return 'missing'
  if (member.evaluatesOnly) return 'only evaluates'

  const { judged, ignored } = countRecent(member)
  if (judged === 0) return 'not measured'
  if (isMost(ignored, judged)) return 'mostly ignored'
  return member.history?.recent.endsWith('i') ? 'ignored last round' : 'counts'
}
