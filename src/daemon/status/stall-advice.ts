/** Tells the operator of a stalled peer what to check, and then how to go on without the members that it waits for. */

import type { DaemonStatus } from '../../results/status/status.ts'
import { formatDuration } from '../../util/format.ts'
import { medoidCommand } from '../../util/shell-command.ts'

type Stall = Pick<
  DaemonStatus,
  'phase' | 'stalled' | 'waitingFor' | 'members' | 'roster' | 'swarm' | 'step' | 'privacy' | 'roundLimit'
>
type Members = Stall['members']

/**
 * Returns undefined if no command can help. Going on without a member is final, so that comes last: a peer that has only
 * missed the end would lose the swarm's model.
 */
export function stallAdvice(stall: Stall, missedEndAdvice: string | undefined): string | undefined {
  if (!stall.stalled) return missedEndAdvice
  const wayOn = goOnWithoutMissing(stall)
  if (missedEndAdvice === undefined) return wayOn && `${describePause(stall)} ${wayOn}`

  const first = `${describePause(stall)} ${missedEndAdvice}`
  return wayOn === undefined
    ? first
    : `${first} The following applies only if no member has finished. ${wayOn}`
}

function missingMembers({ members, waitingFor }: Stall): Members {
  return members.filter(({ peer }) => waitingFor.includes(peer))
}

function describePause(stall: Stall): string {
  const { roundLimit } = stall
  if (!missingMembers(stall).some(({ connected }) => connected))
    return 'Training is paused. A missing member may only be restarting or have moved, so ask its operator first.'

  const limit = roundLimit
    ? ` If it needs more than the limit of ${formatDuration(roundLimit.ms)}, raise that with ${medoidCommand('members', 'round-limit', 'TIME')}.`
    : ''
  return `Training is paused. A connected member may only be slow, so ask its operator first.${limit}`
}

function goOnWithoutMissing(stall: Stall): string | undefined {
  const { members, roster, swarm } = stall
  if (roster === undefined || swarm.servers.length > 0) return undefined
  const missing = missingMembers(stall)
  const staying = members.filter((member) => member.connected && !missing.includes(member))
  const [first] = missing
  if (first === undefined || staying.every(({ evaluatesOnly }) => evaluatesOnly)) return undefined
  const goal = `To go on without the missing ${missing.length === 1 ? 'member' : 'members'}`
  // A daemon whose script is overdue can still vote.
  const voters = stall.roundLimit ? members.filter(({ connected }) => connected) : staying
  if (voters.length < roster.needed) return `${goal}, ${foundNewSwarm(stall, staying)}`
  const each = missing.length === 1 ? '' : ', and likewise for the other missing ones'
  return `${goal} permanently, run at ${roster.needed} members (each with its own --data)${each}: ${medoidCommand('members', 'remove', first.peer)}`
}

/** A minority must not change the roster, or both sides of a partition could finish the same run. */
function foundNewSwarm({ swarm, step, privacy }: Stall, staying: Members): string {
  if (step === 0) return `found a new swarm with n = ${staying.length}. Too few members are left for a vote.`
  const evaluators = staying.filter(({ evaluatesOnly }) => evaluatesOnly).map(({ peer }) => peer)
  // Outvoting f attackers takes 3f + 1 members that train.
  const f = Math.min(swarm.f, Math.floor((staying.length - evaluators.length - 1) / 3))
  const settings = [
    `n=${staying.length}`,
    ...(f < swarm.f ? [`f=${f}`] : []),
    `training.steps=${Math.max(1, swarm.steps - step)}`,
    ...(swarm.evaluators?.length ? [`membership.evaluators=[${evaluators}]`] : []),
  ]
  const command = medoidCommand(
    'init',
    'next.yaml',
    '--from',
    'DIR',
    ...settings.flatMap((one) => ['--set', one]),
  )
  const cost =
    privacy === undefined
      ? ''
      : ' It is paid from the rest of the privacy budget, and medoid up names an --epsilon that fits.'
  const stop =
    staying.length === 1 ? 'Stop this member, and run' : 'Stop the members, and run at one that trains'
  return `continue in a new swarm, because too few are left for a vote.${cost} ${stop}, with its state directory as DIR: ${command}`
}
