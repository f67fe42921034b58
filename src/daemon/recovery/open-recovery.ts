/** Reads the state that an earlier process of this peer saved, and prepares the peer to return to its run. */

import { fallbackRule, minVectors } from '../../agreement/guard.ts'
import type { Combine } from '../../agreement/rule.ts'
import { type ExactReturns, openExactReturns } from '../../local-steps/returning/exact-returns.ts'
import { openResuming, type Resuming } from '../../local-steps/saved/open-resuming.ts'
import { removeSavedRound } from '../../local-steps/saved/round-file.ts'
import { fixedDeadlineMs } from '../../messaging/deadlines/adaptive-deadline.ts'
import type { PeerId, Step } from '../../messaging/mesh.ts'
import { quorumsOf, trainerCount } from '../../messaging/quorums.ts'
import type { Learner } from '../../model/learner.ts'
import type { Libp2pMesh } from '../../peer/libp2p-mesh.ts'
import type { AskForAttestation } from '../../peer/services/attestations.ts'
import type { FetchFile } from '../../peer/services/member-files.ts'
import type { WithheldRound } from '../../privacy/withheld-round.ts'
import { stateVectorCount } from '../../protocols/parse-optimiser.ts'
import { usesCommitments } from '../../protocols/protocol.ts'
import { canReturn, modelTagsOf } from '../../protocols/recovery-method.ts'
import { maxAttackersByRole, peersWithRole } from '../../protocols/roles.ts'
import { traitsOf } from '../../protocols/traits.ts'
import type { StatementExchange } from '../../record/exchange.ts'
import { readCheckpoint, writeCheckpoint } from '../../state/checkpoint.ts'
import { keepForeignModel } from '../../state/foreign-files.ts'
import { mergeReservations, stepToResumeAfter } from '../../state/reservation.ts'
import { tolerateFullDisk } from '../../state/save-model.ts'
import {
  readReservation,
  type StoredMembership,
  writeMembership,
  writeReservation,
} from '../../state/state-directory.ts'
import { isEvaluationRun } from '../../swarm-file/evaluation-run.ts'
import { pausesInOutage } from '../../swarm-file/pausing.ts'
import type { ResolvedSwarm } from '../../swarm-file/resolve-swarm.ts'
import type { Lifetime } from '../../util/cleanup.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { takingTurns } from '../../util/in-turn.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { withChildSignal } from '../../util/signal.ts'
import { type StoredBytes, storeWithPauses } from '../../util/stored-data.ts'
import { bytesOf, declareFrozen } from '../../util/typed-array.ts'
import { savesRounds, stateBytes } from '../cost/predict-cost.ts'
import { daemonError } from '../errors.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import { ExchangedModels } from './exchanged-models.ts'
import { fileTimeoutMs, startTimeoutMs } from './handover.ts'
import { type ModelHolders, modelHolders } from './model-holders.ts'
import type { ModelSource, StepModel } from './model-source.ts'
import { openStateTransfer, witnessesOf } from './open-state-transfer.ts'
import type { RecoveryParts } from './recover.ts'
import { RecoveryRules, type RecoverySettings, type SavedState } from './recovery-rules.ts'
import { reportDisagreement } from './report-disagreement.ts'
import { RequestedModels } from './requested-models.ts'
import type { ServedModels } from './served-models.ts'
import type { StateTransfer } from './state-transfer.ts'
import { StepPace } from './step-pace.ts'
import { VouchedModels, type VouchedModelsOptions } from './vouched-models.ts'
import { publishReserved } from './write-then-sign.ts'

