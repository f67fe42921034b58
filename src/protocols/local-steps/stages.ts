/** The parts of one round of robust local steps. round.ts shows their order. */

import { averagingAgreement } from '../../agreement/averaging-agreement.ts'
import { combineGathered, reportExchange } from '../../agreement/combine-gathered.ts'
import { agreementError } from '../../agreement/errors.ts'
import { fallbackRule } from '../../agreement/guard.ts'
import type { watchHeldTensors } from '../../agreement/held-tensors.ts'
import { isMeasuringStep, measureStatistics } from '../../agreement/measuring-round.ts'
import type { ModelExchanges } from '../../agreement/model-exchanges.ts'
import { type AgreementReport, reportWork, type StepReport } from '../../agreement/step-report.ts'
import type { StepTimer } from '../../agreement/step-timer.ts'
import type { Bits } from '../../gar/kernels/quantisation.ts'
import { leewayPass, watchClamp } from '../../gar/leeway.ts'
import { subtractFrom } from '../../gar/threads/stored-passes.ts'
import type { Mesh, Step } from '../../messaging/mesh.ts'
import type { Learner } from '../../model/learner.ts'
import type { StoredBytes } from '../../util/stored-data.ts'
import { learnerSize } from '../learner-size.ts'
import { type RunOptions, usesCommitments } from '../protocol.ts'
import type { RoundInputs } from '../return-service.ts'
import { difference, lazyDifference } from '../vectors.ts'
import type { MemberOptimiser } from './optimiser/member-optimiser.ts'
import { omitRepeatedModels } from './repeated-models.ts'
import type { AgreementWay, RoundExchange } from './round-exchange.ts'
import { isOutage, type RoundRule, roundRule } from './round-rule.ts'
import type { RoundStore } from './round-store.ts'
import type { RuleMemory } from './rule-memory.ts'
import type { ErrorFeedback } from './updates/error-feedback.ts'
import { type PublishedPositions, updateTags } from './updates/positions.ts'
import type { Position } from './updates/updates.ts'

export interface LocalStepsOptions extends ModelExchanges {
  readonly local: number
  readonly bits: Bits
  /** Number of steps from one agreement on models to the next. With 0, members agree only after the last step. */
  readonly every: number
}

/** What a member keeps from round to round, apart from its model. */
export interface LocalStepsRun {
  readonly mesh: Mesh
  readonly learner: Learner
  readonly positions: PublishedPositions
  readonly exchange: RoundExchange
  readonly optimiser: MemberOptimiser
  readonly feedbackFor: ErrorFeedback
  readonly timer: StepTimer
  /** The model with which all members started the run. */
  readonly first: Position
  readonly store: RoundStore
  readonly options: RunOptions & LocalStepsOptions
}

/** What a member learns from the rounds in which it takes part. */
export interface RoundMemory {
  readonly rule?: RuleMemory | undefined
  readonly held?: ReturnType<typeof watchHeldTensors> | undefined
  /** What the others have used in this round. @default what this member has got in time */
  readonly inputs?: RoundInputs | undefined
}

/**
 * Trains on `local` batches without communication, and returns the resulting model. All these batches use the same
 * learning rate. The learner itself applies momentum.
 *
 * Returns undefined if the learner lets the model be read in place.
 */
export async function takeLocalSteps(
  { mesh, learner, exchange, timer, store, options }: LocalStepsRun,
  step: Step,
  w: Float32Array,
): Promise<Float32Array | undefined> {
  const { local, batch, onProgress, signal } = options
  reportWork(onProgress, { step, phase: updateTags.phase, doing: 'compute' })
  if (options.evaluators?.has(mesh.self)) {
    exchange.endTraining()
    // Deadlines follow the members' computing times, so an evaluator takes as long as an honest member that trains.
    await timer.exchange(() => exchange.waitForStep(step, signal))
    return w
  }
  const batches = Array.from({ length: local }, (_, i) => ({
    step: (step - 1) * local + i + 1,
    round: step,
    ...(batch && { batch: batch(step) }),
  }))
  const trained = await timer.compute(async () => {
    if (isMeasuringStep(step, options)) await measureStatistics(learner, batches, options)
    else if (learner.takeSteps) {
      await learner.takeSteps({ batches, step, signal })
      signal.throwIfAborted()
    } else
      for (const next of batches) {
        signal.throwIfAborted()
        await learner.apply(await learner.gradient(next), step)
      }
    return learner.readInPlace ? undefined : learner.parameters(store.models.take(w))
  })
  exchange.endTraining()
  return trained
}

