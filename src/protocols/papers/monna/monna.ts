/**
 * MoNNA: local momentum and nearest-neighbour averaging (Farhadkhani, Guerraoui, Gupta, Hoang, Pinot, Stephan, "Robust
 * collaborative learning with linear gradient overhead", ICML 2023).
 *
 * Assumes: n >= 3f+1 peers start from the same model, and at most f are attackers. Their data may differ.
 * Guarantees: one exchange multiplies the variance of the honest models by at most a factor alpha, and moves their mean
 *   by at most sqrt(alpha) standard deviations. The factor falls as n grows relative to f (`varianceFactor` in
 *   monna-row.ts). If alpha >= 1, two distant groups of honest peers may stay apart.
 * How, at each step:
 *   1. take a local gradient step with momentum
 *   2. send the model to all, and gather models until the deadline (under the policy `quorum`: the first n - f)
 *   3. drop the f models farthest from this peer's own model, and average the rest, including its own
 * Why distances are measured from the peer's own model: no attacker can forge that model, and n distances suffice.
 * Why f models are dropped even if some are missing: the missing models may be honest, so all f forged ones may have
 *   arrived (src/agreement/PROOFS.md 5).
 * Changes from the paper: src/protocols/papers/monna/README.md.
 */
import { minVectors } from '../../../agreement/guard.ts'
import type { AgreementRule } from '../../../agreement/rule.ts'
import { type StepReport, waitingCallback } from '../../../agreement/step-report.ts'
import { StepTimer } from '../../../agreement/step-timer.ts'
import { f32 } from '../../../messaging/codec.ts'
import { exchange } from '../../../messaging/exchange.ts'
import type { Mesh } from '../../../messaging/mesh.ts'
import type { Learner } from '../../../model/learner.ts'
import { requireNotReliable } from '../../../protocols/guard.ts'
import type { RunOptions } from '../../../protocols/protocol.ts'
import { takeLocalStep } from '../../../protocols/serverless.ts'
import { modelTag } from '../../../protocols/tags.ts'
import { combineVectors } from '../gather-vectors.ts'

export interface MonnaOptions extends RunOptions {
  readonly averaging: AgreementRule
}

export async function* monna(
  mesh: Mesh,
  learner: Learner,
  options: MonnaOptions,
): AsyncGenerator<StepReport, void, undefined> {
  const { steps, firstStep = 1, n, f, averaging, combine, onProgress, signal } = options
  const wait = requireNotReliable(options.wait)
  const codec = f32(learner.dimension)
  const timer = new StepTimer(mesh.clock)

  for (let step = firstStep; step <= steps; step++) {
    mesh.advance(step)
    const tag = modelTag(step)

    const own = await takeLocalStep(learner, step, timer, options)

    const waiting = { wait, quorum: minVectors({ n, f }), ...waitingCallback(onProgress, tag), signal }
    const gathered = await timer.exchange(() => exchange(mesh, tag, own, { codec, ...waiting }))

    const combining = { rule: averaging, f, before: own, combine, onProgress }
    const model = await timer.rule(() => combineVectors(mesh, tag, gathered, combining))
    await timer.compute(() => learner.load(model.after))
    yield { step, gradient: undefined, model, times: timer.take() }
  }
}
