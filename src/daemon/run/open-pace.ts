/** A member's waiting (mesh/patience.ts), and its counts of the steps in which it has trained. */
import type { Attack } from '../../attack/parse-attack.ts'
import type { Milliseconds, PeerId, Step } from '../../mesh/mesh.ts'
import { Patience, type WorkClaim } from '../../mesh/patience.ts'
import { isExternal } from '../../model/learner.ts'
import { Trainer } from '../../model/trainer/trainer.ts'
import { systemClock } from '../../peer/base/system.ts'
import { peerError } from '../../peer/errors.ts'
import type { Note } from '../../peer/services/member-notes.ts'
import type { Sharing } from '../../peer/services/share-with-members.ts'
import { learnerSize } from '../../protocols/learner-size.ts'
import type { CodedError } from '../../util/coded-error.ts'
import type { MissCause } from '../../util/format.ts'
import { logLineOf } from '../../util/log.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import type { GatheredSwarm } from '../membership/gather-members.ts'
import type { PeerContext } from '../start/open-peer.ts'
import { readPatience, writePatience } from '../state/state-directory.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import { isLeftOut } from '../swarm/fold.ts'

export interface Pace {
  readonly patience: Patience
  /** The members whose claimed size has made this peer wait in vain. */
  readonly warnings: readonly CodedError[]
  /** Records that the script has answered in `step`, or that this peer goes on without its answer. */
  readonly onScriptStep: (step: Step, hasAnswered: boolean) => void
  /** Completes this peer's counts after its last step, and sends them before the others write their reports. */
  readonly onEnd: () => void
  /** Stores and announces the operator's vote; null withdraws it. */
  readonly vote: (ms: Milliseconds | null) => Promise<void>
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
  // Otherwise the staged attack `silent` would also claim to be a slow site, and hold up the first round.
  const isSilent = settings.synchrony.waitForSlow === true && isPlainSilence(options.attack?.kind)
  let voteMs = await readPatience(data, settings.continues ? undefined : run)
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

  const ownClaim = (): WorkClaim => ({
    size: !tellsSize ? 0 : script && answeredStep === 0 ? null : learnerSize(learner),
    isWorking:
      !isSilent &&
      tracker.isTakingPart &&
      overtaken === undefined &&
      (isPrivate || script?.health?.() !== 'restarting'),
    voteMs,
  })
  const warnings: CodedError[] = []
  const votesToStop = () => history.current.members.length - history.current.f - protocol.serverF
  const patience = new Patience({
    self: identity.peer,
    clock: systemClock,
    roster: () => ({
      members: history.current.members.map(({ peer }) => peer),
      f: history.current.f + protocol.serverF,
    }),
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
  tracker.setPatience(patience)
  return {
    patience,
    warnings,
    onScriptStep(step, hasAnswered) {
      markSkippedUpTo(step - 1)
      // A private script that fails answers with zeros.
      const health = script?.health?.() ?? 'sound'
      const cause = health === 'sound' ? 'slow' : health === 'left' ? 'left' : 'failed'
      const isSound = hasAnswered && health === 'sound'
      const hasSkipped = isSound && !isPrivate && script instanceof Trainer && script.hasSkipped
      if (isSound) answeredStep = step
      if (isSound && !hasSkipped) trainedStep = step
      if (trainedStep === step) tracker.histories.addTrained(step)
      // Earlier releases drop a note with an unknown cause, so a skipped round has none of its own.
      else tracker.histories.addUntrained(step, hasSkipped ? 'left' : cause)
      // The others must know of a skipped round before they sign their statements.
      const isNews = hasSkipped || hadSkipped || (overtaken === undefined) !== hasAnswered
      hadSkipped = hasSkipped
      overtaken = hasAnswered ? undefined : { step, cause }
      if (isNews) notes.changed()
    },
    onEnd() {
      markSkippedUpTo(tracker.step)
      tracker.histories.addStep(tracker.step, new Map())
      notes.changed()
    },
    noteFor(member) {
      const { untrained, ...missed } = tracker.histories.noteFor(member)
      return {
        ...ownClaim(),
        ...missed,
        untrained: untrained.map(([step, cause]) => [step, isPrivate ? 'late' : cause]),
      }
    },
    hear(member, note) {
      tracker.histories.hear(member, note)
      patience.hear(member, isLeftOut(settings, member) ? { ...note, size: 0, voteMs: null } : note)
    },
    async vote(ms) {
      await writePatience(data, { run, voteMs: ms })
      voteMs = ms
      patience.update()
      notes.changed()
    },
  }
}

/** Whether a staged attack sends nothing, and makes no claim of its own. */
function isPlainSilence(attack: Attack | undefined): boolean {
  return attack?.name === 'silent' && !/\b(?:claim|from|until)=/.test(attack.text)
}
