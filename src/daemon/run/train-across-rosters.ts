/**
 * A member's participation in a run. Each roster has its own mesh. When the roster changes, the member closes the old
 * mesh and joins the new one as if returning from an absence. It keeps its connections, its learner and its model.
 */

import { needsMeasuring } from '../../agreement/measuring-round.ts'
import { minimumOf } from '../../data/common/minimum-count.ts'
import { removeSavedRound } from '../../local-steps/saved/round-file.ts'
import type { Mesh, PeerId, Step } from '../../messaging/mesh.ts'
import { modelShape, readModel } from '../../model/files/model-file.ts'
import { isExternal, type Learner, wrapLearner } from '../../model/learner.ts'
import { Trainer } from '../../model/trainer/trainer.ts'
import type { Libp2pMesh } from '../../peer/libp2p-mesh.ts'
import { maxAttestedRanges } from '../../peer/limits.ts'
import type { ChangedRoster } from '../../peer/membership/roster-history.ts'
import {
  type AskForAttestation,
  type AttestationAnswer,
  type AttestationQuestion,
  exchangeAttestations,
} from '../../peer/services/attestations.ts'
import { serveBlocks } from '../../peer/services/file-blocks.ts'
import { type FetchFile, fileFetcher, serveFiles } from '../../peer/services/member-files.ts'
import { canReturn } from '../../protocols/recovery-method.ts'
import { maxAttackersByRole } from '../../protocols/roles.ts'
import { combineFor } from '../../protocols/run-options.ts'
import { hasTimetable } from '../../settings/defences.ts'
import type { BestRound } from '../../state/best-round.ts'
import { findDamagedCheckpoint } from '../../state/damage/damaged-files.ts'
import { ModelFilePace } from '../../state/model-file-pace.ts'
import { readRunState, type StoredRunState } from '../../state/run-state.ts'
import { logFailedSave, tolerateFullDisk } from '../../state/save-model.ts'
import {
  modelPath,
  ownFirstModelPath,
  type StoredMembership,
  scriptModelPath,
  writeMembership,
} from '../../state/state-directory.ts'
import { hasUncalibratedModel, restoreOnnx } from '../../state/stored-model.ts'
import { type DaemonReport, StepDurations } from '../../status/status.ts'
import { isEvaluationRun } from '../../swarm-file/evaluation-run.ts'
import { howToPause } from '../../swarm-file/pausing.ts'
import { swarmUnder } from '../../swarm-file/resize-swarm.ts'
import { Cleanup, type Lifetime } from '../../util/cleanup.ts'
import { type Log, silentLog } from '../../util/log.ts'
import { type AttendanceKeeper, openAttendance } from '../attendance/attendance-keeper.ts'
import { predictCost } from '../cost/predict-cost.ts'
import { daemonError } from '../errors.ts'
import { wrapForAttack } from '../learner/attacker.ts'
import {
  type ReceiveFirstModelOptions,
  receiveFirstModel,
  receiveScriptModel,
} from '../learner/first-model.ts'
import { type OpenedAggregator, openAggregator } from '../learner/open-aggregator.ts'
import { type OpenedLearner, openLearner } from '../learner/open-learner.ts'
import type { OwnFirstModel } from '../learner/own-first-model.ts'
import type { MemberPrivacy } from '../learner/private-run.ts'
import { sendsScriptModel } from '../learner/script-model.ts'
import {
  giveStatistics,
  hasScriptStatistics,
  statisticsMetadata,
  statisticsPath,
} from '../learner/script-statistics.ts'
import { tolerateSlowTrainer } from '../learner/slow-trainer.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import type { GatheredSwarm } from '../membership/gather-members.ts'
import { memberNumber } from '../membership/member-number.ts'
import { type RosterService, rosterChanged } from '../membership/roster-service.ts'
import { handoverFiles } from '../recovery/handover.ts'
import { attestationOf } from '../recovery/model-digest.ts'
import { type KeptState, openRecovery } from '../recovery/open-recovery.ts'
import { ServedModels } from '../recovery/served-models.ts'
import { recordStartBeforePublishing } from '../recovery/write-then-sign.ts'
import { openMesh } from '../start/open-mesh.ts'
import type { PeerContext } from '../start/open-peer.ts'
import { checkBeforeStart, modelMetadata } from '../start/preflight.ts'
import { QuorumMonitor } from '../status/quorum.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import { isPastMeasuring } from './earlier-result.ts'
import type { Ending } from './open-ending.ts'
import { openMemory, type RunMemory } from './open-memory.ts'
import type { Pace } from './open-pace.ts'
import { openRuleContext } from './open-rule-context.ts'
import { RecordKeeper } from './record-keeper.ts'
import { checkSourceRun } from './source-run.ts'
import { train } from './train.ts'

