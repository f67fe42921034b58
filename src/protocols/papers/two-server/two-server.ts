/**
 * Two-server secure aggregation (He, Karimireddy, Jaggi, "Secure Byzantine-Robust Machine Learning", arXiv 2006.04747).
 *
 * Two servers aggregate the workers' gradients without seeing them. Each server holds only a "share" of a gradient: one
 * of two random vectors that add up to the gradient. A third party, the dealer, supplies the servers with random masks.
 *
 * Assumes: n workers, of which at most f are attackers or late, with n and f as the rule requires. The servers and the
 *   dealer follow the protocol, and do not collude. Nobody else can read their messages.
 * How, at each step:
 *   1. Each worker clips its gradient to a maximum norm, and splits it into two shares, one for each server.
 *   2. The servers check, using only their shares, that each gradient's norm is small enough (range-check.ts).
 *   3. The servers compute shares of the distances between the gradients, and the first server sends its share to the
 *      second (compute-on-shares.ts).
 *   4. The second server runs the rule on the distances, which gives weights (selection.ts).
 *   5. The servers compute shares of the weighted mean, and the second server sends its share to the first.
 *   6. The first server publishes the mean, and the workers and the first server update their models.
 * Guarantees: the mean is the rule's result on the clipped gradients, up to rounding to fixed point. Everybody learns
 *   the mean. Beyond that, the second server learns the distances between the gradients, and both servers learn which
 *   gradients failed the check. Nothing else about the gradients is revealed.
 * Why nothing else is revealed: each share of a vector is uniformly random by itself. The values that the servers show
 *   each other look random too, because they are masked with random numbers that the dealer drew for this step only
 *   (correlated-randomness.ts).
 * Changes from the paper: src/protocols/papers/two-server/README.md.
 */
import { computeGradient } from '../../../agreement/compute-gradient.ts'
import { decodeMemberSet } from '../../../agreement/member-set.ts'
import { StepTimer } from '../../../agreement/step-timer.ts'
import type { Mesh } from '../../../messaging/mesh.ts'
import type { Learner } from '../../../model/learner.ts'
import { roleOf } from '../../../protocols/roles.ts'
import { bytesOf } from '../../../util/typed-array.ts'
import { computeCorrection } from './correlated-randomness.ts'
import { firstServer } from './first-server.ts'
import { createContext, type TwoServerOptions, type TwoServerReport } from './options.ts'
import { clipToNorm, encodeFixedPoint, proveRange } from './range-check.ts'
import { lengthOf, seedBytes, type Words } from './ring/ring.ts'
import { secondServer } from './second-server.ts'
import { roleNames, StepChannel } from './step-channel.ts'

/**
 * Runs two-server aggregation in this member's role: worker, first server, second server or dealer. The dealer is a
 * third party that supplies the servers with random numbers. The second server and the dealer keep no model, so they
 * use only `learner.dimension`.
 * @throws AGREEMENT_ROLES, AGREEMENT_TWO_SERVER_OVERFLOW; at the first server also AGREEMENT_TWO_SERVER_TOO_FEW
 */
export function twoServer(
  mesh: Mesh,
  learner: Learner,
  options: TwoServerOptions,
): AsyncGenerator<TwoServerReport, void, undefined> {
  switch (roleOf(mesh.self, mesh.members, Object.values(roleNames))) {
    case roleNames.worker:
      return worker(mesh, learner, options)
    case roleNames.first:
      return firstServer(mesh, learner, options)
    case roleNames.second:
      return secondServer(mesh, learner.dimension, options)
    case roleNames.dealer:
      return dealer(mesh, learner.dimension, options)
  }
}

async function* worker(
  mesh: Mesh,
  learner: Learner,
  options: TwoServerOptions,
): AsyncGenerator<TwoServerReport, void, undefined> {
  const { steps, firstStep = 1, onProgress } = options
  const context = createContext(mesh, learner.dimension, options)
  const { ring, roles, fixedPoint, bits, checksRange } = context
  const timer = new StepTimer(mesh.clock)

  for (let step = firstStep; step <= steps; step++) {
    mesh.advance(step)
    const channel = new StepChannel(context, step)
    const { codecs } = channel

    const gradient = await computeGradient(learner, step, timer, options)
    const vector = encodeFixedPoint(clipToNorm(gradient, fixedPoint.clipNorm), fixedPoint.fractionBits)

    onProgress?.({ step, doing: 'exchange', phase: 'gradient', waitingFor: [roles.first], stalled: false })
    await timer.exchange(() => sendShares(channel, 'share', vector))

    // Prove that the vector is in range, for the random signs that the first server drew.
    const challenge = await timer.exchange(() =>
      channel.receive(channel.tag('share', 'challenge'), roles.first, codecs.share.challenge),
    )
    const received = decodeMemberSet(challenge.subarray(seedBytes), roles.workers)
    if (checksRange && received.includes(mesh.self)) {
      const proof = proveRange(ring, vector, challenge.subarray(0, seedBytes), bits)
      await timer.exchange(() => sendShares(channel, 'check', proof))
    }

    const mean = await timer.exchange(() =>
      channel.receive(channel.tag('result', 'value'), roles.first, codecs.result.value),
    )
    await timer.compute(() => learner.apply(mean, step))
    const missing = roles.workers.filter((peer) => !received.includes(peer))
    const times = timer.take()
    yield { step, gradient: undefined, model: undefined, times, received, missing, refused: [] }
  }
}

/**
 * Splits `vector` into two secret shares and sends them.
 * The first server gets a seed, from which it computes its share. The second server gets `vector` minus that share.
 * Each share alone is uniformly random.
 */
async function sendShares(channel: StepChannel, phase: 'share' | 'check', vector: Words): Promise<void> {
  const { mesh, ring, roles } = channel.context
  const seed = mesh.random.bytes(seedBytes)
  const rest = ring.subtract(vector, ring.expand(seed, 0, lengthOf(vector)))
  await channel.send(channel.tag(phase, 'seed'), seed, roles.first)
  await channel.send(channel.tag(phase, 'rest'), bytesOf(rest), roles.second)
}

/**
 * Runs the dealer: the third party that supplies the two servers with random masks. It works one step ahead of them.
 */
async function* dealer(
  mesh: Mesh,
  dimension: number,
  options: TwoServerOptions,
): AsyncGenerator<TwoServerReport, void, undefined> {
  const { steps, firstStep = 1 } = options
  const context = createContext(mesh, dimension, options)
  const { ring, roles, sizes } = context
  const timer = new StepTimer(mesh.clock)

  for (let step = firstStep; step <= steps; step++) {
    mesh.advance(step)
    const channel = new StepChannel(context, step)

    const [first, second] = [mesh.random.bytes(seedBytes), mesh.random.bytes(seedBytes)]
    await timer.exchange(async () => {
      await channel.send(channel.tag('triple', 'first'), first, roles.first)
      await channel.send(channel.tag('triple', 'second'), second, roles.second)
      const correction = computeCorrection(ring, first, second, sizes)
      await channel.send(channel.tag('triple', 'correction'), bytesOf(correction), roles.second)
    })

    // Wait until the previous step is over, because members only keep messages of a few future steps.
    if (step > firstStep) {
      const previous = new StepChannel(context, step - 1)
      await timer.exchange(() =>
        previous.receive(previous.tag('result', 'value'), roles.first, previous.codecs.result.value),
      )
    }
    const times = timer.take()
    yield { step, gradient: undefined, model: undefined, times, received: [], missing: [], refused: [] }
  }
}