/** Lets a peer save its progress while it trains, and rejoin the run after an interruption. */
export interface Recovery extends RecoveryParts {
  readonly source: VouchedModels
  readonly returns: ExactReturns['service'] | undefined
  /** Undefined if this member saves no rounds. */
  readonly resuming: Resuming | undefined
  /**
   * The final model, if this peer had already finished training before the roster changed. The peer then repeats the
   * last step, to help slower members reach their quorum.
   */
  readonly result: StepModel | undefined
  /**
   * The model with which all members started the run. The protocol `local-steps` sends changes of this model, so a
   * returning member needs it to decode them. Undefined for other recovery methods than `catch-up`. A member that streams keeps it in a file.
   */
  readonly firstModel: Float32Array | StoredBytes | undefined
  /** The step after which the loaded model was saved; 0 for the initial model. */
  readonly savedStep: Step
  /** Saves the model of the last complete step, from which this peer continues after a restart. */
  readonly save: () => Promise<void>
}

/** The state that a running peer carries over from one roster to the next. */
export interface KeptState {
  /** The model with which all members started the run (see `Recovery.firstModel`). */
  firstModel?: Float32Array | StoredBytes
  /** The model after the last complete step. */
  latest?: StepModel
  /** The last step of the run under the roster of `latest`. */
  steps?: Step
  /** Whether a state transfer has replaced the model since the last checkpoint. */
  isUnsaved?: boolean
  /** Under local steps: answers returning members about the rounds of the current roster. */
  returns?: ExactReturns | undefined
}

export interface OpenRecoveryOptions {
  readonly swarm: ResolvedSwarm
  readonly membership: StoredMembership
  readonly mesh: Libp2pMesh
  readonly served: ServedModels
  readonly learner: Learner
  readonly tracker: StatusTracker
  readonly kept: KeptState
  readonly fetchFile: FetchFile
  readonly askForAttestation: AskForAttestation
  readonly combine: Combine
  readonly record: {
    readonly exchange: Pick<StatementExchange, 'connected' | 'fetch'>
    readonly signers: Pick<VouchedModelsOptions, 'signers' | 'f'>
    flush(): Promise<void>
  }
  /** Returns the digest of the learner's weights, as statements name them. */
  readonly digest: () => Promise<string>
  /** The number of membership changes since the founder's roster. */
  readonly changes: number
  /** Whether the members have ended the run early. */
  readonly isEnded: boolean
  readonly isHonest: boolean
  readonly withheld: WithheldRound | undefined
  readonly attendance?: Pick<RecoverySettings, 'isAbsent' | 'isLatecomer'> | undefined
}

/**
 * Prepares this peer to rejoin the run after an interruption, and loads the latest model. The model comes from memory,
 * from the checkpoint or, for a new member, from other members. Returns undefined if the protocol does not let members
 * return, and in an evaluation, which a restarted member simply repeats.
 */