/** A peer that has become a member. */
export interface AdmittedPeer extends GatheredSwarm {
  readonly peer: PeerContext
  /** The swarm as its founder described it. */
  readonly swarm: KnownSwarm
  readonly tracker: StatusTracker
  readonly rosters: RosterService
  readonly privacy: MemberPrivacy | undefined
  readonly pace: Pace
  readonly ending: Ending
  readonly best: BestRound | undefined
  readonly ownFirstModel: OwnFirstModel | undefined
}

/** A member's state that survives roster changes, such as the model that it trains. */
interface Run extends AdmittedPeer, OpenedAggregator, RunMemory {
  readonly aggregator: OpenedAggregator
  readonly kept: KeptState
  readonly served: ServedModels
  readonly record: RecordKeeper
  /** Undefined if the run needs all members to start. */
  readonly attendance: AttendanceKeeper | undefined
  readonly durations: StepDurations
  readonly fetchFile: FetchFile
  readonly askForAttestation: AskForAttestation
  /** The state directory as earlier processes have left it. */
  readonly stored: StoredRunState
  /** Closes the learner that the daemon has opened. */
  readonly learnerCleanup: Cleanup
  opened?: OpenedLearner
  term?: Term
}

/** The resources that a run uses while one version of the roster is in effect. */
interface Term {
  readonly roster: ChangedRoster
  /** The swarm's settings, with the n, f and last step of `roster`. */
  readonly swarm: KnownSwarm
  readonly mesh: Libp2pMesh
  /** Ends when the roster changes or the run ends. */
  readonly lifetime: Lifetime
}

type Outcome = Pick<DaemonReport, 'stepMs' | 'modelPath' | 'failure'>

/**
 * Trains until the run ends. If the roster changes, training continues with the new members.
 *
 * - After a change, members skip a block only if they stopped in different rounds and a required member stays silent.
 * - Under `learn` and `monna`, a new member only receives during its first block. If too few members remain without it,
 *   all skip the rest of that block.
 * - A change after the last round makes finished members repeat that round, because slower ones may need them. They
 *   keep their model, and give up if too few take part within `limits.lingerMs`.
 *
 * @throws DAEMON_REMOVED
 */