/** Makes `w` the learner's model. */
export function loadModel(
  { learner, positions, timer, store }: LocalStepsRun,
  w: Float32Array,
): Promise<void> {
  positions.idle.setModel(w)
  return timer.compute(() => store.models.lend(w, learner))
}

/** What a member has done in a round. */
interface LocalTraining {
  readonly step: Step
  /** The model before the round. */
  readonly start: Float32Array
  /** Undefined if the model must be read in place. */
  readonly trained: Float32Array | undefined
  /** Whether the update must be relative to `start`, because a member has lost the positions (returning/rebased-update.ts). */
  readonly rebases: boolean
}

/** Returns the move of this member's position towards its trained model. @throws AGREEMENT_DIVERGED */
export async function encodeTraining(
  { learner, positions, optimiser, feedbackFor }: LocalStepsRun,
  { step, start, trained, rebases }: LocalTraining,
): Promise<Uint8Array> {
  const feedback = feedbackFor(step, start, rebases)
  const encode = async (model: Float32Array | StoredBytes) => {
    const update = await positions.encodeMove(model, learnerSize(learner), feedback, rebases)
    return update && optimiser.addTrainedNorm(update, start, model)
  }
  const update = await (trained ? encode(trained) : learner.readInPlace?.(encode))
  if (update === undefined) throw agreementError({ code: 'AGREEMENT_DIVERGED', step, phase: 'model' })
  return update
}

/**
 * Moves this peer's model `w` towards the positions that members have published as of `step`. Aggregates the
 * differences `w - position` with the rule, and subtracts the aggregate from `w`. Returns a report whose `after` field
 * is the new model, before the server optimiser.
 *
 * @param memory absent for an estimate. Such differences span many rounds, so they are neither judged by earlier
 *   rounds nor remembered, and get neither leeway nor the rule for outages
 */
export function approachOthers(
  run: LocalStepsRun,
  step: Step,
  w: Float32Array,
  memory?: RoundMemory,
): Promise<AgreementReport> {
  return run.positions.keepUnchanged(() => applyRule(run, step, w, memory))
}

async function applyRule(
  { mesh, positions, timer, store, options }: LocalStepsRun,
  step: Step,
  w: Float32Array,
  memory?: RoundMemory,
): Promise<AgreementReport> {
  const { f, rule, combine, buffers = 0, onProgress, signal } = options
  const { rule: past, held, inputs } = memory ?? {}
  const moved = inputs
    ? positions.movedIn(step).filter(({ peer }) => inputs.senders.includes(peer))
    : await timer.exchange(() => positions.after(step, rule.minimum(f), signal))
  const present = new Set(moved.map(({ peer }) => peer))
  const uncommitted =
    usesCommitments(options) && !inputs ? [...present].filter((peer) => !positions.isSettled(peer)) : []
  // Buffers are measured from 0, because `w - (w - position)` would round them.
  const origin = w.subarray(0, w.length - buffers)
  const differences = {
    received: moved.map(({ peer, vector }) => ({ peer, value: difference(origin, vector) })),
    missing: positions.trainers.filter((peer) => !present.has(peer)),
    invalid: [],
  }
  reportWork(onProgress, { step, phase: updateTags.phase, doing: 'rule' })
  const sizes = rule.weighsSizes ? moved.map(({ peer, size }) => options.sizes?.get(peer) ?? size) : undefined
  if (memory)
    options.returns?.noteInputs(step, { senders: [...present], digest: positions.digestOf([...present]) })
  const { rule: chosen, leeway }: RoundRule = memory
    ? roundRule(options, isOutage(options, moved.length))
    : { rule }
  // A user's rule with state has no result outside its rounds.
  const stateless = rule.startWithState ? fallbackRule : chosen
  const current = past
    ? await timer.rule(() => past.ruleFor({ ...differences, step, sizes, model: w }))
    : stateless
  const clamp = held || leeway ? watchClamp(current) : undefined
  const used = clamp?.rule ?? current
  const change = await timer.rule(() =>
    combineGathered(mesh, differences, { rule: used, f, own: w, sizes, combine, into: store.models.take(w) }),
  )
  const vectors = differences.received.map(({ value }) => value)
  const round = clamp?.roundOf(vectors, change.vector, w)
  if (round && leeway) {
    const added = await timer.rule(() => store.run(leewayPass, { ...round, ...leeway }))
    change.distances?.set(change.distances.map((squared, j) => Math.max(0, squared + (added[j] as number))))
  }
  if (round && held && !isMeasuringStep(step, options))
    await timer.rule(() => held(store, step, round, [...present].indexOf(mesh.self)))
  const isIdle = positions.idle.isIdle(moved, options)
  const after = store.models.inPlaceOf(change.vector)
  const terms = isIdle ? { minuend: w, vector: after.fill(0) } : { minuend: origin, vector: change.vector }
  await timer.rule(() => store.run(subtractFrom, { ...terms, into: after }))
  // A report lives on while the member waits for others, and hardly anybody reads its spread.
  const received = moved.map(({ peer, vector }) => ({ peer, value: lazyDifference(origin, vector) }))
  const aggregate = options.share?.(change.vector) ?? change.vector
  const report = reportExchange(
    { ...differences, received },
    { ...change, vector: aggregate },
    { before: w, f, sizes },
  )
  // A copy of the report would compute its spread.
  return Object.assign(
    report,
    { after: options.share?.(after) ?? after, aggregate },
    uncommitted.length > 0 && { uncommitted },
    isIdle && { isIdle },
  )
}

