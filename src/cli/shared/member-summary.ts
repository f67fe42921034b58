/** The lines that stand for the members of a large swarm in `medoid up`, `status` and `members`. */

import { findConcerns, viewMembers } from '../../results/dashboard/attention.ts'
import { listMembers, maxListedMembers } from '../../results/dashboard/large-swarm.ts'
import { namesIn, viewFormerMembers } from '../../results/dashboard/member-view.ts'
import type { DaemonStatus } from '../../results/status/status.ts'

type Warning = NonNullable<DaemonStatus['warnings']>[number]

/** Counts the members by state and by relay, such as `71 in all, 66 working, 5 away; relayed: 32 by Bonn, 31 by Cork`. */
export function countMembers(status: DaemonStatus): string {
  const tally = (words: readonly string[]) =>
    [...Map.groupBy(words, String)]
      .sort(([, a], [, b]) => b.length - a.length)
      .map(([word, all]) => `${all.length} ${word}`)
  const states = tally(viewMembers(status).map(({ state }) => state))
  const relays = tally(
    status.members.flatMap(({ connected, relay }) =>
      connected && relay ? `by ${namesIn(status)(relay)}` : [],
    ),
  )
  const shown = relays.length > 4 ? [...relays.slice(0, 3), `the rest by ${relays.length - 3} more`] : relays
  const relayed = relays.length === 0 || status.phase === 'done' ? '' : `; relayed: ${shown.join(', ')}`
  const former = viewFormerMembers({ observer: status, nameOf: namesIn(status) }).length
  return `${status.members.length} in all, ${states.join(', ')}${former > 0 ? `; ${former} voted out` : ''}${relayed}`
}

/** Returns a line for each reason for which members need attention, with at most `most` names. */
export function concernLines(status: DaemonStatus, most = maxListedMembers): string[] {
  return findConcerns(viewMembers(status), status).map(({ reason, members }) => {
    const names = members.map(({ name }) => name)
    return `${members.length} ${reason}: ${listMembers(names, most)}`
  })
}

/** Returns the other member that a warning concerns. Warnings that are no findings name it only in their text. */
function otherMemberIn({ about, message }: Warning, status: DaemonStatus): string | undefined {
  const subject = about ?? /^\w+: The member (?:.*? \()?(12D3KooW\w+)/.exec(message)?.[1]
  return subject === status.peer ? undefined : subject
}

/** Returns the texts of the warnings. Of those with one code about other members, only the first is given whole. */
export function foldWarnings(status: DaemonStatus): string[] {
  const groups = Map.groupBy(status.warnings ?? [], (warning) =>
    otherMemberIn(warning, status) === undefined ? warning : warning.code,
  )
  return [...groups.values()].flatMap(([first, ...rest]) => {
    if (first === undefined) return []
    if (rest.length === 0) return first.message
    const names = rest.map((warning) => namesIn(status)(otherMemberIn(warning, status) ?? ''))
    // A message may end with a command to copy, so the others get a line of their own.
    return [first.message, `${first.code} also concerns ${listMembers(names)}.`]
  })
}
