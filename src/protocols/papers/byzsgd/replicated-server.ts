/**
 * The server of the protocols ByzSGD, GuanYu and LiuBei. There are n_s servers, of which at most f_s attack. For
 * assumptions and guarantees, see byzsgd-worker.ts and liubei/liubei-worker.ts.
 *
 * In each step, a server does the following:
 *   1. hand out its model: publish it to the workers, or offer it to workers that ask
 *   2. gather at least n - f gradients, aggregate them with the rule, and update the model
 *   3. every `options.gather` steps: send the model to the other servers, collect at least n_s - f_s models,
 *      including its own, and continue with their aggregate
 *   After the last step: send the trained model to everyone, and aggregate the servers' models once more.
 *
 * A server can fall so far behind that the messages of its step have been discarded. It then jumps to the current step
 * with its outdated model, because the other servers may lack a quorum without it. The next exchange of models brings
 * it up to date.
 */
import { agreementError } from '../../../agreement/errors.ts'
import type { AgreementReport, StepReport } from '../../../agreement/step-report.ts'
import { StepTimer } from '../../../agreement/step-timer.ts'
import { f32 } from '../../../messaging/codec.ts'
import type { ExchangeResult, WaitPolicy } from '../../../messaging/exchange.ts'
import { defaultWindow, type Mesh, type PeerId, type Step, type Tag } from '../../../messaging/mesh.ts'
import type { Learner } from '../../../model/learner.ts'
import { gradientTag, modelTag } from '../../../protocols/tags.ts'
import { allFinite } from '../../../util/typed-array.ts'
import { combineVectors, gatherVectors } from '../gather-vectors.ts'
import {
  doubleDeadline,
  type ReplicatedOptions,
  type ReplicatedRoles,
  readReplicatedRoles,
  serverModelTag,
} from './replication.ts'
import { StepTracker } from './step-tracker.ts'

export interface ServerOptions extends ReplicatedOptions {
  readonly gradientWait: WaitPolicy
  /** The minimum number of gradients. A server that has fewer keeps waiting, even after the deadline. */
  readonly gradientQuorum: number
  readonly attackersAmong: (received: number) => number
  /** Whether the model of a step is published to the workers. Otherwise workers must ask for it. */
  readonly isPublished: (step: Step) => boolean
}

interface ServerContext extends Omit<ReplicatedRoles, 'role'> {
  readonly mesh: Mesh
  readonly learner: Learner
  readonly tracker: StepTracker
  readonly timer: StepTimer
  readonly options: ServerOptions
}

export async function* replicatedServer(
  mesh: Mesh,
  learner: Learner,
  options: ServerOptions,
): AsyncGenerator<StepReport, void, undefined> {
  const { f, window = defaultWindow, signal } = options
  const { servers, workers } = readReplicatedRoles(mesh)
  const tracker = new StepTracker({ mesh, peers: workers, f, window })
  const timer = new StepTimer(mesh.clock)
  const { phase, kind, round } = gradientTag(0)
  const unfollow = tracker.follow({ phase, kind, round }, { signal })
  try {
    yield* runSteps({ mesh, learner, tracker, timer, servers, workers, options })
  } finally {
    unfollow()
  }
}

async function* runSteps(context: ServerContext): AsyncGenerator<StepReport, void, undefined> {
  const { mesh, learner, tracker, timer, servers, workers, options } = context
  const { steps, firstStep = 1, gather, rule, combine, onProgress } = options
  let aggregate: Float32Array = new Float32Array(learner.dimension)
  /** Whether this server has skipped steps since its last exchange of models. */
  let isStale = false

  for (let step = firstStep; step <= steps; step++) {
    mesh.advance(step)

    await handOutModel(context, step, options.isPublished(step) ? workers : undefined)

    const gradients = await gatherGradients(context, step)
    if (gradients === undefined) {
      isStale = true
      step = tracker.step - 1
      continue
    }
    const f = options.attackersAmong(gradients.received.length)
    const combining = { rule, f, before: aggregate, combine, onProgress }
    const gradient = await timer.rule(() =>
      tracker.withoutAdvancing(() => combineVectors(mesh, gradientTag(step), gradients, combining)),
    )
    aggregate = gradient.after
    await timer.compute(() => learner.apply(gradient.after, step))

    let model: AgreementReport | undefined
    if (step % gather === 0) {
      model = await exchangeModels(context, step, isStale)
      isStale = model === undefined
    }
    yield { step, gradient, model, times: timer.take() }
  }

  mesh.advance(steps + 1)
  const trained = await handOutModel(context, steps + 1, [...workers, ...servers])
  await combineModels(context, modelTag(steps + 1), trained, isStale)
}

async function handOutModel(
  { mesh, timer, learner }: ServerContext,
  step: Step,
  recipients: readonly PeerId[] | undefined,
): Promise<Float32Array> {
  const theta = await timer.compute(() => learner.parameters())
  const payload = encodeModel(theta, step)
  if (recipients === undefined) mesh.offer(modelTag(step), payload)
  else await mesh.publish(modelTag(step), payload, { to: recipients })
  return theta
}

function gatherGradients(
  { mesh, learner, tracker, timer, workers, options }: ServerContext,
  step: Step,
): Promise<ExchangeResult<Float32Array> | undefined> {
  const { gradientQuorum: quorum, gradientWait: wait, onProgress } = options
  const gathering = { from: workers, quorum, dimension: learner.dimension, wait, onProgress }
  return timer.exchange(() =>
    tracker.runUnlessLeftBehind(step, options.signal, (signal) =>
      gatherVectors(mesh, gradientTag(step), { ...gathering, signal }),
    ),
  )
}

async function exchangeModels(
  context: ServerContext,
  step: Step,
  isStale: boolean,
): Promise<AgreementReport | undefined> {
  const { mesh, learner, timer, servers } = context
  const tag = serverModelTag(step)
  const theta = await timer.compute(() => learner.parameters())
  await timer.exchange(() => mesh.publish(tag, encodeModel(theta, step), { to: servers }))
  return combineModels(context, tag, theta, isStale)
}

/**
 * Gathers the models of the servers and combines them.
 * @param own the model that this server has sent under `tag`
 * @param isStale whether `own` is outdated because this server has skipped steps. An outdated model is left out if the
 *   other servers' models are enough for the rule
 */
async function combineModels(
  { mesh, learner, tracker, timer, servers, options }: ServerContext,
  tag: Tag,
  own: Float32Array,
  isStale: boolean,
): Promise<AgreementReport | undefined> {
  const { serverF, contract, combine, onProgress } = options
  const wait = doubleDeadline(options.wait)
  const quorum = servers.length - serverF
  const gathering = { from: servers, quorum, dimension: own.length, wait, onProgress }
  const models = await timer.exchange(() =>
    tracker.runUnlessLeftBehind(tag.step, options.signal, (signal) =>
      gatherVectors(mesh, tag, { ...gathering, signal }),
    ),
  )
  if (models === undefined) return undefined
  const others = models.received.filter(({ peer }) => peer !== mesh.self)
  const received = isStale && others.length >= contract.minimum(serverF) ? others : models.received
  const combining = { rule: contract, f: serverF, before: own, combine, onProgress }
  const model = await timer.rule(() =>
    tracker.withoutAdvancing(() => combineVectors(mesh, tag, { ...models, received }, combining)),
  )
  await timer.compute(() => learner.load(model.after))
  return model
}

function encodeModel(theta: Float32Array, step: Step): Uint8Array {
  if (!allFinite(theta)) throw agreementError({ code: 'AGREEMENT_DIVERGED', step, phase: 'model' })
  return f32(theta.length).encode(theta)
}
