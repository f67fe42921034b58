/**
 * ByzSGD and its first version GuanYu: parameter servers are replicated, and no server has to be trusted (El-Mhamdi,
 * Guerraoui, Guirguis, Hoang, Rouault, "Genuinely distributed Byzantine machine learning", PODC 2020). This is the
 * worker; replicated-server.ts is the server.
 *
 * Assumes: servers >= 3 f_s + 2, of which at most f_s are Byzantine, and n >= 3f + 1 workers, of which at most f are
 *   Byzantine (GuanYu needs one more server and two more workers). Honest servers start from the same model. The data
 *   of honest workers are alike. No assumption about timing.
 * Guarantees: every model that an honest member loads lies within the range of the honest servers' models, coordinate
 *   by coordinate. Whether the honest servers' models converge to each other depends on the rule:
 *   - With the median, they converge in expectation if messages arrive in random order. An adversary that chooses the
 *     order can keep them apart (src/protocols/papers/byzsgd/README.md).
 *   - With trimmed mean and 5 f_s + 1 servers, they converge for any order.
 * How, at each step t:
 *   1. wait for models from all but f_s servers, combine them (for example by the median), and load the
 *      result; after the last step, this is the trained model
 *   2. compute a gradient at this model, and send the gradient to all servers
 * Why not wait for all: f_s servers may be silent forever. The models that arrive still have an honest majority. For
 *   example, with 5 servers and f_s = 1, a worker waits for 4 models. The missing server may be a slow honest one, so 1
 *   of the 4 models may be forged, but the other 3 are honest.
 *
 * A worker normally skips no step, since slow servers may need its gradient. If the worker is so late that the
 * messages of its step are no longer kept, it jumps to the latest step.
 */
import { computeGradient } from '../../../agreement/compute-gradient.ts'
import type { StepReport } from '../../../agreement/step-report.ts'
import { StepTimer } from '../../../agreement/step-timer.ts'
import { f32 } from '../../../messaging/codec.ts'
import { defaultWindow, type Mesh } from '../../../messaging/mesh.ts'
import type { Learner } from '../../../model/learner.ts'
import { gradientTag, modelTag } from '../../../protocols/tags.ts'
import { combineVectors, gatherVectors } from '../gather-vectors.ts'
import { doubleDeadline, type ReplicatedOptions, readReplicatedRoles } from './replication.ts'
import { StepTracker } from './step-tracker.ts'

export async function* byzsgdWorker(
  mesh: Mesh,
  learner: Learner,
  options: ReplicatedOptions,
): AsyncGenerator<StepReport, void, undefined> {
  const { serverF, window = defaultWindow, signal } = options
  const tracker = new StepTracker({ mesh, peers: readReplicatedRoles(mesh).servers, f: serverF, window })
  const { phase, kind, round } = modelTag(0)
  const unfollow = tracker.follow({ phase, kind, round }, { signal })
  try {
    yield* runSteps(mesh, learner, tracker, options)
  } finally {
    unfollow()
  }
}

async function* runSteps(
  mesh: Mesh,
  learner: Learner,
  tracker: StepTracker,
  options: ReplicatedOptions,
): AsyncGenerator<StepReport, void, undefined> {
  const { steps, firstStep = 1, serverF, contract, combine, onProgress } = options
  const { servers } = readReplicatedRoles(mesh)
  const { dimension } = learner
  const wait = doubleDeadline(options.wait)
  const gathering = { from: servers, quorum: servers.length - serverF, dimension, wait, onProgress }
  const timer = new StepTimer(mesh.clock)

  for (let step = firstStep; ; step++) {
    mesh.advance(step)

    const tag = modelTag(step)
    const models = await timer.exchange(() =>
      tracker.runUnlessLeftBehind(step, options.signal, (signal) =>
        gatherVectors(mesh, tag, { ...gathering, signal }),
      ),
    )
    if (models === undefined) {
      step = tracker.step - 1
      continue
    }
    const before = await timer.compute(() => learner.parameters())
    const combining = { rule: contract, f: serverF, before, combine, onProgress }
    const model = await timer.rule(() =>
      tracker.withoutAdvancing(() => combineVectors(mesh, tag, models, combining)),
    )
    await timer.compute(() => learner.load(model.after))
    if (step > steps) return
    // Compute the spread now: the mesh may reuse the models' memory before the report is read.
    void model.spreadBefore

    const gradient = await computeGradient(learner, step, timer, options)
    const payload = f32(dimension).encode(gradient)
    await timer.exchange(() => mesh.publish(gradientTag(step), payload, { to: servers }))

    yield { step, gradient: undefined, model, times: timer.take() }
  }
}