/** Reports the round whose result is `aggregate`. Returns the model for the next one. */
export async function* finishRound(
  run: LocalStepsRun,
  step: Step,
  round: AgreementReport,
  aggregate: Float32Array,
): AsyncGenerator<StepReport, Float32Array, undefined> {
  const { optimiser, timer } = run
  let optimised = await timer.rule(() => optimiser.apply(step, round, aggregate))
  optimised = run.options.share?.(optimised) ?? optimised
  const model = await agreeIfDue(run, step, optimised)
  const w = model?.after ?? optimised
  await loadModel(run, w)
  run.store.models.report(w)
  yield {
    step,
    gradient: round,
    model,
    parameters: w,
    ...optimiser.report(),
    ...(isMeasuringStep(step, run.options) && { isMeasuring: true }),
    times: timer.take(),
  }
  return w
}

/**
 * Runs an agreement on models, if one is due after `step`. In an agreement, members exchange and aggregate their whole
 * models to bring them closer together.
 *
 * The agreement counts as the beginning of the next step, so its messages are tagged with `step + 1`.
 *
 * Returns undefined if no agreement is due. Also gives up and returns undefined if the other members have moved on
 * without this member. After the last step, the function never gives up.
 */
export async function agreeIfDue(
  run: LocalStepsRun,
  step: Step,
  w: Float32Array,
): Promise<AgreementReport | undefined> {
  const { mesh, exchange, optimiser, timer, store, options } = run
  const { steps, every, exchanges, f, modelRule, laterRule, wait, evaluators, combine, onProgress } = options
  const agree = (phase: string, own: Float32Array, into: Float32Array, way: AgreementWay) => {
    mesh.advance(step + 1)
    return averagingAgreement(omitRepeatedModels(mesh), own, {
      step: step + 1,
      phase,
      rounds: exchanges,
      rule: modelRule,
      laterRule,
      f,
      wait,
      evaluators,
      isAbsent: options.isAbsent,
      knownFaults: options.knownFaults,
      combine,
      into,
      share: options.share,
      timer,
      onProgress,
      ...way,
    })
  }
  // Only the closing agreement may overwrite `w`: a member that gives up another one goes on with `w`.
  if (step === steps)
    return exchange.agreeAfter(step, (way) => agree('model', w, store.models.inPlaceOf(w), way))
  if (every === 0 || step % every !== 0) return undefined
  return exchange.agreeAfter(step, async (way) => {
    const model = await agree('model', w, store.models.inPlaceOf(), way)
    await optimiser.agreeOnState(async (phase, own) => (await agree(phase, own, own, way)).after, way.signal)
    return model
  })
}
