/** A member's waiting (messaging/deadlines/patience.ts, mesh/waiting), and its counts of the steps in which it has trained. */

import { Patience, type WorkClaim } from '../../messaging/deadlines/patience.ts'
import type { Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import { isExternal } from '../../model/learner.ts'
import { Trainer } from '../../model/trainer/trainer.ts'
import { systemClock } from '../../peer/base/system.ts'
import { peerError } from '../../peer/errors.ts'
import type { Note } from '../../peer/services/member-notes.ts'
import type { Sharing } from '../../peer/services/share-with-members.ts'
import { learnerSize } from '../../protocols/learner-size.ts'
import { areModelsEqual } from '../../protocols/traits.ts'
import { hasTimetable } from '../../settings/defences.ts'
import { readPatience, type WaitVotes, writePatience } from '../../state/state-directory.ts'
import { isLeftOut } from '../../swarm-file/fold.ts'
import type { CodedError } from '../../util/coded-error.ts'
import type { MissCause } from '../../util/format.ts'
import { logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'
import type { ScriptOutcome } from '../learner/slow-trainer.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import type { GatheredSwarm } from '../membership/gather-members.ts'
import type { PeerContext } from '../start/open-peer.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import { WaitStatus } from '../status/wait-status.ts'
import { DaemonWaiting } from '../waiting/daemon-waiting.ts'
import { startOverdueAfterMs } from '../waiting/overdue.ts'
import { openPaceFile } from '../waiting/pace-file.ts'
import { SplitModels } from '../waiting/split-models.ts'
import { WaitWarnings } from '../waiting/wait-warnings.ts'

export interface Pace {
  readonly patience: Patience
  readonly rounds: DaemonWaiting
  /** Undefined if the members' models may differ by design. */
  readonly models: SplitModels | undefined
  /** The members whose claimed size has made this peer wait in vain. */
  readonly warnings: readonly CodedError[]
  /** Records that the script has answered in `step`, or that this peer goes on without its answer. */
  readonly onScriptStep: (step: Step, outcome: ScriptOutcome) => void
  /** Completes this peer's counts after its last step, and sends them before the others write their reports. */
  readonly onEnd: () => void
  /** Stores and announces a change of the operator's votes. @throws DAEMON_NO_ROUND_LIMIT */
  readonly vote: (change: Partial<WaitVotes>) => Promise<void>
  /** Tells the others that this peer stops, so that they do not take it for a broken link. */
  readonly leave: () => void
  readonly noteFor: (member: PeerId) => Note
  readonly hear: (member: PeerId, note: Note) => void
}

export async function openPace(
  peer: PeerContext,
  { settings, plan, protocol }: KnownSwarm,
  { membership, history }: GatheredSwarm,
  tracker: StatusTracker,
  notes: Pick<Sharing, 'changed' | 'ask'>,
): Promise<Pace> {
  const { data, identity, options, log } = peer
  const { run } = membership.signed.roster
  const { learner } = options
  const script = learner && isExternal(learner) ? learner : undefined
  // A built-in model takes the same number of batches at every member, so there a size explains no delay.
  const followsSizes = learner !== undefined && settings.synchrony.deadlineMs === 'auto'
  // A private member tells neither its size nor that its script fails, because both depend on its records.
  const isPrivate = settings.privacy !== undefined
  const tellsSize =
    followsSizes && !isPrivate && !plan.sizes?.has(identity.peer) && !plan.evaluators?.has(identity.peer)
  let hasLeft = false
  let hasToldMeasuring = false
  let votes = await readVotes(data, settings, run)
  const paceFile = await openPaceFile(data, run)
  peer.cleanup.add(paceFile.settle)
  let answeredStep: Step = 0
  let trainedStep: Step = 0
  let hadSkipped = false
  /** The last step that has gone on without the script, until the script answers. */
  let overtaken: { readonly step: Step; readonly cause: MissCause } | undefined
  // This peer skips steps when it catches up. Meanwhile the script is still the cause.
  const markSkippedUpTo = (last: Step) => {
    if (overtaken === undefined) return
    for (let step = overtaken.step + 1; step <= last; step++)
      tracker.histories.addUntrained(step, overtaken.cause)
  }

  const isRestarting = () => !isPrivate && script?.health?.() === 'restarting'
  const isTimed = () => hasTimetable({ ...settings, f: history.current.f })
  const isWorking = () => {
    if (hasLeft || isRestarting()) return false
    // Otherwise the staged attack `silent` would also claim to be a slow site, and hold up the rounds.
    const isSilent = options.attack?.kind.isSilentIn?.(tracker.step + 1) === true
    // A start is work too. The others take a member that is idle and not yet in their rounds for one that has stopped.
    if (rounds.isInUse || (isTimed() && !tracker.isTakingPart)) return !isSilent && rounds.isWorking
    return !(isSilent && settings.synchrony.waitForSlow) && tracker.isTakingPart && overtaken === undefined
  }
  // A restarted member greets only once it has loaded. Until then, the others would take it for disconnected.
  const loadsUntil =
    systemClock.now() + startOverdueAfterMs(settings.synchrony, paceFile.earlier?.trainingMs ?? 0)
  const isReturning = () =>
    membership.hasBegun && isTimed() && tracker.isLoading && systemClock.now() < loadsUntil
  const isMeasuring = () => rounds.isMeasuring || isReturning()
  const ownClaim = (): WorkClaim => ({
    size: !tellsSize ? 0 : script && answeredStep === 0 ? null : learnerSize(learner),
    isWorking: isWorking(),
    ...votes,
    ...(rounds.isAgreeing && !tracker.isDone && { isAgreeing: true }),
    ...(isMeasuring() && { isMeasuring: true }),
    trainingMs: isPrivate ? undefined : statedMs(rounds.work.longestMs),
  })
  const warnings: CodedError[] = []
  const votesToStop = () => history.current.members.length - history.current.f - protocol.serverF
  const roster = () => ({
    members: history.current.members.map(({ peer }) => peer),
    f: history.current.f + protocol.serverF,
  })
  const patience = new Patience({
    self: identity.peer,
    clock: systemClock,
    roster,
    ownClaim,
    sizeOf: (member, claimed) => (followsSizes ? (plan.sizes?.get(member) ?? claimed) : 0),
    ask: (member) => notes.ask(member),
    onLargeMember: (member, records) =>
      log.info('rounds wait for a member that claims far more records than others', {
        peer: member,
        records,
      }),
    onLongWait(member, size) {
      const warning = peerError({ code: 'PEER_LONG_WAIT', peer: member, size, votes: votesToStop() })
      warnings.push(warning)
      log.warn(...logLineOf(warning))
    },
    onSlowMember: (wait) =>
      log.warn(...logLineOf(peerError({ code: 'PEER_SLOW_MEMBER', ...wait, votes: votesToStop() }))),
  })
  const rounds: DaemonWaiting = new DaemonWaiting({
    self: identity.peer,
    settings: settings.synchrony,
    roster,
    isRestarting,
    patience,
    paceFile,
    onMeasured: () => hasToldMeasuring && notes.changed(),
    faults: peer.faults,
    tracker,
    warnings: new WaitWarnings({
      sizes: patience,
      votes: votesToStop,
      keep: (one) => warnings.push(one),
      log,
    }),
  })
  const models =
    areModelsEqual({ protocol, plan }) && options.attack === undefined
      ? new SplitModels({ roster, warn: (one) => log.warn(...logLineOf(one)) })
      : undefined
  tracker.setWaitStatus(new WaitStatus(patience, rounds))
  return {
    patience,
    rounds,
    models,
    warnings,
    onScriptStep(step, outcome) {
      const hasAnswered = outcome !== 'overtaken'
      markSkippedUpTo(step - 1)
      // A private script that fails answers with zeros.
      const health = script?.health?.() ?? 'sound'
      const cause = health === 'sound' ? 'slow' : health === 'left' ? 'left' : 'failed'
      const isSound = hasAnswered && health === 'sound'
      const hasSkipped = isSound && !isPrivate && script instanceof Trainer && script.hasSkipped
      if (isSound) answeredStep = step
      if (isSound && !hasSkipped && outcome !== 'late') trainedStep = step
      if (trainedStep === step) tracker.histories.addTrained(step)
      // Earlier releases drop a note with an unknown cause, so a skipped round has none of its own.
      else tracker.histories.addUntrained(step, hasSkipped ? 'left' : cause)
      // The others must know of a skipped round before they sign their statements.
      const isNews = hasSkipped || hadSkipped || (overtaken === undefined) !== hasAnswered
      hadSkipped = hasSkipped
      overtaken = hasAnswered ? undefined : { step, cause }
      rounds.work.isOvertaken = !hasAnswered
      if (isNews) notes.changed()
    },
    onEnd() {
      markSkippedUpTo(tracker.step)
      tracker.histories.addStep(tracker.step, new Map())
      notes.changed()
    },
    noteFor(member) {
      hasToldMeasuring ||= isMeasuring()
      const { untrained, ...missed } = tracker.histories.noteFor(member)
      return {
        ...ownClaim(),
        ...missed,
        models: models?.fingerprints,
        untrained: untrained.map(([step, cause]) => [step, isPrivate ? 'late' : cause]),
      }
    },
    hear(member, note) {
      tracker.histories.hear(member, note)
      models?.hear(member, note.models)
      patience.hear(
        member,
        isLeftOut(settings, member) ? { ...note, size: 0, voteMs: null, limitVoteMs: undefined } : note,
      )
      rounds.update()
    },
    async vote(change) {
      if (change.limitVoteMs !== undefined && !isTimed()) throw daemonError({ code: 'DAEMON_NO_ROUND_LIMIT' })
      await writePatience(data, { run, ...votes, ...change })
      votes = { ...votes, ...change }
      patience.update()
      rounds.update()
      notes.changed()
    },
    leave() {
      hasLeft = true
      notes.changed()
    },
  }
}

/** Votes also hold for more rounds, and for the next runs of a study. */
export function readVotes(data: string, settings: KnownSwarm['settings'], run: string): Promise<WaitVotes> {
  return readPatience(data, settings.continues || settings.studyRun ? undefined : run)
}

/**
 * Rounds up to two significant digits and at least 0.1 s, because each change costs a note to every member.
 *
 * Private and simulated members state no training time.
 */
function statedMs(ms: Milliseconds | undefined): Milliseconds | undefined {
  if (ms === undefined) return undefined
  const unit = 10 ** Math.max(2, Math.floor(Math.log10(ms)) - 1)
  return unit * Math.ceil(ms / unit)
}
