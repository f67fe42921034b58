/**
 * RPEL: robust pull-based epidemic learning (arXiv 2510.08311, 2025). In each step, a peer draws s other peers at
 * random, and combines their models with its own.
 *
 * Assumes:
 *   - n peers start from the same model, and at most f are attackers. Members are authenticated, and nobody has several
 *     identities.
 *   - Honest peers answer within the deadline. Fast peers can run several steps ahead of slow ones, so the deadline
 *     must be long. In simulations, five times the duration of the slowest peer's step was enough.
 * Guarantees: a random draw rarely contains many attackers. The user chooses an acceptable risk delta and a number of
 *   steps, and sampling.ts computes a bound b_hat from them. With probability 1 - delta, no honest peer draws more than
 *   b_hat attackers in any of these steps. So the model rule only has to tolerate b_hat attackers among s + 1 models:
 *   the peer's own model and s pulled models.
 * How, at each step t, with this peer's model theta and the learning rate eta(t):
 *   1. theta' = theta - eta(t) m, where m is the momentum of my gradients; offer theta' to others
 *   2. draw s other peers uniformly, and pull their models
 *   3. theta = model rule of theta' and the received models, for b_hat attackers. If too few models arrived, keep
 *      theta'
 * Why pull and not push: an attacker cannot choose who receives its model. An attacker is drawn only as often as any
 *   other peer.
 * Why the draw is secret: attackers learn that they were drawn only from the request. So they cannot adapt earlier
 *   messages to the draw.
 * Changes from the paper: src/protocols/papers/rpel/README.md.
 */
import { fallbackRule } from '../../../agreement/guard.ts'
import { type StepReport, waitingCallback } from '../../../agreement/step-report.ts'
import { StepSignals } from '../../../agreement/step-signals.ts'
import { StepTimer } from '../../../agreement/step-timer.ts'
import { f32 } from '../../../messaging/codec.ts'
import { defaultWindow, type Mesh } from '../../../messaging/mesh.ts'
import type { Learner } from '../../../model/learner.ts'
import { requireSynchronous } from '../../../protocols/guard.ts'
import type { RunOptions } from '../../../protocols/protocol.ts'
import { includeOwn, takeLocalStep } from '../../../protocols/serverless.ts'
import { modelTag } from '../../../protocols/tags.ts'
import { combineVectors } from '../gather-vectors.ts'
import { Puller } from './puller.ts'
import { drawPeers } from './sampling.ts'

export interface RpelOptions extends RunOptions {
  /** How many peers this peer asks for their models in each step (s in the paper). */
  readonly pulls: number
  /** How many of the models pulled in one step may come from attackers (b_hat in the paper). */
  readonly effectiveF: number
}

export async function* rpel(
  mesh: Mesh,
  learner: Learner,
  options: RpelOptions,
): AsyncGenerator<StepReport, void, undefined> {
  const { steps, firstStep = 1, pulls, effectiveF: f, modelRule, combine, onProgress, signal } = options
  const { deadlineMs, adaptive, attendance } = requireSynchronous(options.wait)
  const codec = f32(learner.dimension)
  const puller = new Puller(mesh, { codec, deadlineMs, adaptive, attendance, signal })
  const stepSignals = new StepSignals(options.window ?? defaultWindow, signal)
  const timer = new StepTimer(mesh.clock)

  for (let step = firstStep; step <= steps; step++) {
    mesh.advance(step)
    const requestSignal = stepSignals.open(step)
    const tag = modelTag(step)

    const own = await takeLocalStep(learner, step, timer, options)
    mesh.offer(tag, codec.encode(own))

    const from = drawPeers(mesh, pulls)
    const waiting = { quorum: from.length - f, requestSignal, ...waitingCallback(onProgress, tag) }
    const pulled = await timer.exchange(() => puller.pull(tag, { from, ...waiting }))
    const gathered = includeOwn(mesh, own, pulled)

    const received = gathered.received.map(({ peer }) => peer)
    const needed = fallbackRule.minimum(f)
    if (received.length < needed) {
      const refusal = `${received.length} models, including this member's own, are too few for any rule with ${f} attackers: ${needed} are needed`
      const { missing } = gathered
      yield { step, gradient: undefined, model: undefined, times: timer.take(), received, missing, refusal }
      continue
    }
    const combining = { rule: modelRule, f, before: own, combine, onProgress }
    const model = await timer.rule(() => combineVectors(mesh, tag, gathered, combining))
    await timer.compute(() => learner.load(model.after))
    yield { step, gradient: undefined, model, times: timer.take() }
  }
}
