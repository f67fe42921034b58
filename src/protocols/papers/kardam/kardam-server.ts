/**
 * Kardam: asynchronous SGD with two filters against Byzantine workers (Damaskinos, El Mhamdi, Guerraoui, Patra, Taziki,
 * "Asynchronous Byzantine machine learning (the case of SGD)", ICML 2018). This is the server; the worker is
 * `gradientWorker` (one-server.ts).
 *
 * Assumes: the server is honest. Of n workers at most f are Byzantine, and n >= 3f + M, where M is the number of
 *   gradients in an update. No assumption about timing.
 * Guarantees: at least f + 1 of any 2f+1 consecutive accepted gradients are honest, and f silent workers cannot stop
 *   the run (filters.ts). medoid does not guarantee convergence, although the paper claims it. In a test, attackers
 *   passed the filters and kept the model away from the optimum (src/protocols/papers/kardam/README.md).
 * How, from t = 1 until the last step:
 *   1. publish the model of step t
 *   2. filter the workers' gradients in turn (gradient-queue.ts). A gradient may belong to an older model; its weight
 *      depends on the age of that model (`dampeningFactor`)
 *   3. after M accepted gradients, subtract the learning rate times their weighted sum from the model, and go to t + 1
 *   After the last update, publish the trained model.
 * Why n >= 3f + M: f workers may stay silent, and the server ignores the 2f workers that it accepted last. The
 *   remaining n - 3f workers must supply the M gradients of an update, one each.
 * Changes from the paper: src/protocols/papers/kardam/README.md.
 */
import type { StepReport } from '../../../agreement/step-report.ts'
import { StepTimer } from '../../../agreement/step-timer.ts'
import { defaultWindow, type Mesh, type PeerId, type Step } from '../../../messaging/mesh.ts'
import type { Learner } from '../../../model/learner.ts'
import type { RunOptions } from '../../../protocols/protocol.ts'
import { peersWithRole } from '../../../protocols/roles.ts'
import { weightedSum } from '../../../protocols/vectors.ts'
import { exactExp } from '../../../util/exact-math.ts'
import { publishModel } from '../one-server.ts'
import {
  type AcceptedGradient,
  type FilterVerdict,
  GradientFilters,
  type ModelChange,
  type WorkerCoefficient,
} from './filters.ts'
import { GradientQueue } from './gradient-queue.ts'
import { GradientReceiver } from './gradient-receiver.ts'

export const dampenings = ['exponential', 'inverse', 'none'] as const

/**
 * How the weight of a gradient depends on its staleness. A staleness of 3 means that the worker used a model that is
 * now three updates old.
 */
export interface Dampening {
  readonly dampening: (typeof dampenings)[number]
  /** With `exponential` dampening, a gradient's weight is exp(-alpha * staleness). */
  readonly alpha: number
}

/**
 * Returns the weight of a gradient that was computed at an outdated model. The paper calls this function Lambda.
 *
 * @param staleness the age of that model, counted in the server's updates
 */
export function dampeningFactor({ dampening, alpha }: Dampening, staleness: number): number {
  switch (dampening) {
    case 'exponential':
      return exactExp(-alpha * staleness)
    case 'inverse':
      return 1 / (1 + staleness)
    case 'none':
      return 1
    default:
      return dampening satisfies never
  }
}

export interface KardamOptions extends RunOptions, Dampening {
  /** The number of gradients that the server combines into one update (M in the paper). */
  readonly perUpdate: number
  /** @default 'largest' */
  readonly coefficient?: WorkerCoefficient
}

/** A gradient that the server accepted, with its weight in the update of the model. */
export interface WeightedGradient extends Pick<AcceptedGradient, 'worker' | 'step' | 'isFallback'> {
  readonly weight: number
  /** The gradient, one value for each parameter. Read-only. */
  readonly vector: Float32Array
}

/**
 * The server's report of one step, in which it updates the model once.
 *
 * The inherited field `received` lists the workers that sent a gradient during the step. The step has no deadline, so
 * no worker is reported as missing.
 */
export interface KardamReport extends StepReport {
  /** The gradients of the update, in the order in which they were accepted. */
  readonly accepted: readonly WeightedGradient[]
  /** The filters' verdict on each gradient examined for this update, accepted or not, in that order. */
  readonly judged: readonly {
    readonly worker: PeerId
    readonly step: Step
    readonly verdict: FilterVerdict
  }[]
}

/** Runs the server. Yields a report after every update. @throws AGREEMENT_DIVERGED */
export async function* kardamServer(
  mesh: Mesh,
  learner: Learner,
  options: KardamOptions,
): AsyncGenerator<KardamReport, void, undefined> {
  const { f, steps, firstStep = 1, perUpdate, window = defaultWindow, signal } = options
  const workers = peersWithRole(mesh.members, 'worker')
  const sizes = { n: workers.length, f, perUpdate }
  const filters = new GradientFilters(sizes, options.coefficient)
  /** The server's current model and the `window` models before it, by step. */
  const models = new Map<Step, Float32Array>()
  const queue = new GradientQueue(sizes, firstStep)
  const gradients = new GradientReceiver(mesh, { workers, models, queue, signal })
  const timer = new StepTimer(mesh.clock)

  try {
    for (let t = firstStep; t <= steps; t++) {
      // 1. Publish the model.
      mesh.advance(t)
      const model = await timer.compute(() => learner.parameters())
      models.set(t, model)
      models.delete(t - window - 1)
      await timer.exchange(() => publishModel(mesh, t, model))

      // 2. Judge gradients as they arrive.
      const change = { model, before: models.get(t - 1) }
      const update = await timer.exchange(() =>
        collectUpdate(gradients, filters, { t, change, workers, options }),
      )

      // 3. Apply the update.
      await timer.compute(() => learner.apply(weightedSum(update.accepted, learner.dimension), t))

      const received = workers.filter((peer) => filters.hasAnswered(peer))
      yield { step: t, gradient: undefined, model: undefined, received, times: timer.take(), ...update }
    }

    mesh.advance(steps + 1)
    await publishModel(mesh, steps + 1, await timer.compute(() => learner.parameters()))
  } finally {
    gradients.close()
  }
}

interface UpdateContext {
  readonly t: Step
  readonly change: ModelChange
  readonly workers: readonly PeerId[]
  readonly options: KardamOptions
}

/** Passes arriving gradients through the filters, until enough are accepted for one update of the model. */
async function collectUpdate(
  gradients: GradientReceiver,
  filters: GradientFilters,
  { t, change, workers, options }: UpdateContext,
): Promise<Pick<KardamReport, 'accepted' | 'judged'>> {
  const { onProgress } = options
  const accepted: WeightedGradient[] = []
  const judged: KardamReport['judged'][number][] = []
  filters.begin()
  while (!filters.isFull) {
    const waitingFor = onProgress ? workers.filter((peer) => !filters.hasAnswered(peer)) : []
    onProgress?.({ step: t, doing: 'exchange', phase: 'gradient', waitingFor, stalled: false })
    const candidate = await gradients.next(t)
    const decision = filters.judge(candidate, change)
    judged.push({ worker: candidate.worker, step: candidate.step, verdict: decision.verdict })
    for (const { worker, step, gradient, isFallback } of decision.accepted)
      accepted.push({
        worker,
        step,
        isFallback,
        weight: dampeningFactor(options, t - step),
        vector: gradient,
      })
  }
  return { accepted, judged }
}
