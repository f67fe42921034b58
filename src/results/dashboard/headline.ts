/** The first sentences of the dashboard: what the swarm is doing, or how its run has ended. */

import { describeMisses, isMany, shownStep } from '../../util/format.ts'
import type { DaemonStatus } from '../status/status.ts'
import { maxListedMembers } from './large-swarm.ts'
import { hasLeft, listNames, type MemberStatus, type MemberView } from './member-view.ts'
import { pausedFor } from './pause.ts'
import { inPlainWords } from './plain-words.ts'

/** An early end lowers `swarm.steps`. */
export const plannedRounds = ({ swarm, ending }: DaemonStatus): number => ending?.planned ?? swarm.steps

/** For an unfinished run whose status is no longer renewed. */
export function outdatedHeadline(status: DaemonStatus, isRehearsal: boolean): string {
  const round = `round ${shownStep(status)} of ${plannedRounds(status)}`
  return `No news since ${round}: ${isRehearsal ? 'the rehearsal' : 'this member'} has stopped, or is out of reach.`
}

/** Never names the members that a healthy round waits for, because they change every few seconds. */
export function headline(status: DaemonStatus, members: readonly MemberView[]): string {
  const { phase, doing, step, swarm } = status
  // A member's own name keeps its case.
  const sentence = (text: string) =>
    Object.values(status.names ?? {}).some(
      (name) => text.startsWith(`${name} `) || text.startsWith(`${name},`),
    )
      ? `${text}.`
      : `${text.charAt(0).toUpperCase()}${text.slice(1)}.`
  const about = (holds: (member: MemberView) => boolean, say: (names: string) => string) => {
    const names = members.filter(holds).map(({ name }) => name)
    return names.length === 0 ? [] : [sentence(say(listNames(names)))]
  }
  const missing = pausedFor(status)
  if (missing !== undefined) {
    const awaited = about(
      ({ peer }) => missing.includes(peer),
      (names) => `the swarm waits for ${names}`,
    )
    return ['Training is paused until enough members answer.', ...awaited].join(' ')
  }
  if (phase !== 'learning' && phase !== 'done') return sentence(doing)
  const isDone = phase === 'done'
  if (isDone && step < swarm.steps) return `Training ended early, after round ${step}. The log says why.`
  const hasNeverTrained = ({ peer, connected, missed, missedBy }: MemberStatus) =>
    missedBy?.left === step ||
    (isDone && missed >= step) ||
    (!connected && status.attendance?.absentThroughout.includes(peer))
  const size = status.members.filter((member) => !member.evaluatesOnly && !hasNeverTrained(member)).length
  const opening = [
    size === 1
      ? `One member ${isDone ? 'has trained' : 'trains'} alone.`
      : `${size} members ${isDone ? 'have trained' : 'train'} one model together.`,
    ...endingSentences(status),
    ...about(hasLeft, (names) => `the members voted out ${names}`),
  ]
  // The page of a large swarm names the other members in a list of its own.
  if (members.length > maxListedMembers) return opening.join(' ')
  return [
    ...opening,
    ...about(
      (member) => member.isIgnored && (isDone || !hasLeft(member)),
      (names) => `the rule ${isDone ? 'ignored' : 'ignores'} ${names}`,
    ),
    ...about(
      ({ hasFaults }) => hasFaults,
      (names) => `${names} broke the protocol`,
    ),
    ...about(
      (member) => member.isMissing && !member.hasFaults && !hasLeft(member),
      (names) => `${isDone ? 'the last round was' : 'training goes on'} without ${names}`,
    ),
    ...members.flatMap(({ name, missed = 0, missedBy = {} }) =>
      isDone && isMany(missed, step)
        ? sentence(`${name} missed ${missed} of ${step} rounds: ${causesOf(missedBy)}`)
        : [],
    ),
  ].join(' ')
}

function endingSentences({ ending, phase }: DaemonStatus): string[] {
  if (ending === undefined) return []
  const { step, planned, voters, needed } = ending
  if (step !== undefined) return [`The members voted to end the run after ${step} of ${planned} rounds.`]
  return phase === 'done' ? [] : [`An early end has ${voters.length} of the ${needed} votes that it needs.`]
}

/** A single cause needs no count of its own. */
function causesOf(missedBy: NonNullable<MemberStatus['missedBy']>): string {
  const text = inPlainWords(describeMisses(missedBy))
  return Object.keys(missedBy).length === 1 ? text.replace(/^in \d+ /, '') : text
}