export async function openRecovery(
  { data, log, fail }: { readonly data: string; readonly log: Log; fail(error: Error): void },
  options: OpenRecoveryOptions,
  { cleanup, signal }: Lifetime,
): Promise<Recovery | undefined> {
  const { swarm, membership, mesh, learner, tracker, kept, changes } = options
  if (!canReturn(swarm) || isEvaluationRun(swarm.settings)) return undefined
  const { settings, protocol, plan, window } = swarm
  const { run } = membership.signed.roster
  const { keepsPositions, needsSameModel, exchangesModels, handsOver } = traitsOf(protocol)
  const { scratch, greeter, postponed } = mesh
  const bytes = 4 * plan.dimension
  const buffer =
    kept.latest?.parameters ?? new Float32Array(scratch?.allocate(bytes) ?? new ArrayBuffer(bytes))
  if (needsSameModel)
    kept.firstModel ??= await (scratch
      ? storeWithPauses(scratch, bytesOf(await learner.parameters(buffer)))
      : learner.parameters())
  const { firstModel } = kept
  const isNewProcess = kept.latest === undefined
  const checkpoint = isNewProcess ? await readCheckpoint(data, run, buffer, scratch) : undefined
  let saved: StepModel | undefined = kept.latest ?? checkpoint
  const { steps } = settings.training
  // A model from before the decision to end is not closed, however many steps it has.
  if (saved !== undefined && options.isEnded && (kept.steps ?? checkpoint?.steps) !== steps)
    saved = { ...saved, step: Math.min(saved.step, steps - 1) }
  const { continues } = settings
  const start = continues?.step ?? 0
  if (saved === undefined && continues !== undefined && membership.changes === undefined) {
    const last = await readCheckpoint(data, continues.run, buffer)
    if (last !== undefined && last.step >= start) saved = { parameters: last.parameters, step: start }
  }
  const isConnected = (peer: PeerId) => options.record.exchange.connected().has(peer)
  const witnesses = witnessesOf({ ...options, greeter, isConnected })
  const size = { dimension: plan.dimension, stateVectors: stateVectorCount(plan.serverOptimiser) }
  const peers = peersWithRole(mesh.members, protocol.resultRole).filter((peer) => peer !== mesh.self)
  const holders = modelHolders({ ...witnesses, ...size, peers, greeter, fetchFile: options.fetchFile })
  const download = openStateTransfer(options, witnesses, holders, log)
  let writtenStep = isNewProcess ? (saved?.step ?? 0) : undefined
  let written: StepModel | undefined
  const inTurn = takingTurns()
  const write = (model: StepModel) =>
    inTurn(async () => {
      await keepForeignModel(data, 'checkpoint.safetensors')
      await writeCheckpoint(data, model, { run, steps })
      writtenStep = model.step
      written = model
    })
  const pace = exchangesModels ? new StepPace(mesh.clock, bytes) : undefined
  const transfer: StateTransfer = async (own, request) => {
    const resumption = await download(own, request)
    // Under the other protocols, honest members' models usually differ.
    if (needsSameModel)
      await reportDisagreement(resumption.claims, witnesses, { data, log, saveOwn: () => write(own) })
    kept.isUnsaved ||= resumption.model !== own && resumption.model.step >= own.step
    pace?.beginStep()
    return resumption
  }
  let latest: StepModel = saved ?? { step: 0, parameters: await learner.parameters(buffer) }
  kept.latest = latest
  // A new member needs a model at once: it evaluates it, and must know whether the others have finished.
  if (latest.step === 0 && (start > 0 || membership.changes !== undefined) && !handsOver) {
    latest = await receiveModel(latest, transfer, options, signal)
    if (options.isEnded) latest = { ...latest, step: Math.min(latest.step, steps - 1) }
    kept.latest = latest
  }
  if (latest.step > 0 || saved !== undefined) {
    await learner.load(latest.parameters, { isLent: true })
    tracker.setStep(latest.step)
  }
  kept.steps = steps
  const result = latest.step >= steps && checkpoint === undefined ? latest : undefined
  if (result !== undefined) declareFrozen(result.parameters)
  const modelStep = result === undefined ? latest.step : steps - 1
  let reserved =
    (await readReservation(data, run)) ?? (membership.hasBegun ? undefined : { floor: start, changes: 0 })
  if (reserved === undefined) log.warn(...logLineOf(daemonError({ code: 'DAEMON_LOST_FLOOR', data })))
  const save = async () => {
    // After a restart of all, nobody would observe the checkpoint's round again.
    if (resuming?.isSaving()) await options.record.flush()
    if (written !== latest) await write(latest)
    kept.isUnsaved = false
  }
  const trySave = tolerateFullDisk(save, log)
  const saveProgress = async () => {
    if (settings.saveEverySteps > 0 && latest.step < steps && !latest.isBlend) await trySave(latest.step)
  }
  const isTraining = options.isHonest && !options.isEnded && result === undefined
  const resuming: Resuming | undefined =
    savesRounds(swarm) && isTraining
      ? await openResuming(
          {
            ...{ ...options, data, run, steps, greeter, witnesses, modelStep, log },
            reserved: writtenStep === modelStep ? reserved : undefined,
            stateBytes: stateBytes(swarm),
            reserve: (floor) => (recording = record(floor)),
            floor: () => reserved?.floor ?? 0,
            hasModelOf: (step) => latest.step === step && !latest.isBlend,
            saveModel: async () => (writtenStep === latest.step && !kept.isUnsaved ? undefined : save()),
            histories: tracker.histories,
          },
          { cleanup, signal },
        )
      : undefined
  if (resuming === undefined) {
    await removeSavedRound(data)
    await options.withheld?.release()
  }
  const rules = createRules(options, pace, {
    resumable: resuming?.resumable,
    floor: reserved && stepToResumeAfter(reserved, changes, Math.max(start, modelStep)),
    modelStep,
  })
  let { hasBegun } = membership
  const record = async (floor: Step) => {
    try {
      reserved = mergeReservations(reserved ?? { floor, changes }, { floor, changes })
      await writeReservation(data, { run, ...reserved })
      if (!hasBegun) await writeMembership(data, { ...membership, hasBegun: true })
      hasBegun = true
    } catch (cause) {
      const error = daemonError({ code: 'DAEMON_CANNOT_RECORD', data, reason: reasonOf(cause) }, { cause })
      fail(error)
      throw error
    }
  }
  // Under the next roster, the floor is read again.
  let recording = Promise.resolve()
  cleanup.add(() => recording.catch(() => {}))
  const latestModel = () => latest
  if (keepsPositions) kept.returns = openExactReturns({ ...options, greeter, witnesses, rules, latestModel })
  return {
    mesh: publishReserved(mesh, rules, (floor) => (recording = record(floor)), resuming),
    ...{ resuming, greeter, rules, postponed, transfer, steps, window, exchangesModels, handsOver },
    source: new VouchedModels({
      ...{ mesh, greeter, steps, isConnected, log, ...size, ...options.record.signers },
      usual: createSource(options, rules, holders, log),
      statements: options.record.exchange,
      fetch: holders.fetch,
      isWaiting: () => (rules.mode === 'WAIT' || rules.isStranded) && result === undefined,
      digestOf: (parameters) => digestOfWeights(parameters, options),
    }),
    chooseRound: kept.returns?.chooseRound,
    returns: kept.returns?.service,
    result,
    firstModel,
    latestModel,
    savedStep: latest.step,
    onModel(model) {
      latest = model
      kept.latest = model
      options.served.release((_, step) => step < model.step - window)
    },
    save,
    async saveTransferred() {
      if (kept.isUnsaved) await saveProgress()
    },
    saveLongStep:
      pace &&
      (async () => {
        if (pace.endStep()) await saveProgress()
        // On a slow disk, saving must not make every step look long.
        pace.beginStep()
      }),
  }
}

