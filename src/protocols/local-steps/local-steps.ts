/**
 * Robust local steps: in each step, peers train alone on H batches, and then exchange compressed model updates. The
 * documents call such a step a round.
 *
 * Assumes: n peers start from the same model, and at most f are attackers. In every step at least 2f+1 peers publish an
 *   update.
 * Guarantees: after the last step, peers exchange and aggregate whole models. This brings the honest models closer
 *   together; the guard says by how much. With a clamp after the rule, each coordinate of w stays between honest
 *   positions in every step. That the model learns under attack is measured, not proven.
 * Terms: a member's position is the model that it has published so far: the initial model plus all its updates. Every
 *   peer keeps track of all positions (positions.ts).
 * How, in each step, for a peer with the model w:
 *   1. Train a copy of w on H batches, with momentum.
 *   2. Publish an update: the trained model minus the peer's own position, rounded to few bits.
 *   3. Add each update that arrives in time to its sender's position. Each such position, including the peer's own, is
 *      now close to that member's trained model.
 *   4. Move w towards these positions p_1, p_2, ...: w = w - rule(w - p_1, w - p_2, ...). So the peer's own training
 *      enters w only through its position, like the training of any other member.
 *   After the last step, the peers run LEARN's averaging agreement on their models. The option `every` adds such
 *   agreements during the run.
 * Why an update is relative to the position, and not to w:
 *   - Rounding errors never add up. The position is the sum of the rounded updates, so whatever one update loses by
 *     rounding is part of the next difference.
 *   - An attacker that sends different updates to different peers cannot keep their models apart. In every step, all
 *     peers move towards the honest positions, and those are the same for all.
 * Figures and limits: docs/protocols/local-steps.md.
 */
import { averagingAgreement } from '../../agreement/averaging-agreement.ts'
import { combineGathered, reportExchange } from '../../agreement/combine-gathered.ts'
import { agreementError } from '../../agreement/errors.ts'
import {
  type AgreementReport,
  reportWork,
  type StepReport,
  waitingCallback,
} from '../../agreement/step-report.ts'
import { StepTimer } from '../../agreement/step-timer.ts'
import { collect } from '../../mesh/exchange.ts'
import type { Mesh, Milliseconds, Step } from '../../mesh/mesh.ts'
import type { Learner } from '../../model/learner.ts'
import { withChildSignal } from '../../util/signal.ts'
import { averagingWait } from '../averaging-guard.ts'
import type { RunOptions } from '../protocol.ts'
import { difference, subtract } from '../vectors.ts'
import { chooseModelAfterRestarts } from './coarse-positions.ts'
import { PublishedPositions, updateTags } from './positions.ts'
import type { Bits } from './quantisation.ts'
import { omitRepeatedModels } from './repeated-models.ts'

export interface LocalStepsOptions {
  readonly local: number
  readonly bits: Bits
  /** How many times in a row members exchange and aggregate their models to reach one agreement. */
  readonly exchanges: number
  /** Number of steps from one agreement on models to the next. With 0, members agree only after the last step. */
  readonly every: number
}

