/**
 * The worker of LiuBei, a protocol with several servers, some of which may be Byzantine. In most steps a worker fetches
 * the model of only one server, and tests it with two plausibility filters (filters.ts). The server's code is in
 * byzsgd/replicated-server.ts.
 *
 * Assumes:
 *   - At most f_s servers are Byzantine, out of at least 3 f_s + 1.
 *   - At most f workers are Byzantine, out of at least 2f + 1.
 *   - All start from the same model, honest workers have similar data, and messages arrive before the deadline.
 *   - Servers exchange models every 1 / (3 * L * first learning rate) steps. L is the gradient's Lipschitz constant,
 *     which is unknown in practice.
 * Guarantees: after the servers exchange models, each coordinate of a worker's model lies within the range of the
 *   honest servers' values, or near it under MeaMed. Between exchanges, only the filters limit how far
 *   a Byzantine server can mislead a worker.
 *   The paper claims convergence, but medoid has no proof for the filters.
 * How: the worker first computes a gradient at the initial model. Then, at each step:
 *   1. Send the latest gradient to all servers. Guess the next model by applying this gradient locally.
 *   2. Get the next model:
 *      - In most steps, take one server's model that passes the filters (pull-model.ts).
 *      - In some steps, wait for the models of all but f_s servers, and aggregate them by the rule `contract`. This
 *        happens each time that the servers have exchanged models, and at the start and end of the run.
 *   3. Compute a gradient at the new model, on the next batch.
 * Why a worker rotates among the servers: a Byzantine server can then mislead it only in some steps.
 * Source: El-Mhamdi, Guerraoui, Guirguis, "Fast machine learning with Byzantine workers and servers", 2019.
 * Changes from the paper: src/protocols/papers/liubei/README.md.
 */
import { agreementError } from '../../../agreement/errors.ts'
import { reportWork, type StepReport } from '../../../agreement/step-report.ts'
import { StepTimer } from '../../../agreement/step-timer.ts'
import { f32 } from '../../../messaging/codec.ts'
import type { WaitPolicy } from '../../../messaging/exchange.ts'
import type { Mesh, Milliseconds, Step } from '../../../messaging/mesh.ts'
import type { Learner } from '../../../model/learner.ts'
import { gradientTag, modelTag } from '../../../protocols/tags.ts'
import { distance } from '../../../protocols/vectors.ts'
import { allFinite } from '../../../util/typed-array.ts'
import { type ReplicatedOptions, readReplicatedRoles } from '../byzsgd/replication.ts'
import { combineVectors, gatherVectors } from '../gather-vectors.ts'
import { type FilterOptions, LipschitzFilter, type LocalStep, lipschitzCoefficient } from './filters.ts'
import { type PulledModel, type PullModelOptions, pullModel } from './pull-model.ts'

export interface LiubeiOptions extends Omit<ReplicatedOptions, 'wait'>, Pick<FilterOptions, 'filters'> {
  readonly wait: Extract<WaitPolicy, { readonly policy: 'synchronous' }>
  /**
   * How many recent Lipschitz coefficients the worker remembers.
   *
   * The worker computes one coefficient for each model that it checks: the change of the gradient divided by the change
   * of the model. It rejects a model whose coefficient is high compared with the remembered ones.
   */
  readonly coefficients: number
  /**
   * Number of warm-up steps at the start of the run. In these steps the worker combines the models of all servers. The
   * results calibrate its `LipschitzFilter`, which later judges the models of single servers.
   */
  readonly warm: number
  /** Whether servers publish the model of a step. Otherwise workers must ask for it. */
  readonly isPublished: (step: Step) => boolean
}

export interface LiubeiReport extends StepReport, Pick<PulledModel, 'origin' | 'asked' | 'rejections'> {
  /** The number of gradients computed in this step. Testing a server's model can cost an extra gradient. */
  readonly gradients: number
}