export async function trainAcrossRosters(admitted: AdmittedPeer): Promise<Outcome> {
  const { peer, tracker } = admitted
  const host = await peer.openHost()
  const aggregator = openAggregator(peer.options.rules, peer.cleanup)
  tracker.setInfluenceSource((aggregate) => aggregator.influences.of(aggregate))
  const kept: KeptState = {}
  const attendance = await openAttendance(admitted, host)
  const record = new RecordKeeper({ ...admitted, attendance }, host)
  const attest = async (
    { round, entering }: AttestationQuestion,
    asker: PeerId,
  ): Promise<AttestationAnswer> => {
    const { latest, returns } = kept
    // Members of 0.7.0 take an empty answer for a broken call, so even a member that is still loading sends a field.
    if (round !== undefined)
      return { ...returns?.rounds.attest(round), unawareStep: returns?.base.unawareStep ?? 0 }
    if (entering !== undefined) returns?.base.noteReturn(asker, entering)
    const attestation = latest && (await attestationOf(latest))
    if (latest !== kept.latest) return attest({}, asker)
    const model = attestation && { ...attestation, lacking: record.lacking?.slice(-maxAttestedRanges) }
    return { model, unawareStep: returns?.base.unawareStep ?? 0 }
  }
  const served = new ServedModels({ latest: () => kept.latest })
  const run: Run = {
    ...admitted,
    ...aggregator,
    combine: combineFor(admitted.swarm.plan, aggregator),
    ...openMemory(peer, admitted.swarm, aggregator.memory),
    aggregator,
    kept,
    served,
    learnerCleanup: new Cleanup(),
    record,
    attendance,
    durations: new StepDurations(),
    fetchFile: fileFetcher(host),
    askForAttestation: await exchangeAttestations(host, admitted.membership.signed.roster.run, attest),
    stored: await readRunState(peer.data),
  }
  if (run.stored.kind === 'damaged') throw run.stored.error
  await run.record.open()
  const { settings } = admitted.swarm
  const scriptModel = sendsScriptModel(settings) ? scriptModelPath(peer.data) : undefined
  const firstModel = run.ownFirstModel ? ownFirstModelPath(peer.data) : scriptModel
  const facts = hasScriptStatistics(settings) ? statisticsPath(peer.data) : undefined
  const read = handoverFiles(peer.data, served, firstModel, facts)
  const readBlocks = scriptModel && (await serveBlocks(host, scriptModel, settings.modelFile.bytes))
  await serveFiles(host, (name, at, blocks, request) => {
    if (blocks && readBlocks) return readBlocks(blocks, at)
    return name === 'final-weights' ? run.record.weights(at) : read(name, at, blocks, request)
  })
  const cleanup = new Cleanup()
  peer.cleanup.add(() => cleanup.run())
  peer.cleanup.add(() => run.learnerCleanup.run())
  for (;;) {
    peer.signal.throwIfAborted()
    try {
      run.term = await openTerm(run, cleanup)
      await attendance?.waitToStart(run.term.swarm, run.term.mesh.members, run.term.lifetime.signal)
      run.opened ??= await loadLearner(run, run.term)
      const outcome = await trainAndSave(run, run.term, run.opened)
      // `onFinished` may train alone, and then needs the memory of the card. An attack lasts as long as the mesh.
      if (peer.options.attack === undefined) await run.learnerCleanup.run()
      return outcome
    } catch (error) {
      if (error !== rosterChanged) throw error
    }
    await cleanup.run()
  }
}

async function openTerm(run: Run, cleanup: Cleanup): Promise<Term> {
  const { peer, tracker, rosters, memory, scratch } = run
  const { current: roster, outdated } = rosters
  const swarm = swarmUnder(run.swarm, roster)
  tracker.setMembers(roster.members)
  // The majority has decided on this roster, so this peer's own `outsideProof` does not count.
  const shown = tracker.status().swarm
  if (swarm.settings.n !== shown.n || swarm.settings.training.steps !== shown.steps)
    tracker.setFacts(checkBeforeStart(swarm, peer.identity.peer, { ...peer.options, outsideProof: true }))
  const mesh = await openMesh(
    {
      host: await peer.openHost(),
      roster,
      swarm,
      memory,
      scratch,
      faults: peer.faults,
      drops: peer.drops,
      addresses: run.addresses(),
      ...(peer.options.attack !== undefined && { attacker: peer.identity.peer }),
      onTooFarBehind(theirStep) {
        // If the protocol lets members return, `learnWithRecovery` brings this peer back. Otherwise the run
        // fails.
        if (canReturn(swarm)) return
        const { window } = swarm
        peer.fail(daemonError({ code: 'DAEMON_TOO_FAR_BEHIND', step: tracker.step + 1, window, theirStep }))
      },
    },
    cleanup,
  )
  tracker.setDatagramSource(() => mesh.datagrams())
  rosters.setEvidenceSource(roster, () => mesh.evidence())
  watchPresence(peer.log, swarm, tracker, mesh, cleanup)
  return { roster, swarm, mesh, lifetime: { cleanup, signal: AbortSignal.any([peer.signal, outdated]) } }
}

/**
 * Wraps `mesh` so that this peer notes on disk that training has begun, before it publishes its first training message.
 * The note keeps a restarted peer from beginning again at step 1.
 */
function recordStart({ data, fail }: PeerContext, membership: StoredMembership, mesh: Mesh): Mesh {
  return recordStartBeforePublishing(mesh, async () => {
    try {
      await writeMembership(data, { ...membership, hasBegun: true })
    } catch (error) {
      fail(error as Error)
      throw error
    }
  })
}

