import { effectiveLate } from '../../../agreement/contraction.ts'
import type { Guarantee } from '../../../agreement/guard.ts'
import { assessBounds, assessUnlessReliable, type SizeRequirement } from '../../../protocols/guard.ts'
import { type ProtocolPlan, protocolRow } from '../../../protocols/protocol.ts'
import { describeModels, serverless } from '../../../protocols/serverless.ts'
import { oneOf, onlyWith, whole, wordOr } from '../../../util/parameter.ts'
import { createGraph, type GraphKind, maxDegree, type Topology } from '../topology/graph.ts'
import { metropolisWeights } from '../topology/metropolis-weights.ts'
import { clippedGossip, maxAttackerWeight } from './clipped-gossip.ts'
import { type ClipFactors, clippedGossipFactors, csPlusFactors, gtsFactors } from './clipping.ts'
import {
  clippedGossipError,
  computeSpectrum,
  contractionFactor,
  csPlusError,
  type ErrorBound,
  gtsError,
} from './contraction-factor.ts'

const kinds = ['random', 'complete', 'ring', 'torus'] as const satisfies readonly GraphKind[]

interface GossipVariant {
  readonly name: string
  readonly clipFactors: ClipFactors
  readonly error: ErrorBound
}

export const clippedGossipRow = gossipRow(
  'ClippedGossip: each member takes a step and moves towards its neighbours in a graph; a radius limits how far each of them can pull it.',
  { name: 'clipped-gossip', clipFactors: clippedGossipFactors, error: clippedGossipError },
)

export const csPlusRow = gossipRow(
  'CS+: like clipped-gossip, with a radius that tolerates more attackers in sparse graphs than the other two.',
  { name: 'cs-plus', clipFactors: csPlusFactors, error: csPlusError },
)

export const gtsRow = gossipRow(
  'GTS: like cs-plus, but the farthest neighbours are ignored and the others are not limited.',
  { name: 'gts', clipFactors: gtsFactors, error: gtsError },
)

interface GossipParameters {
  readonly graph: GraphKind
  readonly degree: 'auto' | number
  readonly seed: number
  readonly liars: 'auto' | number
}

function gossipRow(about: string, variant: GossipVariant) {
  return protocolRow(
    about,
    {
      graph: oneOf(...kinds),
      degree: onlyWith('graph', ['random'], wordOr('auto', ['auto'], whole(2, 4095, 4))),
      seed: onlyWith('graph', ['random'], whole(1, 1_000_000, 1)),
      liars: wordOr('auto', ['auto'], whole(0, 4095, 0)),
    },
    (parameters) => ({
      ...serverless,
      recovery: { kind: 'handover' },
      assess: (plan) =>
        assessUnlessReliable(plan, (allowed) =>
          assessGossip(allowed, resolveParameters(allowed, parameters), variant),
        ),
      describe: ({ dimension }) => describeModels(dimension, 'recipients'),
      maxTraffic: ({ dimension }) => ({ messages: 1, bytes: 4 * dimension }),
      maxRecipients: (plan) => maxDegree(resolveParameters(plan, parameters).graph),
      cost(plan) {
        const { graph } = resolveParameters(plan, parameters)
        const messages = graph.reduce((sum, { length }) => sum + length, 0)
        return { messages, bytes: 4 * plan.dimension * messages }
      },
      run: (mesh, learner, options) =>
        clippedGossip(mesh, learner, { ...options, ...resolveParameters(options, parameters), ...variant }),
    }),
    { page: 'clipped-gossip' },
  )
}

interface ResolvedParameters {
  readonly graph: Topology
  readonly maxAttackers: number
}

/**
 * Builds the graph of neighbours, and replaces `auto` parameters by numbers. `liars` is the largest number of attackers
 * among a peer's neighbours; `auto` sets it to f.
 */
function resolveParameters(
  { n, f }: Pick<ProtocolPlan, 'n' | 'f'>,
  { graph, degree, seed, liars }: GossipParameters,
): ResolvedParameters {
  const maxAttackers = liars === 'auto' ? f : liars
  const resolvedDegree = degree === 'auto' ? Math.max(4, 3 * maxAttackers + 1) : degree
  return { graph: createGraph(graph, n, { degree: resolvedDegree, seed }), maxAttackers }
}

function assessGossip(
  plan: ProtocolPlan,
  { graph, maxAttackers }: ResolvedParameters,
  { name, error }: GossipVariant,
): Guarantee {
  const { n, f, policy } = plan
  const minDegree = Math.min(...graph.map(({ length }) => length))
  const common = {
    phase: 'model',
    rule: `${name} with ${maxAttackers} attackers among ${minDegree} neighbours`,
    isNeededToRun: false,
  } as const
  const bounds: SizeRequirement[] = [
    { ...common, bound: 'neighbours >= 2 liars + 1', needed: 2 * maxAttackers + 1, has: minDegree },
    { ...common, bound: 'liars >= 1 if f >= 1', needed: Math.min(1, f), has: maxAttackers },
  ]
  const isOnTime = policy === 'synchronous' && effectiveLate(plan) === 0
  const factor = isOnTime ? contractionOnGraph(graph, maxAttackers, error) : undefined
  const isProven = factor !== undefined && factor < 1
  const premise = `with at most ${maxAttackers} attackers among the neighbours of a member,`
  const promise = isProven
    ? `${premise} each exchange leaves at most ${factor.toFixed(3)} of the honest models' distance to their mean`
    : `${premise} honest models stay close in graphs that mix well, according to the papers; nothing is proven for this graph`
  return assessBounds({ n, f, policy, bounds, promise, isProven })
}

/**
 * The largest swarm for which the guard computes the eigenvalues of the graph, which takes O(n^3).
 *
 * The guard's proof needs these eigenvalues, so nothing is proven for a larger swarm. The exception is the complete
 * graph, whose eigenvalues are known.
 */
const maxMembersForSpectrum = 150

function contractionOnGraph(graph: Topology, maxAttackers: number, error: ErrorBound): number | undefined {
  const n = graph.length
  if (graph.every(({ length }) => length === n - 1)) {
    const weights = { attackers: Math.min(maxAttackers, n - 1) / n, heaviest: 1 / n, areEqual: true }
    return contractionFactor({ min: 1, max: 1 }, weights, error)
  }
  if (n > maxMembersForSpectrum) return undefined
  const nodes = metropolisWeights(graph)
  const weights = nodes.flatMap(({ own, neighbours }) => [own, ...neighbours.map(({ weight }) => weight)])
  const heaviest = Math.max(...weights)
  const bounds = {
    attackers: Math.max(...nodes.map((node) => maxAttackerWeight(node, maxAttackers))),
    heaviest,
    areEqual: heaviest - Math.min(...weights) < 1e-9,
  }
  return contractionFactor(computeSpectrum(nodes), bounds, error)
}
