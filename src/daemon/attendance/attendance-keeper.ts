/** A member's view of who is absent from a run that may start without some of its members. */
import type { Member, PeerId, Step } from '../../messaging/mesh.ts'
import type { Host } from '../../peer/host/host.ts'
import type { RosterHistory } from '../../peer/membership/roster-history.ts'
import { confirmedAbsent, type RunAttendance } from '../../results/record/attendance.ts'
import { confirmedRounds, gapsIn, type Rounds } from '../../results/record/rounds.ts'
import { allowsAbsence } from '../../settings/swarm-file/absent-members.ts'
import { isEvaluationRun } from '../../settings/swarm-file/evaluation-run.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { Cleanup } from '../../util/cleanup.ts'
import type { Log } from '../../util/log.ts'
import type { GatheredSwarm } from '../membership/gather-members.ts'
import { logCompleteSwarm } from '../membership/show-members.ts'
import { isMiss, type Mark } from '../status/member-history.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import { type AttendanceFile, openAttendanceFile } from './attendance-file.ts'
import { MissingUpdates } from './missing-updates.ts'
import { StartNotes } from './start-notes.ts'
import { warnIfStranded } from './stranded-latecomer.ts'
import { waitForFollowers, waitForMembers } from './wait-for-members.ts'

interface AttendingPeer extends Pick<GatheredSwarm, 'membership' | 'history'> {
  readonly peer: { readonly data: string; readonly log: Log; readonly cleanup: Cleanup }
  readonly swarm: ResolvedSwarm
  readonly tracker: StatusTracker
}

/** Returns undefined if the run needs all members to start. */
export async function openAttendance(
  member: AttendingPeer,
  host: Host,
): Promise<AttendanceKeeper | undefined> {
  const { peer, swarm, membership, history, tracker } = member
  const { log } = peer
  if (!allowsAbsence(swarm)) return undefined
  const { swarmId, run } = membership.signed.roster
  const file = await openAttendanceFile(peer.data, run, log)
  // A member that has lost the file must not wait again. The other witnesses outvote its empty lists.
  if (membership.hasBegun && file.current.observed === undefined)
    await file.update({ observed: startingWithout([], history) })
  const own = () => ({ swarmId, run, startedWithout: file.current.observed?.absentAtStart })
  const notes = new StartNotes(host, own, log)
  peer.cleanup.add(() => notes.close())
  peer.cleanup.add(() => file.update({}))
  await notes.open()
  const end = new AbortController()
  peer.cleanup.add(() => end.abort())
  if (!membership.hasBegun)
    void warnIfStranded({ self: host.self, history, notes, tracker, log, signal: end.signal })
  return new AttendanceKeeper(member, host, notes, file)
}

function startingWithout(absent: PeerId[], { current }: RosterHistory): RunAttendance {
  // Only the rounds lower the tolerance, because a latecomer starts before it has reached all members.
  return { absentAtStart: absent, absentThroughout: absent, toleratedAttackers: current.f }
}

export class AttendanceKeeper {
  readonly #member: AttendingPeer
  readonly #host: Host
  readonly #notes: StartNotes
  readonly #file: AttendanceFile
  readonly #missing: MissingUpdates

  constructor(member: AttendingPeer, host: Host, notes: StartNotes, file: AttendanceFile) {
    this.#member = member
    this.#host = host
    this.#notes = notes
    this.#file = file
    this.#missing = new MissingUpdates(member.swarm.settings.synchrony.policy === 'synchronous')
  }

  /** What this member has observed, for its statement. Undefined until it has started. */
  get observed(): RunAttendance | undefined {
    return this.#file.current.observed
  }

  /** Whether the others confirm that the run has started without this member. */
  get isLatecomer(): boolean {
    return this.#confirmedAbsent().includes(this.#host.self)
  }