/** Tells the status tracker which members are connected, until the roster changes or the run ends. */
function watchPresence(
  log: Log,
  swarm: KnownSwarm,
  tracker: StatusTracker,
  mesh: Mesh,
  cleanup: Cleanup,
): void {
  const { standing, outsideProof, quorum } = tracker.status()
  tracker.setQuorumMonitor(
    new QuorumMonitor({
      members: mesh.members,
      maxAbsent: maxAttackersByRole(swarm.protocol, swarm.settings.f),
      advice: howToPause(swarm),
      standing,
      lapses: quorum?.lapses,
      // Outside the proof there is no guarantee to lose, so do not log a lost quorum.
      log: outsideProof ? silentLog : log,
    }),
  )
  const stop = new AbortController()
  const watch = async () => {
    for await (const peers of mesh.presence({ signal: stop.signal })) tracker.setPresent(peers)
  }
  const watching = watch()
  cleanup.add(async () => {
    stop.abort()
    await watching
  })
}

/**
 * Returns a proxy for the current mesh, which is replaced at each roster change. A change makes a running `listen`
 * throw. Call `listen` again to continue on the new mesh.
 */
function currentMesh(run: Run, first: Term): Pick<Mesh, 'self' | 'listen'> {
  return {
    self: first.mesh.self,
    async *listen(pattern, options) {
      const { mesh, lifetime } = run.term ?? first
      const { signal } = lifetime
      yield* mesh.listen(pattern, { signal: AbortSignal.any([options.signal, signal]) })
      signal.throwIfAborted()
    },
  }
}

/**
 * Returns which share of the data set this member trains on after a roster change.
 * For example, `{ members: 4, index: 0 }` is the first of four shares. The number of shares stays the swarm's original
 * n.
 *
 * Returns undefined if the roster never changed, or if this member has no share.
 */
function shareIn({ members, latest }: ChangedRoster, { peer, swarm }: Run) {
  const own = members.find((member) => member.peer === peer.identity.peer)
  const { n } = swarm.settings
  return own?.share === undefined || latest.length === 0 ? undefined : { members: n, index: own.share % n }
}

async function loadLearner(run: Run, term: Term): Promise<OpenedLearner> {
  const { options, data, identity, log, signal } = run.peer
  const { tracker, fetchFile, learnerCleanup: cleanup } = run
  const { swarm, mesh } = term
  tracker.enterPhase('loading', 'loading data and model')
  const { members } = mesh
  const own = options.learner
  if (own && isExternal(own)) await own.setMember?.(memberNumber(run.membership, identity.peer))
  const maxAttackers = swarm.settings.f + swarm.protocol.serverF
  // With this few members, attackers can make the facts about the data differ between members (docs/guides/data.md).
  const mayAgree = own === undefined && swarm.modelKind === 'file' && swarm.settings.privacy === undefined
  if ((mayAgree || hasScriptStatistics(swarm.settings)) && members.length <= 4 * maxAttackers)
    log.info('fewer than 4f+1 members: it is not proven that all agree on the same facts about the data')
  const receiving: ReceiveFirstModelOptions = {
    data,
    dataset: options.dataset,
    founder: swarm.document.founder,
    onDoing: (doing) => tracker.enterPhase('loading', doing),
    onWaiting: (missing) => tracker.setWaitingFor(missing),
    minimum: minimumOf(swarm.settings, options.minCount, (sentence) => log.warn(sentence)),
    mustCompare: swarm.settings.continues !== undefined,
    onDifferences(sentences) {
      for (const sentence of tracker.findings.addDifferences(sentences)) log.warn(sentence)
    },
    fetchFile,
    attendance: run.attendance,
    signal: term.lifetime.signal,
  }
  if (own && isExternal(own))
    await receiveScriptModel(mesh, swarm, { ...receiving, script: own, host: await run.peer.openHost() })
  if (run.stored.kind !== 'finished') await run.ownFirstModel?.load(mesh, swarm, receiving)
  if (own instanceof Trainer && !run.membership.hasBegun)
    await run.record.noteSource(await checkSourceRun(data, swarm.settings, own))
  if (own instanceof Trainer && hasScriptStatistics(swarm.settings)) {
    tracker.enterPhase('loading', 'agreeing on the data')
    await giveStatistics(mesh, await run.peer.openHost(), own, { ...receiving, swarm })
  }
  const file =
    own !== undefined || swarm.modelKind !== 'file'
      ? undefined
      : await receiveFirstModel(mesh, swarm, receiving)
  tracker.enterPhase('loading', 'loading data and model')
  const isRoundClosed = () => run.pace.rounds.isRoundClosed
  const opened = await openLearner(
    {
      ...options,
      isUncalibrated: run.membership.hasBegun && hasUncalibratedModel(data),
      isRoundClosed,
      keepUp: (script) =>
        tolerateSlowTrainer(script, {
          mesh: currentMesh(run, term),
          maxAttackers,
          isRoundClosed,
          onStep: run.pace.onScriptStep,
          hasRoundLimit: hasTimetable(swarm.settings),
          log,
          signal,
        }),
      swarm,
      members,
      self: identity.peer,
      file,
      share: shareIn(term.roster, run),
      reservedBytes: predictCost(swarm, options).disk.underAttack,
      privacy: run.privacy,
    },
    { cleanup, signal },
  )
  const { learner, summary } = opened
  if (summary === undefined) {
    log.info('ready to train with its own learner', { parameters: learner.dimension })
    return opened
  }
  const { engine, samples, skipped } = summary
  tracker.setBackend(engine, skipped, summary.gpu)
  const model = `${swarm.settings.model}`
  log.info('ready to train', { model, parameters: learner.dimension, backend: engine, samples })
  for (const { engine, reason } of skipped) log.info('backend not used', { backend: engine, reason })
  for (const warning of summary.warnings) log.warn(warning)
  return opened
}