export async function* localSteps(
  mesh: Mesh,
  learner: Learner,
  options: RunOptions & LocalStepsOptions,
): AsyncGenerator<StepReport, void, undefined> {
  const { steps, firstStep = 1, f, bits, buffers } = options
  const end = new AbortController()
  const signal = AbortSignal.any([options.signal, end.signal])
  const timer = new StepTimer(mesh.clock)
  let w = await timer.compute(() => learner.parameters())
  const first = options.firstModel ?? w
  const positions = new PublishedPositions(mesh, first, { bits, buffers })
  // After a restart, a member's position has a large rounding error. The rule withstands f such positions, and f
  // attackers could fake a restart. So the member considers keeping its own model only if there are more than f.
  const chooseModel = (step: Step, own: Float32Array, { after }: AgreementReport) =>
    positions.countCoarse(step) > f ? chooseModelAfterRestarts(own, after, first, bits) : after
  // If `follow` fails, the mesh is closed, and the next exchange fails too.
  positions.follow(signal).catch(() => {})

  try {
    // A restarted process has lost its model, and joins the others like a member that was absent.
    let isBehind = options.isBehind ?? firstStep > 1
    for (let step = firstStep; step <= steps; step++) {
      mesh.advance(step)
      let isInHurry = false
      while (isBehind || positions.stepReachedBy(f + 1) > step + 1) {
        // The others are still in the step that they have reached. This member joins them there, without local
        // steps. If it went one step further, groups of members could overtake each other for ever.
        const reached = Math.min(steps, positions.stepReachedBy(f + 1))
        isInHurry = reached >= step
        step = Math.max(step, reached)
        mesh.advance(step)
        isBehind = false
        if (!(await timer.exchange(() => waitForPositions(mesh, step - 1, positions, options)))) continue
        w = chooseModel(step - 1, w, await approachOthers(mesh, step - 1, w, positions, timer, options))
        await timer.compute(() => learner.load(w))
      }

      // The agreement after the previous step belongs to this step, so the others may be waiting for this member.
      if (step === firstStep && step > 1 && !isInHurry) {
        w = (await agreeIfDue(mesh, step - 1, w, positions, timer, options))?.after ?? w
        await timer.compute(() => learner.load(w))
      }

      const u = isInHurry ? w : await takeLocalSteps(learner, step, timer, options)

      const update = positions.encodeMove(u)
      if (update === undefined) throw agreementError({ code: 'AGREEMENT_DIVERGED', step, phase: 'model' })
      isBehind = !(await timer.exchange(() => exchangeUpdates(mesh, step, update, positions, options)))
      isBehind ||= !(await timer.exchange(() => waitUntilApplicable(mesh, step, positions, options)))
      if (isBehind) continue

      const round = await approachOthers(mesh, step, w, positions, timer, options)
      // A member that is alone has nothing to combine, so it need not accept the rounding of its update.
      w = mesh.members.length === 1 ? u : chooseModel(step, u, round)

      const model = await agreeIfDue(mesh, step, w, positions, timer, options)
      w = model?.after ?? w
      await timer.compute(() => learner.load(w))
      yield { step, gradient: round, model, times: timer.take() }
    }
  } finally {
    end.abort(new DOMException('the protocol has ended', 'AbortError'))
  }
}

const catchUpMs: Milliseconds = 60_000

/**
 * Waits until this member knows enough positions to run the rule. Returns true on success, and false if `catchUpMs`
 * passes first.
 */
async function waitForPositions(
  mesh: Mesh,
  step: Step,
  positions: PublishedPositions,
  { f, rule, signal }: RunOptions,
): Promise<boolean> {
  return withChildSignal(signal, (sleeping) =>
    Promise.race([
      // With the longer signal, because requests for the positions of further members continue after the wait.
      positions.after(step, rule.minimum(f), signal).then(() => true),
      mesh.clock.sleep(catchUpMs, { signal: sleeping }).then(() => false),
    ]),
  )
}

/**
 * Trains on `local` batches without communication, and returns the resulting model. All these batches use the same
 * learning rate. The learner itself applies momentum.
 */
async function takeLocalSteps(
  learner: Learner,
  step: Step,
  timer: StepTimer,
  { local, batch, onProgress, signal }: RunOptions & LocalStepsOptions,
): Promise<Float32Array> {
  reportWork(onProgress, { step, phase: updateTags.phase, doing: 'compute' })
  return timer.compute(async () => {
    for (let i = 1; i <= local; i++) {
      signal.throwIfAborted()
      const batchStep = (step - 1) * local + i
      const m = await learner.gradient({ step: batchStep, round: step, ...(batch && { batch: batch(step) }) })
      await learner.apply(m, step)
    }
    return learner.parameters()
  })
}

/**
 * Publishes this member's `update`, and collects the other members' updates. After the deadline, waits only for as many
 * updates as the rule needs.
 * Returns true on success, and false if this member is left behind: more than f members have reached `step + 2`.
 */