/**
 * Returns how long servers wait for the workers' gradients.
 *
 * A worker first needs a model. In the worst case it asks every server in turn, and waits one deadline for each. Two
 * more deadlines leave the worker time to compute its gradient and to send it.
 */
export function gradientWaitMs(servers: number, deadlineMs: Milliseconds): Milliseconds {
  return (servers + 2) * deadlineMs
}

/** Runs a worker. Yields a report after every step. @throws AGREEMENT_ROLES, AGREEMENT_DIVERGED */
export async function* liubeiWorker(
  mesh: Mesh,
  learner: Learner,
  options: LiubeiOptions,
): AsyncGenerator<LiubeiReport, void, undefined> {
  const { steps, firstStep = 1, gather, serverF, coefficients, batch, wait, onProgress } = options
  const { servers, workers } = readReplicatedRoles(mesh)
  const { dimension } = learner
  const timer = new StepTimer(mesh.clock)
  let gradients = 0
  const gradientAt = (theta: Float32Array, step: Step) =>
    timer.compute(async () => {
      reportWork(onProgress, { step, phase: 'gradient', doing: 'compute' })
      gradients += 1
      await learner.load(theta)
      return learner.gradient({ step, ...(batch && { batch: batch(step) }) })
    })
  const pulling: PullModelOptions = {
    ...options,
    ...{ servers, turn: workers.indexOf(mesh.self), dimension, timer, gradientAt },
    lipschitz: new LipschitzFilter({ servers: servers.length, serverF, window: coefficients }),
    deadlineMs: wait.deadlineMs,
    totalMs: gradientWaitMs(servers.length, wait.deadlineMs) + wait.deadlineMs,
    attendance: wait.attendance,
  }

  let theta = await timer.compute(() => learner.parameters())
  let g = await gradientAt(theta, firstStep)
  let referenceLength = 0
  for (let step = firstStep; step <= steps; step++) {
    mesh.advance(step)

    // 1. Send the gradient to all servers, and compute the guess.
    if (!allFinite(g)) throw agreementError({ code: 'AGREEMENT_DIVERGED', step, phase: 'gradient' })
    await timer.exchange(() => mesh.publish(gradientTag(step), f32(dimension).encode(g), { to: servers }))
    const guess = await timer.compute(async () => {
      await learner.load(theta)
      await learner.apply(g, step)
      return learner.parameters()
    })
    const stepLength = distance(guess, theta)
    if (step === firstStep || (step - 1) % gather === 0) referenceLength = stepLength

    // 2. Get the next model.
    gradients = 0
    const own = { step, gradient: g, guess, stepLength, referenceLength }
    const next = await (options.isPublished(step + 1) ? receiveModels : pullModel)(mesh, own, pulling)
    theta = next.theta

    // 3. Compute the gradient at the next model.
    if (step < steps) g = next.gradient ?? (await gradientAt(theta, step + 1))
    if (step <= options.warm) pulling.lipschitz.keep(lipschitzCoefficient(g, own))
    await timer.compute(() => learner.load(theta))

    const { origin, asked, rejections, model } = next
    const times = timer.take()
    yield { step, gradient: undefined, model, times, origin, asked, rejections, gradients }
  }
}

/** Gathers the models that the servers publish, and returns their combination. */
async function receiveModels(mesh: Mesh, own: LocalStep, options: PullModelOptions): Promise<PulledModel> {
  const { servers, serverF, contract, combine, dimension, timer, onProgress, signal, wait } = options
  const tag = modelTag(own.step + 1)
  const gathering = { from: servers, quorum: servers.length - serverF, dimension, wait, onProgress, signal }
  const models = await timer.exchange(() => gatherVectors(mesh, tag, gathering))
  const combining = { rule: contract, f: serverF, before: own.guess, combine, onProgress }
  const model = await timer.rule(() => combineVectors(mesh, tag, models, combining))
  return { theta: model.after, origin: 'all', asked: 0, rejections: [], model }
}
