/** Connects a member's waiting to its notes, its operator's votes, its script and its status. */

import { Patience } from '../../messaging/deadlines/patience.ts'
import type { PeerId, Step } from '../../messaging/mesh.ts'
import { isExternal } from '../../model/learner.ts'
import { systemClock } from '../../peer/base/system.ts'
import type { Note } from '../../peer/services/member-notes.ts'
import type { Sharing } from '../../peer/services/share-with-members.ts'
import { learnerSize } from '../../protocols/learner-size.ts'
import { areModelsEqual } from '../../protocols/traits.ts'
import { hasTimetable } from '../../settings/defences.ts'
import { isLeftOut } from '../../settings/swarm-file/fold.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'
import type { ScriptOutcome } from '../learner/slow-trainer.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import type { GatheredSwarm } from '../membership/gather-members.ts'
import type { PeerContext } from '../start/open-peer.ts'
import { readPatience, type WaitVotes, writePatience } from '../state/state-directory.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import { WaitStatus } from '../status/wait-status.ts'
import { DaemonWaiting } from '../waiting/daemon-waiting.ts'
import { loadingAllowanceMs } from '../waiting/loading-time.ts'
import { startOverdueAfterMs } from '../waiting/overdue.ts'
import { OwnClaim } from '../waiting/own-claim.ts'
import { openPaceFile, type PaceFile } from '../waiting/pace-file.ts'
import { ScriptSteps } from '../waiting/script-steps.ts'
import { SplitModels } from '../waiting/split-models.ts'
import { patienceWarnings, WaitWarnings, type WarningOutlet } from '../waiting/wait-warnings.ts'

export interface MemberWaiting {
  /** Has all members' claims. Without a timetable, it also extends the deadlines of messaging/exchange.ts. */
  readonly patience: Patience
  /** Serves the rounds with a timetable (messaging/waiting/round-wait.ts). */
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

interface WaitingContext {
  readonly peer: PeerContext
  readonly swarm: KnownSwarm
  readonly gathered: GatheredSwarm
  readonly tracker: StatusTracker
  readonly notes: Pick<Sharing, 'changed' | 'ask'>
  readonly paceFile: PaceFile
}

export async function openWaiting(
  peer: PeerContext,
  swarm: KnownSwarm,
  gathered: GatheredSwarm,
  tracker: StatusTracker,
  notes: WaitingContext['notes'],
): Promise<MemberWaiting> {
  const { run } = gathered.membership.signed.roster
  const votes = await readVotes(peer.data, swarm.settings, run)
  const paceFile = await openPaceFile(peer.data, run)
  peer.cleanup.add(paceFile.settle)

  const waiting = new NotedWaiting({ peer, swarm, gathered, tracker, notes, paceFile }, votes)
  tracker.setWaitStatus(new WaitStatus(waiting.patience, waiting.rounds))
  return waiting
}

/** Votes also hold for more rounds, and for the next runs of a study. */
export function readVotes(data: string, settings: KnownSwarm['settings'], run: string): Promise<WaitVotes> {
  return readPatience(data, settings.continues || settings.studyRun ? undefined : run)
}

class NotedWaiting implements MemberWaiting {
  readonly patience: Patience
  readonly rounds: DaemonWaiting
  readonly models: SplitModels | undefined
  readonly warnings: CodedError[] = []
  readonly #context: WaitingContext
  readonly #script: ScriptSteps
  readonly #claim: OwnClaim
  /** Whether a note has said that this member works outside the rounds. The others then wait for a note that takes it back. */
  #hasToldOfOutsideWork = false

  constructor(context: WaitingContext, votes: WaitVotes) {
    this.#context = context
    this.#script = createScriptSteps(context)
    this.#claim = createOwnClaim(context, this.#script, votes)
    this.patience = this.#createPatience()
    this.rounds = this.#createRounds()
    this.models = createSplitModels(context)
  }

  readonly onScriptStep = (step: Step, outcome: ScriptOutcome): void => {
    const isUrgent = this.#script.record(step, outcome)
    this.rounds.work.isOvertaken = this.#script.isOvertaken
    if (isUrgent) this.#context.notes.changed()
  }

  readonly onEnd = (): void => {
    const { tracker, notes } = this.#context
    this.#script.recordMissedUpTo(tracker.step)
    tracker.histories.addStep(tracker.step, new Map())
    notes.changed()
  }

