/**
 * MoNNA: local momentum and nearest-neighbour averaging (Farhadkhani, Guerraoui, Gupta, Hoang, Pinot, Stephan, "Robust
 * collaborative learning with linear gradient overhead", ICML 2023).
 *
 * Assumes: n peers start from the same model, and at most f are attackers, with n and f as monna-row.ts requires. Data
 *   may differ.
 * Guarantees: one exchange multiplies the variance of the honest models by at most alpha, and moves their mean by at
 *   most sqrt(alpha) standard deviations (`varianceFactor`). If alpha is not below 1, two distant groups of honest
 *   peers may stay apart.
 * How, at each step t:
 *   1. compute the gradient g at the model theta, update the momentum m = beta m + (1 - beta) g, and take a local step
 *      theta' = theta - eta(t) m, where eta is the learning rate
 *   2. send theta' to all, and gather models until the deadline; under the policy `quorum`, gather the first n - f
 *      models
 *   3. theta = mean of the k - f models nearest to theta' among the k received models, which include theta'
 * Why distances to theta' suffice: it is the peer's own model, which no attacker can forge. A forged model displaces an
 *   honest one only by being nearer to theta'. So it does no more harm than the honest model could. The cost is O(n d).
 * Why k - f and not n - f: if an honest model is late, keeping n - f models would mean keeping a forged one, however
 *   far away it is (docs/PROOFS.md 5).
 * Changes from the paper: docs/protocols/monna.md.
 */
import { minVectors } from '../../agreement/guard.ts'
import type { AgreementRule } from '../../agreement/rule.ts'
import { reportWaiting, type StepReport } from '../../agreement/step-report.ts'
import { StepTimer } from '../../agreement/step-timer.ts'
import { f32 } from '../../mesh/codec.ts'
import { exchange } from '../../mesh/exchange.ts'
import type { Mesh } from '../../mesh/mesh.ts'
import type { Learner } from '../../model/learner.ts'
import { combineVectors } from '../gather-vectors.ts'
import { requireNotReliable } from '../guard.ts'
import type { RunOptions } from '../protocol.ts'
import { takeLocalStep } from '../serverless.ts'
import { modelTag } from '../tags.ts'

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

    const waiting = { wait, quorum: minVectors({ n, f }), ...reportWaiting(onProgress, tag), signal }
    const gathered = await timer.exchange(() => exchange(mesh, tag, own, { codec, ...waiting }))

    const combining = { rule: averaging, f, before: own, combine, onProgress }
    const model = await timer.rule(() => combineVectors(mesh, tag, gathered, combining))
    await timer.compute(() => learner.load(model.after))
    yield { step, gradient: undefined, model, times: timer.take() }
  }
}
