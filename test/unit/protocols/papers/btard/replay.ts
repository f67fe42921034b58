/** Recomputes the steps of a BTARD run on one machine, as they would be without attackers. */

import type { StepReport } from '../../../../../src/agreement/step-report.ts'
import type { Learner } from '../../../../../src/model/learner.ts'
import { quadraticLearner } from '../../../../../src/model/quadratic-learner.ts'
import { centeredClip } from '../../../../../src/protocols/papers/btard/centered-clip.ts'
import { joinParts, splitIntoParts } from '../../../../../src/protocols/papers/btard/gradient-parts.ts'
import { drawBatchNumber } from '../../../../../src/protocols/papers/btard/public-randomness.ts'
import type { BtardReport } from '../../../../../src/protocols/papers/btard/report.ts'
import type { ProtocolRun, ProtocolSwarm } from '../../../protocols/protocol-swarm.ts'

/** The reports of the first honest member. */
export function reportsOf({ reports }: Pick<ProtocolRun, 'reports'>): readonly BtardReport[] {
  return (reports.find((one) => one.length > 0) ?? []).map(asBtard)
}

export function asBtard(report: StepReport): BtardReport {
  return report as BtardReport
}

/** One text `step peer offence` per ban. */
export function bansOf(reports: readonly BtardReport[]): readonly string[] {
  return reports.flatMap(({ step, bans }) => bans.map(({ peer, offence }) => `${step} ${peer} ${offence}`))
}

/** The learner that protocol-swarm.ts gives every member of a swarm with shared data. */
function createLearner(
  { best }: Pick<ProtocolRun, 'best'>,
  { seed = 1, noise = 0, rate = 0.2 }: ProtocolSwarm,
): Learner {
  return quadraticLearner({
    center: Float32Array.from(best),
    schedule: { kind: 'constant', rate },
    ...(noise > 0 && { noise: { deviation: noise, seed, member: 0 } }),
  })
}

/** The aggregate of the contributors' correct gradients at the learner's model. */
async function aggregateCorrectly(
  learner: Learner,
  { randomness, roles }: Pick<BtardReport, 'randomness' | 'roles'>,
  tau: number,
): Promise<Float32Array> {
  const { contributors } = roles
  const parts: Float32Array[][] = []
  for (const peer of contributors) {
    const gradient = await learner.gradient({ step: drawBatchNumber(randomness, peer) })
    parts.push(splitIntoParts(contributors.length, gradient))
  }
  return joinParts(
    contributors.map((_, j) =>
      centeredClip(
        parts.map((gradient) => gradient[j] ?? new Float32Array()),
        { tau },
      ),
    ),
  )
}

/** Steps whose applied aggregate differs from the correct one in any bit. */
export async function findWrongSteps(
  run: ProtocolRun,
  swarm: ProtocolSwarm,
  tau = 1,
): Promise<readonly number[]> {
  const learner = createLearner(run, swarm)
  const wrong: number[] = []
  for (const report of reportsOf(run)) {
    const { step, gradient } = report
    if (gradient === undefined) continue
    const correct = await aggregateCorrectly(learner, report, tau)
    if (correct.some((x, k) => !Object.is(x, gradient.after[k]))) wrong.push(step)
    await learner.apply(gradient.after, step)
  }
  return wrong
}
