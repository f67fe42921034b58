/** Simulates honest members that run LEARN on the quadratic learner, and attackers that the test defines. */

import type { AgreementWait } from '../../../src/agreement/averaging-agreement.ts'
import { type LearnOptions, learn } from '../../../src/agreement/learn.ts'
import { parseAgreementRule } from '../../../src/agreement/rule.ts'
import type { StepReport } from '../../../src/agreement/step-report.ts'
import { uniform } from '../../../src/lab/simulator/links.ts'
import { memberName, type SimWorld, simulate } from '../../../src/lab/simulator/world.ts'
import { Attendance } from '../../../src/messaging/deadlines/attendance.ts'
import type { Mesh } from '../../../src/messaging/mesh.ts'
import type { Learner } from '../../../src/model/learner.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { describeLearn } from '../../../src/protocols/learn-row.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { unwatched } from '../lab/simulator/seeded.ts'

export const dimension = 6
const never = new AbortController().signal

export interface SwarmOptions extends Partial<Omit<LearnOptions, 'rule' | 'modelRule' | 'wait'>> {
  readonly n: number
  readonly f: number
  readonly seed: number
  readonly steps: number
  readonly rule?: string
  readonly modelRule?: string
  readonly policy?: AgreementWait['policy']
  /** What each attacker runs instead of LEARN. Attackers are the first members. */
  readonly attackers?: readonly ((mesh: Mesh, world: SimWorld) => void)[]
  readonly learner?: (learner: Learner) => Learner
  /** Called with each report of an honest member, before its next step. */
  readonly onReport?: (report: StepReport, member: number) => void
}

export interface Learned {
  readonly world: SimWorld
  /** The reports of each honest member, by step. */
  readonly reports: readonly (readonly StepReport[])[]
  readonly models: readonly Float32Array[]
}

export async function learnTogether(options: SwarmOptions, watch = unwatched): Promise<Learned> {
  const { n, f, seed, attackers = [], policy = 'synchronous', learner: wrap = (learner) => learner } = options
  const describe = describeLearn(
    dimension,
    Array.from({ length: n }, (_, i) => memberName(i)),
  )
  const world = watch(simulate({ n, seed, describe: () => describe, latency: uniform(1, 20) }))
  for (const [i, lie] of attackers.entries()) lie(world.meshes[i] as Mesh, world)
  const honest = world.meshes.slice(attackers.length)
  const learners = honest.map((_, i) => wrap(quadraticLearner(wishOf(i, seed))))
  const runs = honest.map(async (mesh, i) => {
    const reports: StepReport[] = []
    const rules = {
      rule: parseAgreementRule(options.rule ?? 'trmean'),
      modelRule: parseAgreementRule(options.modelRule ?? 'trmean'),
    }
    const common = { late: 0, profile: 'proven', signal: never } as const
    const run = learn(mesh, learners[i] as Learner, {
      ...common,
      ...options,
      f,
      ...rules,
      wait: waitOf(policy),
    })
    for await (const report of run) {
      reports.push(report)
      options.onReport?.(report, i)
    }
    return reports
  })
  const reports = await world.clock.until(Promise.all(runs))
  const models = await Promise.all(learners.map((learner) => learner.parameters()))
  return { world, reports, models }
}

/** The optimum of a member's own loss. It differs between members, like their data. */
function wishOf(member: number, seed: number) {
  const random = seededRandom(seed, 'center', member)
  const center = Float32Array.from({ length: dimension }, () => 1 + 0.3 * random.normal())
  return { center, schedule: { kind: 'constant', rate: 0.2 } } as const
}

function waitOf(policy: AgreementWait['policy']): AgreementWait {
  if (policy !== 'synchronous') return { policy }
  return { policy, deadlineMs: 200, attendance: new Attendance(2) }
}
