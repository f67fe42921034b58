/**
 * All-reduce: peers compute the mean of their gradients together, and each peer computes a part of the mean. A baseline
 * without a defence.
 *
 * Assumes: no peer is Byzantine, silent or late; all start from the same model.
 * Guarantees: the model follows gradient descent on the mean of the losses, up to rounding, and is equal at all peers,
 *   bit for bit. One attacker can change the mean arbitrarily. One silent peer stops all learning: the others skip
 *   every step (wait policy `synchronous`) or keep waiting (`quorum`).
 * How, at each step:
 *   1. compute a gradient
 *   2. all-reduce: compute the mean of all gradients, with `ringMean` or `butterflyMean`
 *   3. update the model with the mean. If a part of the mean is missing, skip the step
 * Known weakness: if some peers skip a step that others take, their models differ from then on, and nothing brings
 *   them together.
 */
import { computeGradient } from '../../../agreement/compute-gradient.ts'
import type { StepReport } from '../../../agreement/step-report.ts'
import { StepTimer } from '../../../agreement/step-timer.ts'
import type { Mesh, PeerId, Step } from '../../../messaging/mesh.ts'
import type { Learner } from '../../../model/learner.ts'
import { assessAveraging } from '../../../protocols/averaging-guard.ts'
import { protocolRow, type RunOptions, type Traffic } from '../../../protocols/protocol.ts'
import { serverless } from '../../../protocols/serverless.ts'
import { oneOf } from '../../../util/parameter.ts'
import {
  createPartExchange,
  describeParts,
  type FailedReduce,
  hasFailed,
  type PartExchange,
  partOf,
} from './part-exchange.ts'

const shapes = { ring: ringMean, butterfly: butterflyMean }

export interface AllreduceShape {
  readonly shape: keyof typeof shapes
}

export const allreduceRow = protocolRow(
  'All-reduce: members average their gradients, each computing a part of the mean. A baseline without a defence, which one silent member stops.',
  { shape: oneOf('ring', 'butterfly') },
  ({ shape }) => ({
    ...serverless,
    forgesAtLearner: true,
    maxRecipients: ({ n }) => (shape === 'ring' ? 1 : n - 1),
    assess: (plan) =>
      assessAveraging(plan, {
        phase: 'gradient',
        rule: `all-reduce (${shape})`,
        promise: 'each round takes the mean of all gradients, or is refused if one is missing',
      }),
    describe: ({ dimension }, members) => describeParts(members.length, dimension),
    maxTraffic: ({ n, dimension }) => trafficToOnePeer(n, dimension)[shape],
    cost: ({ n, dimension }) => ({ messages: 2 * n * (n - 1), bytes: 8 * dimension * (n - 1) }),
    run: (mesh, learner, options) => allreduce(mesh, learner, { ...options, shape }),
  }),
  { page: 'averaging' },
)

/**
 * Returns the traffic of one step on the busiest link between two peers, for each shape of all-reduce.
 *
 * Each message carries 1/n of a vector.
 * - In the ring, a peer sends all its 2(n-1) messages to the next peer.
 * - In the butterfly, a peer sends two messages to each of the other peers.
 */
function trafficToOnePeer(n: number, dimension: number): Readonly<Record<AllreduceShape['shape'], Traffic>> {
  return {
    ring: { messages: 2 * (n - 1), bytes: 8 * dimension },
    butterfly: { messages: 2, bytes: 8 * Math.ceil(dimension / n) },
  }
}

export async function* allreduce(
  mesh: Mesh,
  learner: Learner,
  options: RunOptions & AllreduceShape,
): AsyncGenerator<StepReport, void, undefined> {
  const { steps, firstStep = 1, shape } = options
  const peers = mesh.members.map(({ peer }) => peer)
  const timer = new StepTimer(mesh.clock)

  for (let step: Step = firstStep; step <= steps; step++) {
    mesh.advance(step)

    const g = await computeGradient(learner, step, timer, options)

    const exchange = createPartExchange(mesh, step, g.length, options)
    const mean = await timer.exchange(() => shapes[shape](exchange, peers, mesh.self, g))

    if (!hasFailed(mean)) await timer.compute(() => learner.apply(mean, step))
    const members = hasFailed(mean)
      ? { missing: mean.missing, refusal: mean.why }
      : { received: peers, missing: [] }
    yield { step, gradient: undefined, model: undefined, times: timer.take(), ...members }
  }
}