/**
 * Returns the swarm's model for a member that has only the `first` one.
 *
 * After a change of the roster, the others may have finished and left. So the member then gives up after a while, and
 * waits like any other that has lost its checkpoint.
 */
async function receiveModel(
  first: StepModel,
  transfer: StateTransfer,
  { swarm, membership, mesh, tracker }: OpenRecoveryOptions,
  parent: AbortSignal,
): Promise<StepModel> {
  const { continues, training } = swarm.settings
  const request = {
    wantedStep: Math.min(Math.max(1, continues?.step ?? 0), training.steps - 1),
    isPatient: () => true,
    onMissing: (missing: readonly PeerId[]) => tracker.setWaitingFor(missing),
  }
  const giveUp = async (signal: AbortSignal) => {
    await mesh.clock.sleep(mesh.members.length * fileTimeoutMs(first.parameters.byteLength), { signal })
    parent.throwIfAborted()
    return first
  }
  tracker.enterPhase('loading', 'receiving the latest model')
  return withChildSignal(parent, (signal) => {
    const received = transfer(first, { ...request, signal }).then(({ model }) => model)
    return membership.changes === undefined ? received : Promise.race([received, giveUp(signal)])
  })
}

function createRules(
  { swarm, mesh, attendance }: OpenRecoveryOptions,
  pace: StepPace | undefined,
  saved: SavedState,
): RecoveryRules {
  const { settings, window, protocol, plan } = swarm
  const { catchUp, needsSameModel, handsOver } = traitsOf(protocol)
  const { f, training, synchrony } = settings
  const servers = { members: peersWithRole(mesh.members, 'server'), f: protocol.serverF }
  const deadlineMs = fixedDeadlineMs(synchrony.deadlineMs)
  // DRACO takes steps with n - f workers even if these are fewer than 2f + 1.
  const quorum = servers.members.length > 0 ? settings.n - f : minVectors({ n: trainerCount(plan), f })
  // All members then skip what one gives up, so blocks are as short as possible.
  const isEveryoneNeeded = f === 0 && pausesInOutage(settings)
  return new RecoveryRules(
    {
      ...{ self: mesh.self, members: mesh.members.map(({ peer }) => peer), servers, f, window, deadlineMs },
      ...{ quorum, steps: training.steps, firstStep: (settings.continues?.step ?? 0) + 1 },
      hasClosingStep: needsSameModel || servers.members.length > 0,
      entersInAnyStep: !handsOver,
      areStepsLong: pace && (() => pace.areStepsLong),
      evaluators: plan.evaluators,
      isAbsent: attendance?.isAbsent,
      isLatecomer: attendance?.isLatecomer,
      readyTimeoutMs: startTimeoutMs(settings, mesh.members.length),
      ...(catchUp && { blockSteps: isEveryoneNeeded ? 1 : catchUp.blockSteps }),
    },
    saved,
  )
}

