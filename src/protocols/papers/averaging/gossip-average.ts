/**
 * Decentralised parallel SGD: each peer takes a step of its own, and averages its model with those of its neighbours in
 * a graph (Lian, Zhang, Zhang, Hsieh, Zhang, Liu, "Can decentralized algorithms outperform centralized algorithms?",
 * NeurIPS 2017). A baseline without a defence. Below, eta(t) is the learning rate at step t.
 *
 * Assumes: no peer is Byzantine; all start from the same model and compute the same connected graph
 *   (topology/graph.ts).
 * Guarantees: if all messages are in time, the mean of all models moves by exactly -eta(t) times the mean of all
 *   gradients. Each peer computes its gradient at its own model. One exchange multiplies the models' distance to
 *   their mean by at most 1 - gap, where gap is the spectral gap of the graph (topology/metropolis-weights.ts). One
 *   attacker can move the models of its neighbours anywhere, and through them all other models.
 * How, at each step t:
 *   1. compute a gradient g at the model theta, and take the step: theta = theta - eta(t) g
 *   2. send theta to the neighbours, and gather their models
 *   3. theta = sum of W_ij theta_j over the neighbours j and this peer i itself, with Metropolis weights W_ij
 * Why the weights are symmetric: rows and columns of W then sum to 1, so averaging keeps the mean of all models.
 * Changes from the paper: src/protocols/papers/averaging/README.md.
 */
import { reportExchange } from '../../../agreement/combine-gathered.ts'
import type { StepReport } from '../../../agreement/step-report.ts'
import { StepTimer } from '../../../agreement/step-timer.ts'
import { f32 } from '../../../messaging/codec.ts'
import type { ExchangeResult } from '../../../messaging/exchange.ts'
import type { Mesh, PeerId } from '../../../messaging/mesh.ts'
import type { Learner } from '../../../model/learner.ts'
import { assessAveraging, averagingWait } from '../../../protocols/averaging-guard.ts'
import { protocolRow, type RunOptions } from '../../../protocols/protocol.ts'
import { describeModels, includeOwn, serverless, takeLocalStep } from '../../../protocols/serverless.ts'
import { modelTag } from '../../../protocols/tags.ts'
import { weightedSum } from '../../../protocols/vectors.ts'
import { oneOf, onlyWith, whole } from '../../../util/parameter.ts'
import { gatherVectors } from '../gather-vectors.ts'
import { createGraph, type GraphKind, graphKinds, maxDegree } from '../topology/graph.ts'
import { metropolisWeights } from '../topology/metropolis-weights.ts'

export interface GossipGraph {
  readonly graph: GraphKind
  /** Number of neighbours of each peer. `degree` and `seed` apply only to random graphs. */
  readonly degree: number
  readonly seed: number
}

export const gossipAverageRow = protocolRow(
  'D-PSGD: each member takes a step of its own, and averages its model with its neighbours in a graph. A baseline without a defence.',
  {
    graph: oneOf(...graphKinds),
    degree: onlyWith('graph', ['random'], whole(2, 1000, 4)),
    seed: onlyWith('graph', ['random'], whole(1, 1_000_000, 1)),
  },
  (gossip) => ({
    ...serverless,
    recovery: { kind: 'handover' },
    assess: (plan) =>
      assessAveraging(plan, {
        phase: 'model',
        rule: `averaging with neighbours (${gossip.graph})`,
        promise: 'the mean of all models takes the step of the mean gradient, and models mix over the graph',
      }),
    describe: ({ dimension }) => describeModels(dimension, 'recipients'),
    maxTraffic: ({ dimension }) => ({ messages: 1, bytes: 4 * dimension }),
    maxRecipients: ({ n }) => maxDegree(createGraph(gossip.graph, n, gossip)),
    cost({ n, dimension }) {
      const messages = createGraph(gossip.graph, n, gossip).reduce((sum, { length }) => sum + length, 0)
      return { messages, bytes: 4 * dimension * messages }
    },
    run: (mesh, learner, options) => gossipAverage(mesh, learner, { ...options, ...gossip }),
  }),
  { page: 'averaging' },
)

export async function* gossipAverage(
  mesh: Mesh,
  learner: Learner,
  options: RunOptions & GossipGraph,
): AsyncGenerator<StepReport, void, undefined> {
  const { steps, firstStep = 1, f, wait, onProgress, signal } = options
  const { dimension } = learner
  const weights = findWeights(mesh, options)
  const neighbours = [...weights.keys()].filter((peer) => peer !== mesh.self)
  const gathering = {
    ...averagingWait(wait, { expected: neighbours.length, f, minimum: 0 }),
    ...{ from: neighbours, dimension, onProgress, signal },
  }
  const timer = new StepTimer(mesh.clock)

  for (let step = firstStep; step <= steps; step++) {
    mesh.advance(step)
    const tag = modelTag(step)

    const theta = await takeLocalStep(learner, step, timer, options)

    const theirs = await timer.exchange(async () => {
      await mesh.publish(tag, f32(dimension).encode(theta), { to: neighbours })
      return gatherVectors(mesh, tag, gathering)
    })

    const models = includeOwn(mesh, theta, theirs)
    const vector = await timer.rule(() => weightedMean(models, weights, mesh.self))
    await timer.compute(() => learner.load(vector))

    const model = reportExchange(models, { vector, isFallback: false }, { before: theta, f })
    yield { step, gradient: undefined, model, times: timer.take() }
  }
}

function findWeights({ members, self }: Mesh, gossip: GossipGraph): ReadonlyMap<PeerId, number> {
  const peers = members.map(({ peer }) => peer)
  const weights = metropolisWeights(createGraph(gossip.graph, peers.length, gossip))
  const { own = 1, neighbours = [] } = weights[peers.indexOf(self)] ?? {}
  return new Map([
    ...neighbours.map(({ neighbour, weight }): [PeerId, number] => [peers[neighbour] ?? '', weight]),
    [self, own],
  ])
}

/**
 * Returns the weighted mean of this peer's model and its neighbours' models. The weights of missing models go to this
 * peer's model.
 */
function weightedMean(
  { received, missing }: ExchangeResult<Float32Array>,
  weights: ReadonlyMap<PeerId, number>,
  self: PeerId,
): Float32Array {
  const weightOf = (peer: PeerId) => weights.get(peer) ?? 0
  const missingWeight = missing.reduce((sum, peer) => sum + weightOf(peer), 0)
  const terms = received.map(({ peer, value }) => ({
    weight: weightOf(peer) + (peer === self ? missingWeight : 0),
    vector: value,
  }))
  return weightedSum(terms, received[0]?.value.length ?? 0)
}
