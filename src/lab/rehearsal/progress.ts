/** The progress of a rehearsal: a live table in a terminal, and a few lines elsewhere. */

import { maxListedMembers } from '../../results/dashboard/large-swarm.ts'
import { describeActivity, evaluationText, progressPauseMs } from '../../results/dashboard/progress-line.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import { alignColumns, shownStep } from '../../util/format.ts'
import { shorten } from '../../util/terminal/terminal.ts'
import type { RehearsalMember } from './members.ts'

/** The status of each member; undefined for one that does not answer. */
type Statuses = readonly (DaemonStatus | undefined)[]

interface ShownMember extends Pick<RehearsalMember, 'name' | 'attack'> {
  /** Whether the member has answered before. */
  readonly hasStarted?: boolean
}

const maxRoleLength = 24

/** A terminal cannot redraw more lines than it shows, so of many members the table has those that lag most. */
export function statusTable(members: readonly ShownMember[], statuses: Statuses): string[] {
  const all = members.map((member, i) => ({ ...member, status: statuses[i] }))
  const lagging = all
    .toSorted((a, b) => (a.status?.step ?? -1) - (b.status?.step ?? -1))
    .slice(0, maxListedMembers)
  const rows = all
    .filter((member) => lagging.includes(member))
    .map(({ name, attack = 'honest', hasStarted, status }) => {
      const role = shorten(attack, maxRoleLength)
      if (status === undefined) return [name, role, '', '', hasStarted ? 'ended or busy' : 'starting']
      const { swarm, evaluation } = status
      const result = evaluation === undefined ? '' : evaluationText(evaluation, 1)
      return [name, role, `${shownStep(status)}/${swarm.steps}`, result, describeActivity(status)]
    })
  return [
    ...alignColumns([['member', 'role', 'round', 'last result', 'doing'], ...rows]),
    ...(all.length > maxListedMembers
      ? [`and ${all.length - maxListedMembers} more; ${statusSummary(statuses)}`]
      : []),
  ]
}

/** Returns the status of all members as one line. Used where the live table cannot be redrawn, as in a log file. */
export function statusSummary(statuses: Statuses): string {
  const present = statuses.filter((status) => status !== undefined)
  const up = `${present.length} of ${statuses.length} members up`
  const [first] = present
  if (first === undefined) return up
  const rounds = present.map(shownStep)
  const [slowest, fastest] = [Math.min(...rounds), Math.max(...rounds)]
  const progress = slowest === fastest ? `round ${slowest}` : `rounds ${slowest} to ${fastest}`
  return `${up}, ${progress} of ${first.swarm.steps} | ${describeActivity(first)}`
}

/**
 * Returns a function that tells whether a summary is worth a line: as soon as all members are up, and otherwise once a
 * minute, unless it is unchanged.
 */
export function summaryFilter(startMs: number): (statuses: Statuses, nowMs: number) => boolean {
  let last = { line: '', atMs: startMs }
  let wereAllUp = false
  return (statuses, atMs) => {
    const line = statusSummary(statuses)
    const isStart = !wereAllUp && statuses.every(Boolean)
    if (!isStart && (line === last.line || atMs - last.atMs < progressPauseMs)) return false
    wereAllUp ||= isStart
    last = { line, atMs }
    return true
  }
}