/** Only the learner knows the file that a vector gives, with its frozen tensors. It must not keep an unchecked model. */
async function digestOfWeights(
  parameters: Float32Array,
  { learner, kept, digest }: OpenRecoveryOptions,
): Promise<string> {
  try {
    await learner.load(parameters)
    return await digest()
  } finally {
    if (kept.latest !== undefined) await learner.load(kept.latest.parameters, { isLent: true })
  }
}

function createSource(
  { swarm, mesh, combine }: OpenRecoveryOptions,
  rules: RecoveryRules,
  downloads: ModelHolders,
  log: Log,
): ModelSource {
  const { protocol, plan, settings } = swarm
  const { resultRole } = protocol
  const { catchUp, keepsPositions } = traitsOf(protocol)
  const common = { mesh, steps: settings.training.steps, f: maxAttackersByRole(protocol, plan.f)(resultRole) }
  const models = modelTagsOf(swarm)
  if (models === undefined)
    return new RequestedModels({
      ...{ ...common, greeter: mesh.greeter, downloads, holders: peersWithRole(mesh.members, resultRole) },
      deadlineMs: fixedDeadlineMs(settings.synchrony.deadlineMs),
      onFewFinalModels: (received) =>
        log.warn(...logLineOf(daemonError({ code: 'DAEMON_FEW_FINAL_MODELS', received }))),
    })
  const quorums = quorumsOf(mesh.members, plan)
  // Without commitments, evaluators count towards the quorum of an exchange of models.
  const quorum = usesCommitments(plan) ? quorums.forRule(fallbackRule.minimum(plan.f)) : minVectors(settings)
  const wait = { policy: settings.synchrony.policy, pauses: pausesInOutage(settings) }
  return new ExchangedModels({
    updates: quorums.forRound(wait, 2 * plan.f + 1),
    updateDecoder: protocol.describeUpdates?.(plan).decoder,
    ...{ ...common, models, catchUp, combine, dimension: plan.dimension, quorum },
    evaluators: plan.evaluators,
    isResuming: () => rules.isResuming,
    postponed: keepsPositions ? mesh.postponed : undefined,
    // The guard has checked the setting only if the protocol uses it.
    rule: protocol.rules.includes('modelRule') ? plan.modelRule : fallbackRule,
  })
}