async function exchangeUpdates(
  mesh: Mesh,
  step: Step,
  update: Uint8Array,
  positions: PublishedPositions,
  { f, rule, wait, onProgress, signal }: RunOptions,
): Promise<boolean> {
  const tag = { ...updateTags, step }
  const from = mesh.members.map(({ peer }) => peer)
  await mesh.publish(tag, update)
  return withChildSignal(signal, async (signal) => {
    const gathered = collect(mesh, tag, {
      ...averagingWait(wait, { expected: from.length, f, minimum: rule.minimum(f) }),
      ...{ from, codec: positions.decoder, maySkip: true, ...waitingCallback(onProgress, tag), signal },
    })
    const result = await Promise.race([gathered, positions.waitForStep(step + 2, f + 1, signal)])
    for (const { peer, value } of result?.received ?? []) positions.take(peer, step, value)
    return result !== undefined
  })
}

/**
 * Waits until this member has received enough of the others' models to run the rule for `step`. Returns false if it
 * gives up.
 *
 * These models may never arrive: members may have skipped the step, or an attacker may have sent an unusable update. So
 * a timeout of `catchUpMs` starts once more than f members have reached a later step.
 */
function waitUntilApplicable(
  mesh: Mesh,
  step: Step,
  positions: PublishedPositions,
  { f, rule, signal }: RunOptions,
): Promise<boolean> {
  return withChildSignal(signal, (waiting) =>
    Promise.race([
      positions.after(step, rule.minimum(f), signal).then(() => true),
      waitUntilLeftBehind(mesh, step, positions, f, waiting).then(() => false),
    ]),
  )
}

/** Waits until more than f members have moved past `step`. Then waits another `catchUpMs` as a grace period. */
async function waitUntilLeftBehind(
  mesh: Mesh,
  step: Step,
  positions: PublishedPositions,
  f: number,
  signal: AbortSignal,
): Promise<undefined> {
  await positions.waitForStep(step + 1, f + 1, signal)
  await mesh.clock.sleep(catchUpMs, { signal })
  signal.throwIfAborted()
}

/**
 * Moves this peer's model `w` towards the positions that members have published as of `step`. Aggregates the
 * differences `w - position` with the rule, and subtracts the aggregate from `w`. Returns a report whose `after` field
 * is the new model.
 */
async function approachOthers(
  mesh: Mesh,
  step: Step,
  w: Float32Array,
  positions: PublishedPositions,
  timer: StepTimer,
  { f, rule, combine, buffers = 0, onProgress, signal }: RunOptions,
): Promise<AgreementReport> {
  const moved = await timer.exchange(() => positions.after(step, rule.minimum(f), signal))
  const present = new Set(moved.map(({ peer }) => peer))
  const gathered = {
    received: moved.map(({ peer, vector }) => ({ peer, value: vector })),
    missing: mesh.members.map(({ peer }) => peer).filter((peer) => !present.has(peer)),
    invalid: [],
  }
  // Buffers are measured from 0, because `w - (w - position)` would round them.
  const origin = buffers === 0 ? w : w.slice().fill(0, -buffers)
  const differences = {
    ...gathered,
    received: moved.map(({ peer, vector }) => ({ peer, value: difference(origin, vector) })),
  }
  reportWork(onProgress, { step, phase: updateTags.phase, doing: 'rule' })
  const change = await timer.rule(() => combineGathered(mesh, differences, { rule, f, own: w, combine }))
  const report = reportExchange(
    gathered,
    { ...change, vector: subtract(origin, change.vector) },
    { before: w, f },
  )
  // A copy of the report would compute its spread.
  return Object.assign(report, { aggregate: change.vector })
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
async function agreeIfDue(
  mesh: Mesh,
  step: Step,
  w: Float32Array,
  positions: PublishedPositions,
  timer: StepTimer,
  options: RunOptions & LocalStepsOptions,
): Promise<AgreementReport | undefined> {
  const { steps, every, exchanges, f, modelRule, wait, combine, onProgress } = options
  const agree = (signal: AbortSignal) => {
    mesh.advance(step + 1)
    return averagingAgreement(omitRepeatedModels(mesh), w, {
      ...{ step: step + 1, phase: 'model', rounds: exchanges, rule: modelRule, f },
      ...{ wait, combine, timer, onProgress, signal },
    })
  }
  if (step === steps) return agree(options.signal)
  if (every === 0 || step % every !== 0) return undefined
  return withChildSignal(options.signal, (signal) =>
    Promise.race([agree(signal), waitUntilLeftBehind(mesh, step, positions, f, signal)]),
  )
}
