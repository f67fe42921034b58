/**
 * Ends a run before its last step. A member that wants this tells the others in its notes, and after each step signs the
 * roster change "this step is the last". A majority of signatures for one step decides it. Under the new roster, members
 * take that step again without training, and close as after any last step.
 */
import type { Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import { systemClock } from '../../peer/base/system.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import { isLeftOut } from '../../settings/swarm-file/fold.ts'
import { canChangeRoster } from '../../settings/swarm-file/resize-swarm.ts'
import { daemonError } from '../errors.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import type { GatheredSwarm } from '../membership/gather-members.ts'
import type { RosterService } from '../membership/roster-service.ts'
import type { PeerContext } from '../start/open-peer.ts'
import { readEndVote, writeEndVote } from '../state/state-directory.ts'

/**
 * How long a member waits for the signatures before it begins another step. Fast steps would outrun them.
 *
 * Attackers that vote for the end, and then withhold their signatures, add this time to each round. If they sign later,
 * the run ends with the latest model, but reports the number of that earlier round.
 */
export const signaturesMs: Milliseconds = 3_000

export interface Ending {
  readonly isWanted: () => boolean
  /** Whether this member or a majority wants the step that has just been taken to be the last. */
  readonly isNear: () => boolean
  /** Records what a member's note says. */
  readonly hear: (member: PeerId, isWanted: boolean) => void
  /** Stores the vote of the operator or the script, or withdraws it. @throws DAEMON_CANNOT_END */
  readonly vote: (isWanted: boolean) => Promise<void>
  /** Signs and waits as needed. `signal` must abort when the roster changes. */
  readonly afterStep: (step: Step, signal: AbortSignal) => Promise<void>
  /** Signs the last completed step as the end, if a majority wants one. The stalled step after it may never end. */
  readonly duringPause: (completed: Step) => void
  readonly status: () => DaemonStatus['ending']
}

export async function openEnding(
  { data, identity }: PeerContext,
  swarm: KnownSwarm,
  rosters: RosterService,
  { membership }: GatheredSwarm,
): Promise<Ending> {
  const { run } = membership.signed.roster
  const { steps } = swarm.settings.training
  const wishes = new Map([[identity.peer, await readEndVote(data, run)]])
  const members = () => rosters.current.members.map(({ peer }) => peer)
  // With f = 0, the end of the run waits until an absent evaluator returns or is removed.
  const { evaluators } = swarm.plan
  // An evaluator has no loop to leave, so it follows the members that train.
  const wants = (peer: PeerId) =>
    (wishes.get(peer) && !isLeftOut(swarm.settings, peer)) ||
    (evaluators?.has(peer) && members().every((one) => evaluators.has(one) || wishes.get(one)))
  const isWanted = () => wants(identity.peer) === true
  const voters = () => members().filter(wants)
  let signed: Step | undefined
  const sign = (step: Step | undefined) => {
    signed = step
    rosters.voteForEnd(step)
  }
  let stored = Promise.resolve()
  return {
    isWanted,
    isNear: () => isWanted() || voters().length >= rosters.current.majority,
    hear: (member, wish) => void wishes.set(member, wish),
    async vote(wish) {
      const refuse = (reason: string) => daemonError({ code: 'DAEMON_CANNOT_END', reason })
      if (!canChangeRoster(swarm))
        throw refuse(`a run of ${swarm.protocol.text} takes all its rounds. Ctrl-C saves this member's model`)
      if (isLeftOut(swarm.settings, identity.peer))
        throw refuse('this site is left out of the fold, so it follows the vote of the sites that train')
      const { end } = rosters.current
      if (end !== undefined && !wish) throw refuse(`the members have ended it already, after round ${end}`)
      wishes.set(identity.peer, wish)
      if (!wish) sign(undefined)
      stored = stored.catch(() => {}).then(() => writeEndVote(data, { run, isWanted: wish }))
      await stored
    },
    async afterStep(step, signal) {
      const { end, majority } = rosters.current
      if (end !== undefined || step >= steps) return
      const isAgreed = voters().length >= majority
      if (isWanted()) sign(step)
      if (isAgreed) await systemClock.sleep(signaturesMs, { signal })
      signal.throwIfAborted()
    },
    duringPause(completed) {
      const { end, majority } = rosters.current
      const isMidway = completed > (swarm.settings.continues?.step ?? 0) && completed < steps
      if (end !== undefined || !isMidway || completed === signed) return
      if (isWanted() && voters().length >= majority) sign(completed)
    },
    status() {
      const { end: step, majority: needed } = rosters.current
      if (step === undefined && voters().length === 0) return undefined
      return { voters: voters(), needed, planned: steps, step }
    },
  }
}
