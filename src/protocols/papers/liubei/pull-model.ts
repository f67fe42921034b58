/**
 * Fetches the next model from the servers, for a worker of LiuBei. Up to `serverF` servers may be Byzantine, yet one
 * server's answer usually suffices.
 *
 * How:
 *   1. Ask the servers one after another, and skip silent ones. Give up after `serverF` + 1 rejected models.
 *   2. Accept the first model that passes the plausibility checks (filters.ts). Also accept a model that `serverF` + 1
 *      servers have sent, because at least one of them is honest.
 *   3. If no model was accepted, ask all servers. Wait for all but `serverF` of them, and aggregate their models. If
 *      too few answer in time, the worker guesses the model by taking a gradient step alone.
 * Why ask all servers: the checks also reject some honest models, about one in five in a typical swarm of five
 *   servers. Honest servers have nearly equal models, so sometimes all of them are rejected.
 * Why guess: honest servers that have fallen behind have no model for this step yet, so waiting for them would stall
 *   the worker. The guess is safe, because the worker computes it without any server's answer.
 */
import type { AgreementReport } from '../../../agreement/step-report.ts'
import type { StepTimer } from '../../../agreement/step-timer.ts'
import type { Mesh, PeerId, Step } from '../../../messaging/mesh.ts'
import { modelTag } from '../../../protocols/tags.ts'
import { areEqual } from '../../../protocols/vectors.ts'
import type { ReplicatedOptions } from '../byzsgd/replication.ts'
import { combineVectors } from '../gather-vectors.ts'
import { askAllServers, ServerQuery, type ServerQueryOptions } from './ask-servers.ts'
import {
  applyFilters,
  type FilterOptions,
  type LocalStep,
  type ModelCheck,
  type Rejection,
} from './filters.ts'

export interface PullModelOptions extends FilterOptions, ServerQueryOptions, ReplicatedOptions {
  readonly timer: StepTimer
  /** The servers, in the order of the member list. */
  readonly servers: readonly PeerId[]
  /** This worker's position among the workers. It decides which server the worker asks first at a step. */
  readonly turn: number
}

/**
 * Where a worker's next model comes from.
 * - `one`: a single server's model that passed the plausibility checks (filters.ts).
 * - `alike`: `serverF` + 1 servers sent the same model. At least one of them is honest, so the model is accepted
 *   although it failed the checks.
 * - `all`: the aggregate of the servers' models.
 * - `own`: the worker's own estimate of the model.
 */
export type ModelOrigin = 'one' | 'alike' | 'all' | 'own'

export interface PulledModel {
  readonly theta: Float32Array
  /**
   * The worker's gradient at the model `theta`, if it was computed while checking that model. The next step can reuse
   * it.
   */
  readonly gradient?: Float32Array | undefined
  readonly origin: ModelOrigin
  /** How many servers the worker asked for their model. 0 if the servers broadcast their models unasked. */
  readonly asked: number
  /** One entry for each rejected model, in order of arrival. */
  readonly rejections: readonly Rejection[]
  /** Details of how the servers' models were aggregated. Present only if `origin` is `all`. */
  readonly model?: AgreementReport
}

interface JudgedModel extends ModelCheck {
  readonly theta: Float32Array
}

export async function pullModel(mesh: Mesh, own: LocalStep, options: PullModelOptions): Promise<PulledModel> {
  const { timer, servers, serverF, contract, combine, onProgress } = options
  const tag = modelTag(own.step + 1)
  onProgress?.({ step: own.step, phase: 'model', doing: 'exchange', waitingFor: servers, stalled: false })
  const rejections: Rejection[] = []
  const rejected = new Map<PeerId, JudgedModel>()
  const query = new ServerQuery(mesh, tag, queryOrder(own.step, options), options)
  try {
    while (rejected.size <= serverF) {
      // 1. Ask a server.
      const answer = await timer.exchange(() => query.next())
      if (answer === undefined) break
      const { server, theta } = answer
      if (theta === undefined) continue

      // 2. Apply the filters, and compare with earlier answers.
      const alike = [...rejected.values()].filter((other) => areEqual(other.theta, theta))
      const judged = { ...(alike[0] ?? (await applyFilters(theta, own, options))), theta }
      const { gradient, rejection } = judged
      const { asked } = query
      if (rejection === undefined) return { theta, gradient, origin: 'one', asked, rejections }
      if (alike.length === serverF) return { theta, gradient, origin: 'alike', asked, rejections }
      rejections.push(rejection)
      rejected.set(server, judged)
    }
  } finally {
    query.close()
  }

  // 3. Combine the models of all servers, or use the guess.
  const asked = servers.length
  const known = new Map([...rejected].map(([server, { theta }]) => [server, theta]))
  const quorum = servers.length - serverF
  const models = await timer.exchange(() => askAllServers(mesh, tag, { ...options, known, quorum }))
  if (models.received.length < quorum) return { theta: own.guess, origin: 'own', asked, rejections }
  const combining = { rule: contract, f: serverF, before: own.guess, combine, onProgress }
  const model = await timer.rule(() => combineVectors(mesh, tag, models, combining))
  return { theta: model.after, origin: 'all', asked, rejections, model }
}

/** Returns all servers in the order in which this worker asks them. Servers that were silent too often come last. */
function queryOrder(step: Step, { servers, turn, attendance }: PullModelOptions): PeerId[] {
  const order = servers.map((_, i) => servers[(step + turn + i) % servers.length] ?? '')
  const attends = (server: PeerId) => attendance.isWaitedFor(server)
  return [...order.filter(attends), ...order.filter((server) => !attends(server))]
}