async function trainAndSave(
  run: Run,
  { swarm, mesh, roster: { changes, end }, lifetime }: Term,
  { learner: training, save, digest }: OpenedLearner,
): Promise<Outcome> {
  const { peer, tracker, combine, membership, kept, durations, fetchFile, best } = run
  const isEnded = end !== undefined
  // The repeated last round trains nothing, but it may measure.
  const learner =
    isEnded && !needsMeasuring(swarm.plan, run.opened?.layout) ? withoutTraining(training) : training
  // Files from before a vote to end the run are not closed, however many steps they have.
  const stored = run.stored.run?.steps === swarm.settings.training.steps ? run.stored : undefined
  const storedStep = stored?.run?.modelStep ?? -1
  const { hasModel: isFinished = false, hasCheckpoint = false } = stored?.kind === 'finished' ? stored : {}
  const { options, data, log, fail, signal } = peer
  const { attack } = options
  if (kept.latest === undefined) await run.record.noteFirstWeights(() => digest(data))
  if (isFinished && best !== undefined && best.report() === undefined)
    log.warn('--best keeps no round, because this run is finished already')
  // An evaluation has no checkpoint: its first model is also its last.
  const isEvaluation = isEvaluationRun(swarm.settings)
  if (isFinished && !hasCheckpoint && !isEvaluation) return endWithoutCheckpoint(run, storedStep)
  const isRepeated = isFinished && kept.latest === undefined
  const recovery = await openRecovery(
    peer,
    {
      swarm,
      membership,
      mesh,
      served: run.served,
      learner,
      tracker,
      kept,
      fetchFile,
      askForAttestation: run.askForAttestation,
      combine,
      record: run.record,
      digest: () => digest(data),
      changes,
      isEnded,
      isHonest: attack === undefined,
      withheld: run.privacy?.withheld,
      attendance: run.attendance,
    },
    lifetime,
  )
  const honest = { mesh: recovery?.mesh ?? recordStart(peer, membership, mesh), learner }
  const path = modelPath(data)
  let isSaved = false
  const statistics = await statisticsMetadata(data, swarm.settings)
  const saverOf = (step: Step) => (directory: string) =>
    save(directory, { ...modelMetadata(swarm, step, tracker.status()), ...statistics })
  const { steps } = swarm.settings.training
  const modelFile = new ModelFilePace(learner.dimension, mesh.clock)
  const write = async (step: Step, isLast = tracker.isDone) => {
    if (attack !== undefined) {
      // An attacker's model is no result, but after a restart of all it must resume where the others do.
      if (step < steps) await recovery?.save()
      return
    }
    if (recovery !== undefined && !isLast && !modelFile.isDue) return recovery.save()
    // Even the same weights would get other metadata, and the files of today's release.
    const isStored = isFinished || step <= storedStep
    try {
      // A restart that found the final model's file without its checkpoint could neither measure nor sign it.
      if (step > (recovery?.savedStep ?? 0) || !isStored) await recovery?.save()
    } finally {
      if (!isStored) await saverOf(step)(data)
      else if (isFinished && options.learner === undefined) await restoreOnnx(data, saverOf(step))
    }
    isSaved = true
    modelFile.noteWritten()
    log.info(isStored ? 'the stored model is kept' : 'model written', { step, path })
  }
  const savedStep = recovery?.savedStep ?? 0
  // Otherwise a checkpoint in this directory belongs to another run.
  const mayHaveTrained = membership.hasBegun || swarm.settings.continues !== undefined
  const hasTrained = savedStep > 0 && mayHaveTrained
  const failure = await train(
    {
      ...(attack === undefined
        ? honest
        : wrapForAttack(attack, honest, {
            swarm,
            cleanup: lifetime.cleanup,
            layout: run.opened?.layout,
            tracker,
            fail,
          })),
      recovery,
      pace: run.pace,
      stop: swarm.plan.evaluators?.has(mesh.self) || attack ? undefined : options.roundStop,
      unreached: run.unreached,
      record: run.record,
      attendance: run.attendance,
      ending: run.ending,
      isEnded,
      isRepeated,
      isPastMeasuring: await isPastMeasuring(run.stored, savedStep),
      damagedCheckpoint: mayHaveTrained ? await findDamagedCheckpoint(data) : undefined,
      layout: run.opened?.layout,
      ruleContext: await openRuleContext(peer, {
        swarm,
        mesh,
        opened: run.opened,
        expectsState: hasTrained && savedStep < steps,
        run: membership.signed.roster.run,
      }),
      script: options.learner && isExternal(options.learner) ? options.learner : undefined,
      data,
      swarm,
      tracker,
      log,
      transferMs: () => mesh.traffic().transferMs,
      aggregator: run.aggregator,
      blockwise: run.blockwise,
      role: tracker.role,
      isHonest: attack === undefined,
      save: tolerateFullDisk(write, log),
      saveInterrupted: logFailedSave(async (step) => {
        // Within a step, the learner may hold this member's private model.
        const { latest } = kept
        if (latest !== undefined) await learner.load(latest.parameters)
        await write(Math.min(step, latest?.step ?? step), true)
      }, log),
      keepIfBest:
        best && !isFinished
          ? (step, evaluation) => best.consider(step, evaluation, saverOf(step))
          : undefined,
      onStep: durations.add,
    },
    { signal, outdated: lifetime.signal },
  )
  const stepMs = durations.values()
  if (failure !== undefined) return { stepMs, failure: { code: failure.code, message: failure.message } }
  return isSaved ? { stepMs, modelPath: path } : { stepMs }
}

function withoutTraining(learner: Learner): Learner {
  const gradient = async () => new Float32Array(learner.dimension)
  return wrapLearner(learner, { gradient, async apply() {}, async takeSteps() {} })
}

/** Ends a start in a finished run whose last checkpoint is lost. Training again would replace the result. */
async function endWithoutCheckpoint({ peer, tracker }: Run, step: Step): Promise<Outcome> {
  const { data, log, options } = peer
  const path = modelPath(data)
  // The caller's learner or script takes its model for the result.
  const { learner } = options
  if (learner !== undefined) {
    const shape = { ...modelShape(learner.dimension), ...(isExternal(learner) && { layout: learner.layout }) }
    await learner.load((await readModel(path, shape)).parameters)
  }
  await removeSavedRound(data)
  log.warn('the run is finished, but its last checkpoint is lost, so the model is not measured again', {
    path,
  })
  tracker.setStep(step)
  tracker.enterPhase('done', 'keeping the stored model')
  return { stepMs: [], modelPath: path }
}