  /**
   * Waits until this member may start, unless it has started before.
   *
   * @param swarm the swarm under the roster of `members`
   */
  async waitToStart(swarm: ResolvedSwarm, members: readonly Member[], signal: AbortSignal): Promise<void> {
    if (this.observed !== undefined) return
    const { peer, tracker, history, membership } = this.#member
    const { log } = peer
    const [{ self }, notes, file] = [this.#host, this.#notes, this.#file]
    const waiting = { swarm, self, members, notes, file, tracker, signal }
    const absent = await waitForMembers(waiting)
    await file.update({ observed: startingWithout(absent, history) })
    notes.send()
    const wasAdded = !membership.signed.roster.members.some(({ peer }) => peer === self)
    if (this.isLatecomer) log.info('the run has started without this member, which joins it now')
    else if (absent.length === 0) logCompleteSwarm(log, members, tracker.role)
    else if (wasAdded) log.info('the members have admitted this member, which joins their run now')
    else log.info('starting without some members, which may join later', { absent: absent.join(',') })
    await waitForFollowers(waiting, () => wasAdded || this.isLatecomer)
  }

  /** Whether `peer` was absent at the start, and is not here now. No later stage waits for such a member. */
  readonly isAbsent = (peer: PeerId): boolean =>
    this.observed?.absentAtStart.includes(peer) === true && !this.#notes.isHere(peer)

  /**
   * Resolves once enough members confirm that this one was there when they started. For a latecomer, it only rejects
   * when `signal` aborts.
   */
  async untilConfirmedOnTime(signal: AbortSignal): Promise<void> {
    const { members, f } = this.#member.history.current
    const needed = Math.min(f + 1, members.length - f - 1)
    const countWitnesses = () => this.#lists().filter((list) => !list.includes(this.#host.self)).length
    while (countWitnesses() < needed) {
      await this.#notes.nextChange(signal)
      signal.throwIfAborted()
    }
  }

  /** Call this after each step, with what became of the members' vectors. */
  noteStep(step: Step, marks: ReadonlyMap<PeerId, Mark>): void {
    this.#lowerTolerance(this.#missing.addRound(step, marks))
    const { observed } = this
    if (observed === undefined) return
    // Under some protocols, a member gets no vectors from certain others.
    const tookPart = (peer: PeerId) => (marks.has(peer) ? !isMiss(marks.get(peer)) : this.#notes.isHere(peer))
    const absentThroughout = observed.absentThroughout.filter((peer) => !tookPart(peer))
    if (absentThroughout.length < observed.absentThroughout.length)
      void this.#file.update({ observed: { ...observed, absentThroughout } })
  }

  /** Call this when `peer` reports that its script had failed in `step`. */
  noteFailure(peer: PeerId, step: Step): void {
    // The failures of a private script depend on its records, so they must not change a statement.
    if (this.#member.swarm.settings.privacy === undefined) this.#lowerTolerance(this.#missing.add(step, peer))
  }

  /**
   * Call this before signing. Counts this member as missing from the rounds up to `last` that it has not completed.
   *
   * @param lacking the rounds that the whole swarm has lost or skipped
   */
  noteOwnRounds(completed: Rounds, lacking: Rounds, last: Step): void {
    const { swarm, membership } = this.#member
    const { settings, plan } = swarm
    const { self } = this.#host
    if (plan.evaluators?.has(self) || isEvaluationRun(settings)) return
    const wasAdded = !membership.signed.roster.members.some(({ peer }) => peer === self)
    const first = wasAdded ? (completed[0]?.[0] ?? last) : (settings.continues?.step ?? 0) + 1
    const missed = gapsIn(
      confirmedRounds([completed, lacking], 0),
      first,
      Math.min(last, settings.training.steps),
    )
    if (missed.length > 0) this.#lowerTolerance(1)
  }

  #lowerTolerance(missing: number): void {
    const { observed } = this
    const toleratedAttackers = Math.max(0, this.#member.history.current.f - missing)
    if (observed !== undefined && toleratedAttackers < observed.toleratedAttackers)
      void this.#file.update({ observed: { ...observed, toleratedAttackers } })
  }

  /** The attendance so far. Who was absent at the start is taken from all members, because a latecomer cannot know it. */
  status(): RunAttendance | undefined {
    const { observed } = this
    if (observed === undefined) return undefined
    const absentAtStart = this.#confirmedAbsent()
    const { f } = this.#member.history.current
    return {
      absentAtStart,
      absentThroughout: absentAtStart.filter((peer) => observed.absentThroughout.includes(peer)),
      toleratedAttackers: Math.max(0, Math.min(observed.toleratedAttackers, f - absentAtStart.length)),
    }
  }

  #lists(): (readonly PeerId[])[] {
    return this.#notes.listsOf(this.#member.history.current.members.map(({ peer }) => peer))
  }

  #confirmedAbsent(): PeerId[] {
    const lists = [...this.#lists(), this.observed?.absentAtStart ?? []]
    return confirmedAbsent(lists, this.#member.history.current.f)
  }
}
