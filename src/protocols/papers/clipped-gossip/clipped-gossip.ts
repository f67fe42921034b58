/**
 * Self-centred gossip: peers exchange models with their neighbours in a graph, and limit how far neighbours can pull
 * them. Three published methods share this loop, and differ only in the limit (clipping.ts):
 * - ClippedGossip (He, Karimireddy, Jaggi, "Byzantine-robust decentralized learning via ClippedGossip", 2022);
 * - CS+ and GTS (Gaucher, Dieuleveut, Hendrikx, "Unified breakdown analysis for Byzantine robust gossip", ICML 2025).
 *
 * Assumes: n peers start from the same model and compute the same connected graph. Each honest peer has at most
 *   `maxAttackers` attackers among its neighbours, and the honest peers are connected even without the attackers. For
 *   the proof, no honest model is late.
 * Guarantees: each exchange brings the honest models closer to their mean, if the factor that contraction-factor.ts
 *   computes is below 1. For most sparse graphs the factor is 1 or more, and nothing is proven.
 * In each step, a peer does the following:
 *   1. update its own model with one gradient step, using momentum
 *   2. send the model to the neighbours, and gather their models
 *   3. for each neighbour, add weight * clip * (the neighbour's model - own model) to its own model. `weight` is the
 *      neighbour's fixed share in the average (topology/metropolis-weights.ts). `clip` is 1 for a near model, and
 *      smaller for a distant one
 * Why attackers have limited influence: the peer measures all distances from its own model, which nobody can forge. It
 *   derives `clip` from the most similar models, and leaves out the most distant ones. So attackers gain
 *   nothing by sending a model that is much farther away than the honest models.
 * Silent neighbours are skipped. The peer still assumes that `maxAttackers` of the remaining neighbours may attack.
 * Changes from the papers: src/protocols/papers/clipped-gossip/README.md.
 */
import { combineGathered, reportExchange } from '../../../agreement/combine-gathered.ts'
import { reportWork, type StepReport } from '../../../agreement/step-report.ts'
import { StepTimer } from '../../../agreement/step-timer.ts'
import { f32 } from '../../../messaging/codec.ts'
import type { WaitPolicy } from '../../../messaging/exchange.ts'
import type { Mesh, PeerId } from '../../../messaging/mesh.ts'
import type { Learner } from '../../../model/learner.ts'
import { requireNotReliable } from '../../../protocols/guard.ts'
import type { RunOptions } from '../../../protocols/protocol.ts'
import { includeOwn, takeLocalStep } from '../../../protocols/serverless.ts'
import { modelTag } from '../../../protocols/tags.ts'
import { gatherVectors } from '../gather-vectors.ts'
import { tolerateLateness } from '../lenient-attendance.ts'
import type { Topology } from '../topology/graph.ts'
import { metropolisWeights, type NodeWeights } from '../topology/metropolis-weights.ts'
import { type ClipFactors, createClippingRule } from './clipping.ts'

export interface ClippedGossipOptions extends RunOptions {
  readonly name: string
  readonly clipFactors: ClipFactors
  readonly graph: Topology
  /** Bound on attackers among the neighbours of each peer. */
  readonly maxAttackers: number
}

export async function* clippedGossip(
  mesh: Mesh,
  learner: Learner,
  options: ClippedGossipOptions,
): AsyncGenerator<StepReport, void, undefined> {
  const { phase, kind, round } = modelTag(0)
  const end = new AbortController()
  const signal = AbortSignal.any([options.signal, end.signal])
  const wait = tolerateLateness(mesh, { phase, kind, round }, requireNotReliable(options.wait), signal)
  try {
    yield* runSteps(mesh, learner, { ...options, wait })
  } finally {
    end.abort(new DOMException('the protocol has ended', 'AbortError'))
  }
}

/**
 * How many steps in a row a peer may train without hearing from enough neighbours. After that, it waits for all its
 * neighbours again. A peer that waits for nobody runs faster than the others, and they could never catch up.
 */
const maxIsolatedSteps = 8

async function* runSteps(
  mesh: Mesh,
  learner: Learner,
  options: Omit<ClippedGossipOptions, 'wait'> & { readonly wait: WaitPolicy },
): AsyncGenerator<StepReport, void, undefined> {
  const { steps, firstStep = 1, wait, name, clipFactors, maxAttackers, combine, onProgress, signal } = options
  const { neighbours, weights, attackerWeight } = findNeighbourhood(mesh, options.graph, maxAttackers)
  const { dimension } = learner
  const timer = new StepTimer(mesh.clock)
  // With a deadline no quorum is necessary. Without a deadline, up to `maxAttackers` neighbours can stay silent
  // forever.
  const quorum = wait.policy === 'quorum' ? Math.max(0, neighbours.length - maxAttackers) : 0
  let isolatedSteps = 0

  for (let step = firstStep; step <= steps; step++) {
    mesh.advance(step)
    const tag = modelTag(step)

    const own = await takeLocalStep(learner, step, timer, options)

    const gathering = { from: neighbours, wait, quorum, dimension, onProgress, signal }
    const others = await timer.exchange(async () => {
      await mesh.publish(tag, f32(dimension).encode(own), { to: neighbours })
      return gatherVectors(mesh, tag, gathering)
    })
    const gathered = includeOwn(mesh, own, others)

    // A peer is isolated if it may have heard only attackers, and has missed at least one honest neighbour.
    const isIsolated = others.received.length <= maxAttackers && others.missing.length > maxAttackers
    isolatedSteps = isIsolated ? isolatedSteps + 1 : 0
    if (isolatedSteps > maxIsolatedSteps && wait.policy === 'synchronous')
      for (const peer of others.missing) wait.attendance.forgive(peer)

    reportWork(onProgress, { step, phase: tag.phase, doing: 'rule' })
    const receivedWeights = Float64Array.from(gathered.received, ({ peer }) => weights.get(peer) ?? 0)
    const rule = createClippingRule(name, clipFactors, { weights: receivedWeights, attackerWeight })
    const combined = await timer.rule(() => combineGathered(mesh, gathered, { rule, f: 0, own, combine }))
    await timer.compute(() => learner.load(combined.vector))
    const model = reportExchange(gathered, combined, { before: own, f: maxAttackers })
    yield { step, gradient: undefined, model, times: timer.take() }
  }
}

interface Neighbourhood {
  readonly neighbours: readonly PeerId[]
  readonly weights: ReadonlyMap<PeerId, number>
  readonly attackerWeight: number
}

function findNeighbourhood(
  { members, self }: Pick<Mesh, 'members' | 'self'>,
  graph: Topology,
  maxAttackers: number,
): Neighbourhood {
  const peers = members.map(({ peer }) => peer)
  const node = metropolisWeights(graph)[peers.indexOf(self)] ?? { own: 1, neighbours: [] }
  const weights = new Map(node.neighbours.map(({ neighbour, weight }) => [peers[neighbour] ?? '', weight]))
  return {
    neighbours: peers.filter((peer) => weights.has(peer)),
    weights: weights.set(self, node.own),
    attackerWeight: maxAttackerWeight(node, maxAttackers),
  }
}

/**
 * Returns the most weight that attackers can have in a peer's average: the sum of the `maxAttackers` largest weights of
 * its neighbours.
 */
export function maxAttackerWeight({ neighbours }: NodeWeights, maxAttackers: number): number {
  return neighbours
    .map(({ weight }) => weight)
    .sort((a, b) => b - a)
    .slice(0, maxAttackers)
    .reduce((sum, weight) => sum + weight, 0)
}