  readonly noteFor = (member: PeerId): Note => {
    const claim = this.#claim.current(this.rounds)
    this.#hasToldOfOutsideWork ||= claim.isMeasuring === true

    const { untrained, ...missed } = this.#context.tracker.histories.noteFor(member)
    return {
      ...claim,
      ...missed,
      models: this.models?.fingerprints,
      untrained: untrained.map(([step, cause]) => [step, isPrivate(this.#context) ? 'late' : cause]),
    }
  }

  readonly hear = (member: PeerId, note: Note): void => {
    const { swarm, tracker } = this.#context
    tracker.histories.hear(member, note)
    this.models?.hear(member, note.models)

    const hasSay = !isLeftOut(swarm.settings, member)
    this.patience.hear(member, hasSay ? note : { ...note, size: 0, voteMs: null, limitVoteMs: undefined })
    this.rounds.update()
  }

  readonly vote = async (change: Partial<WaitVotes>): Promise<void> => {
    const { peer, gathered, notes } = this.#context
    if (change.limitVoteMs !== undefined && !isTimed(this.#context))
      throw daemonError({ code: 'DAEMON_NO_ROUND_LIMIT' })

    // The disk comes first. Otherwise a note could carry the vote, and a crash before the write would withdraw it.
    const { run } = gathered.membership.signed.roster
    await writePatience(peer.data, { run, ...this.#claim.votes, ...change })
    this.#claim.vote(change)

    this.patience.update()
    this.rounds.update()
    notes.changed()
  }

  readonly leave = (): void => {
    this.#claim.leave()
    this.#context.notes.changed()
  }

  #createPatience(): Patience {
    const context = this.#context
    const { peer, swarm, notes } = context
    return new Patience({
      self: peer.identity.peer,
      clock: systemClock,
      roster: () => rosterOf(context),
      ownClaim: () => this.#claim.current(this.rounds),
      sizeOf: (member, claimed) => (followsSizes(context) ? (swarm.plan.sizes?.get(member) ?? claimed) : 0),
      ask: (member) => notes.ask(member),
      ...patienceWarnings(this.#warningOutlet()),
    })
  }

  #createRounds(): DaemonWaiting {
    const { peer, swarm, tracker, notes, paceFile } = this.#context
    return new DaemonWaiting({
      hasSpoilt: (member, step) => peer.faults.hasSpoilt(member, step),
      self: peer.identity.peer,
      settings: swarm.settings.synchrony,
      loadingAllowanceMs: loadingAllowanceMs(swarm.settings),
      roster: () => rosterOf(this.#context),
      isRestarting: () => this.#script.isRestarting,
      patience: this.patience,
      paceFile,
      onOutsideWorkDone: () => this.#hasToldOfOutsideWork && notes.changed(),
      tracker,
      warnings: new WaitWarnings({ ...this.#warningOutlet(), sizes: this.patience }),
    })
  }

  #warningOutlet(): WarningOutlet {
    return {
      votes: () => votesToWaitLess(this.#context),
      keep: (warning) => this.warnings.push(warning),
      log: this.#context.peer.log,
    }
  }
}

function createScriptSteps(context: WaitingContext): ScriptSteps {
  const { learner } = context.peer.options
  return new ScriptSteps({
    script: learner && isExternal(learner) ? learner : undefined,
    isPrivate: isPrivate(context),
    histories: context.tracker.histories,
  })
}

function createOwnClaim(context: WaitingContext, script: ScriptSteps, votes: WaitVotes): OwnClaim {
  const { peer, swarm, gathered, tracker, paceFile } = context
  const { synchrony } = swarm.settings
  return new OwnClaim({
    clock: systemClock,
    tracker,
    script,
    votes,
    isPrivate: isPrivate(context),
    waitsForSlow: synchrony.waitForSlow === true,
    maxLoadingMs: startOverdueAfterMs(swarm.settings, paceFile.earlier?.trainingMs ?? 0),
    size: () => claimedSize(context, script),
    hasBegun: () => gathered.membership.hasBegun,
    isTimed: () => isTimed(context),
    isSilentIn: (step) => peer.options.attack?.kind.isSilentIn?.(step) === true,
  })
}

function createSplitModels(context: WaitingContext): SplitModels | undefined {
  const { options, log } = context.peer
  if (!areModelsEqual(context.swarm) || options.attack !== undefined) return undefined

  return new SplitModels({ roster: () => rosterOf(context), warn: (one) => log.warn(...logLineOf(one)) })
}

/** Returns 0 if this member tells no size, and null until its script has reported one. */
function claimedSize(context: WaitingContext, script: ScriptSteps): number | null {
  const { identity, options } = context.peer
  const { sizes, evaluators } = context.swarm.plan
  if (options.learner === undefined || !followsSizes(context) || isPrivate(context)) return 0
  if (sizes?.has(identity.peer) || evaluators?.has(identity.peer)) return 0

  return script.isInFirstTraining ? null : learnerSize(options.learner)
}

/** A built-in model takes the same number of batches at every member, so there a size explains no delay. */
function followsSizes({ peer, swarm }: WaitingContext): boolean {
  return peer.options.learner !== undefined && swarm.settings.synchrony.deadlineMs === 'auto'
}

/** A private member tells neither its size nor that its script fails, because both depend on its records. */
function isPrivate({ swarm }: WaitingContext): boolean {
  return swarm.settings.privacy !== undefined
}

/** Whether the rounds of the current roster have a timetable. */
function isTimed({ swarm, gathered }: WaitingContext): boolean {
  return hasTimetable({ ...swarm.settings, f: gathered.history.current.f })
}

function rosterOf({ swarm, gathered }: WaitingContext): { readonly members: PeerId[]; readonly f: number } {
  const { members, f } = gathered.history.current
  return { members: members.map(({ peer }) => peer), f: f + swarm.protocol.serverF }
}

function votesToWaitLess(context: WaitingContext): number {
  const { members, f } = rosterOf(context)
  return members.length - f
}