/**
 * Ring all-reduce: each peer sends only to the next peer. Its traffic is less than twice the size of a vector
 * (Patarasuk, Yuan, "Bandwidth optimal all-reduce algorithms for clusters of workstations", 2009).
 *
 * Each vector is cut into n parts, which travel around the ring at the same time:
 *   1. Reduce, in n - 1 rounds: part i starts at peer i. Each peer that receives it adds its own part i.
 *   2. The last of these peers holds the sum of part i over all peers, and divides it by n.
 *   3. Gather, in n - 1 rounds: each averaged part is passed on until every peer has it.
 *
 * Each peer passes its vector as `own`. Returns the mean of these vectors, or the reason for a failure.
 */
async function ringMean(
  { send, receive }: PartExchange,
  peers: readonly PeerId[],
  self: PeerId,
  own: Float32Array,
): Promise<Float32Array | FailedReduce> {
  const n = peers.length
  const i = peers.indexOf(self)
  const wrap = (position: number) => (position + 2 * n) % n
  const next = [peers[wrap(i + 1)] ?? '']
  const previous = [peers[wrap(i - 1)] ?? '']
  const result = own.slice()

  for (let round = 0; round < n - 1; round++) {
    const sentPart = wrap(i - round)
    const failure = await send('sum', round, sentPart, partOf(result, sentPart, n), next)
    if (failure !== undefined) return failure
    const receivedPart = wrap(i - round - 1)
    const received = await receive('sum', round, receivedPart, previous)
    if (hasFailed(received)) return received
    for (const sum of received) addTo(partOf(result, receivedPart, n), sum)
  }

  divide(partOf(result, wrap(i + 1), n), n)

  for (let round = 0; round < n - 1; round++) {
    const sentPart = wrap(i + 1 - round)
    const failure = await send('mean', round, sentPart, partOf(result, sentPart, n), next)
    if (failure !== undefined) return failure
    const receivedPart = wrap(i - round)
    const received = await receive('mean', round, receivedPart, previous)
    if (hasFailed(received)) return received
    for (const mean of received) partOf(result, receivedPart, n).set(mean)
  }
  return result
}

/**
 * Butterfly all-reduce: each peer computes one part of the mean (Gorbunov et al., "Secure distributed training at
 * scale", ICML 2022). A peer sends as many bytes as in the ring. The butterfly takes two rounds instead of 2(n-1), but
 * each peer sends to all other peers.
 *
 * How, for peer i of n:
 *   1. send part j of `own` to peer j, for all other peers j
 *   2. compute part i of the mean, from part i of all vectors
 *   3. send this part of the mean to all others, and receive part j of the mean from peer j, for all j
 *
 * Each peer passes its vector as `own`. Returns the mean of these vectors, or the reason for a failure.
 */
async function butterflyMean(
  { send, receive }: PartExchange,
  peers: readonly PeerId[],
  self: PeerId,
  own: Float32Array,
): Promise<Float32Array | FailedReduce> {
  const n = peers.length
  const i = peers.indexOf(self)
  const others = peers.filter((peer) => peer !== self)
  if (others.length === 0) return own.slice()

  for (const [j, peer] of peers.entries()) {
    if (j === i) continue
    const failure = await send('sum', 0, j, partOf(own, j, n), [peer])
    if (failure !== undefined) return failure
  }

  const parts = await receive('sum', 0, i, others)
  if (hasFailed(parts)) return parts
  const result = own.slice()
  const ownPart = partOf(result, i, n)
  for (const part of parts) addTo(ownPart, part)
  divide(ownPart, n)

  const failure = await send('mean', 0, i, ownPart, others)
  if (failure !== undefined) return failure
  const means = await Promise.all(
    peers.map((peer, j) => (j === i ? [ownPart.slice()] : receive('mean', 0, j, [peer]))),
  )
  for (const [j, mean] of means.entries()) {
    if (hasFailed(mean)) return mean
    for (const part of mean) partOf(result, j, n).set(part)
  }
  return result
}

function addTo(sum: Float32Array, vector: Float32Array): void {
  for (let k = 0; k < sum.length; k++) sum[k] = (sum[k] as number) + (vector[k] as number)
}

function divide(sum: Float32Array, count: number): void {
  for (let k = 0; k < sum.length; k++) sum[k] = (sum[k] as number) / count
}
