/** Finds out what a member would have achieved without the swarm. */
import { parseAgreementRule } from '../../agreement/rule.ts'
import type { ResolvedSwarm } from '../../daemon/swarm/resolve-swarm.ts'
import { synchronousWait } from '../../mesh/exchange.ts'
import { defaultWindow, type Mesh } from '../../mesh/mesh.ts'
import type { Learner } from '../../model/learner.ts'
import type { BackendChoice } from '../../model/learner-options.ts'
import { startLearner } from '../../model/thread/worker-learner.ts'
import type { ProtocolPlan } from '../../protocols/protocol.ts'
import { parseProtocol } from '../../protocols/protocol-table.ts'
import { memberName, simLimits, simulate } from '../../sim/world.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { abortable } from '../../util/signal.ts'
import { readStoredLearner, type TrainedMember } from './stored-learner.ts'
import type { Baseline } from './verdict.ts'

export interface BaselineOptions {
  readonly backend: BackendChoice
  /** See `LearnerOptions.threads`. */
  readonly threads?: number
  /** Whether the member calibrates its outputs, as in `DaemonOptions`. @default true */
  readonly calibration?: boolean | undefined
  readonly signal: AbortSignal
}

/**
 * Trains the swarm's first model on the member's data alone, in a thread of its own. The settings, the batches and the
 * number of gradients are the member's in the swarm, and so are the test samples.
 *
 * @throws MODEL_*, DATA_*, and the reason of `signal`
 */
export async function measureBaseline(
  member: TrainedMember,
  { backend, threads, calibration, signal }: BaselineOptions,
): Promise<Baseline> {
  const { swarm, options } = await readStoredLearner(member, backend)
  const learner = await startLearner({ ...options, threads, calibration }, { signal })
  try {
    const isTrained = await abortable(trainAlone(learner, swarm, signal), signal)
    const { accuracy, loss, figures } = await abortable(learner.evaluate(), signal)
    const { histogram } = learner.summary
    const mostFrequent = figures?.byClass?.[histogram.indexOf(histogram.reduce((a, b) => Math.max(a, b), 0))]
    return {
      alone:
        isTrained && Number.isFinite(loss)
          ? { accuracy: Number.isNaN(accuracy) ? null : accuracy, loss }
          : null,
      mostFrequent: mostFrequent ? { name: mostFrequent.name, samples: mostFrequent.samples } : null,
    }
  } finally {
    await learner.close()
  }
}

/** Runs a swarm of one, in virtual time. Returns false if training diverges. */
async function trainAlone(learner: Learner, swarm: ResolvedSwarm, signal: AbortSignal): Promise<boolean> {
  const { seed, training, agreement } = swarm.settings
  const rule = parseAgreementRule('average')
  // Other protocols take one gradient in a step, and some cannot run with one member.
  const protocol = swarm.protocol.text.startsWith('local-steps')
    ? swarm.protocol
    : parseProtocol('local-steps:local=1')
  const { dimension } = learner
  const plan: ProtocolPlan = {
    n: 1,
    f: 0,
    late: 0,
    policy: 'synchronous',
    profile: 'practical',
    rule,
    modelRule: rule,
    dimension,
  }
  const window = protocol.window?.(plan) ?? defaultWindow
  const describe = protocol.describe(plan, [{ peer: memberName(0, 1), role: protocol.trainer }])
  const { clock, meshes } = simulate({
    n: 1,
    seed,
    limits: { ...simLimits, window },
    describe: () => describe,
  })
  const train = async (mesh: Mesh) => {
    const reports = protocol.run(mesh, learner, {
      ...plan,
      steps: training.steps,
      batch: agreement.growingBatch ? (step) => Math.min(step, training.batch) : undefined,
      wait: synchronousWait({ deadlineMs: 1000, missLimit: 2 }, { f: 0, canAdapt: true }),
      window,
      signal,
    })
    for await (const _ of reports);
  }
  try {
    await clock.until(Promise.all(meshes.map(train)))
    return true
  } catch (error) {
    if (isCodedError(error, 'AGREEMENT_DIVERGED')) return false
    throw error
  }
}
