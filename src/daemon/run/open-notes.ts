/** Exchanges notes with the other members. A note carries this member's claims on its work, its name and its vote for an early end. */
import type { PeerId } from '../../messaging/mesh.ts'
import { timeoutSignal } from '../../peer/base/own-time.ts'
import { stretchFactor } from '../../peer/base/stretch-factor.ts'
import { systemClock } from '../../peer/base/system.ts'
import { notePauseMs } from '../../peer/limits/notes.ts'
import { type Note, noteProtocol } from '../../peer/services/member-notes.ts'
import { shareWithMembers } from '../../peer/services/share-with-members.ts'
import { canReturn } from '../../protocols/recovery-method.ts'
import { hasTimetable } from '../../settings/defences.ts'
import { isEvaluationRun } from '../../settings/swarm-file/evaluation-run.ts'
import { pausesInOutage } from '../../settings/swarm-file/pausing.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { daemonError } from '../errors.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import type { GatheredSwarm } from '../membership/gather-members.ts'
import type { ScriptPartitions } from '../membership/script-partitions.ts'
import type { PeerContext } from '../start/open-peer.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import { MissedEnd } from '../waiting/missed-end.ts'
import type { Ending } from './open-ending.ts'
import { type MemberWaiting, openWaiting } from './open-waiting.ts'

export interface Notes {
  readonly waiting: MemberWaiting
  /** Stores and announces the vote for an early end, or its withdrawal. */
  readonly voteEnd: Ending['vote']
}

interface NoteSubjects {
  readonly ending: Ending
  /** Undefined without a script. */
  readonly partitions: ScriptPartitions | undefined
  /** The members that have said, while this one was loading, that they have taken the last round. */
  readonly finished: Set<PeerId> | undefined
}

export async function openNotes(
  peer: PeerContext,
  swarm: KnownSwarm,
  gathered: GatheredSwarm,
  tracker: StatusTracker,
  { ending, partitions, finished = new Set() }: NoteSubjects,
): Promise<Notes> {
  const { identity, options, cleanup, log } = peer
  const { names } = gathered
  const stalled = new Set<PeerId>()
  const { protocol, settings } = swarm
  const endsIfLeft =
    protocol.ending?.endsIfLeftBehind && settings.synchrony.timetable && hasTimetable(settings)
  const notes = shareWithMembers(await peer.openHost(), noteProtocol, {
    valueFor: (member): Note => ({
      ...waiting.noteFor(member),
      name: names.signed.findLast((one) => one.peer === identity.peer),
      wantsEnd: ending.isWanted(),
      ...(tracker.isStalled && { isStalled: true }),
      ...(endsIfLeft && tracker.isDone && { hasFinished: true }),
      partition: partitions?.chosen,
    }),
    onValue(member, note) {
      waiting.hear(member, note)
      partitions?.hear(member, note.partition)
      if (note.name !== undefined) names.hear(note.name)
      ending.hear(member, note.wantsEnd === true)
      if (note.hasFinished) finished.add(member)
      if (note.isStalled) stalled.add(member)
      else stalled.delete(member)
    },
  })
  const waiting = await openWaiting(peer, swarm, gathered, tracker, notes)
  await notes.serve()
  const isPaused = () =>
    tracker.isStalled || gathered.history.current.members.some((member) => stalled.has(member.peer))
  const missedEnd = new MissedEnd({
    self: identity.peer,
    roster() {
      const { members, f, end } = gathered.history.current
      return { members: members.map(({ peer }) => peer), f, ...(end !== undefined && { end }) }
    },
    finished,
    canReturn: canReturn(swarm) && !isEvaluationRun(swarm.settings),
    tracker,
    log,
  })
  tracker.missedEndAdvice = () => missedEnd.advice
  let ticks = 0
  const timer = setInterval(() => {
    waiting.rounds.update()
    if (++ticks % stretchFactor(gathered.history.current.members.length - 1) === 0) notes.changed()
    if (pausesInOutage() && isPaused()) ending.duringPause(tracker.step)
    missedEnd.update(systemClock.now())
    if (endsIfLeft && missedEnd.isDue(systemClock.now()))
      peer.fail(daemonError({ code: 'DAEMON_MISSED_END' }))
  }, notePauseMs).unref()
  let isClosed = false
  cleanup.add(async () => {
    isClosed = true
    clearInterval(timer)
    // The others also wait for a member that has restarted, and is not yet in its round.
    const isAwaited =
      waiting.rounds.isInUse || (swarm.membership !== undefined && hasTimetable(swarm.settings))
    if (isAwaited && !tracker.isDone) {
      waiting.leave()
      await notes.settled(timeoutSignal(notePauseMs))
    }
    notes.close()
  })
  const voteEnd = async (isWanted: boolean) => {
    const storing = ending.vote(isWanted)
    // The others must know before they complete the step, so the note does not wait for the disk.
    notes.changed()
    await storing
  }
  options.learner?.wantsToEnd
    ?.then(async () => {
      if (isClosed) return
      // Early stopping in `evaluate` would let an evaluator's samples choose the last round.
      if (swarm.plan.evaluators?.has(identity.peer))
        return log.info("this member only evaluates, so its trainer's vote does not count")
      if (swarm.settings.privacy !== undefined)
        log.warn("the time of the trainer's vote is NOT private if it depends on the records")
      await voteEnd(true)
    })
    .catch((error: unknown) => log.warn(reasonOf(error)))
  return { waiting, voteEnd }
}
