/**
 * What src/model/learner.ts promises, for each kind of learner under each wrapper: a fast way to train or to read the
 * model gives the result of the slow way. So no fast way bypasses momentum or a budget, and none is lost by accident.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { withOwnCopies } from '../../../src/daemon/learner/open-learner.ts'
import { withQuietEvaluation } from '../../../src/daemon/learner/private-run.ts'
import { tolerateSlowTrainer } from '../../../src/daemon/learner/slow-trainer.ts'
import { withoutOldMomentum } from '../../../src/daemon/run/start-protocol.ts'
import { loopingEngine } from '../../../src/model/engines/loop.ts'
import { onnxruntimeEngine } from '../../../src/model/engines/onnxruntime.ts'
import { type Learner, wrapLearner } from '../../../src/model/learner.ts'
import { withBudget } from '../../../src/model/private/budget.ts'
import { startLearner } from '../../../src/model/thread/worker-learner.ts'
import { startTrainer } from '../../../src/model/trainer/trainer.ts'
import { withMomentum, withStepMomentum } from '../../../src/model/training/momentum.ts'
import { silentLog as log } from '../../../src/util/log.ts'
import { contentOf, loadBytes } from '../../../src/util/stored-data.ts'
import { bytesOf } from '../../../src/util/typed-array.ts'
import { swarm } from '../lab/simulator/small-swarm.ts'
import { batchesOf, learnerOn, stepOnHost } from './engines/steps.ts'
import { relativeDistance } from './helpers.ts'
import { nodeTrainer } from './trainer/line-trainer.ts'

const mlp = { model: 'mlp:hidden=8', shape: [6] }

const learners: Readonly<Record<string, () => Promise<Learner>>> = {
  'on a device': async () => learnerOn(loopingEngine(onnxruntimeEngine()), mlp),
  'on a device, with momentum': async () =>
    learnerOn(loopingEngine(onnxruntimeEngine()), { ...mlp, momentum: 0.8 }),
  'in a thread': () =>
    startLearner({
      // Only a large model takes its steps in the thread.
      model: 'table:hidden=1024,layers=2',
      data: {
        source: 'examples/own-data/wages.csv',
        samples: { kind: 'table', target: 'wage', predict: 'number' },
      },
      backend: 'cpu',
      seed: 1,
      batch: 8,
      schedule: { kind: 'constant', rate: 0.01 },
      momentum: 0.8,
    }),
  'in a script': async () => {
    const [mesh = assert.fail()] = swarm({ n: 4, seed: 1 }).meshes
    const trainer = await startTrainer({ command: nodeTrainer(0), log })
    return tolerateSlowTrainer(trainer, { mesh, maxAttackers: 1, log, signal: new AbortController().signal })
  },
}

/** Each wrapper, and whether it passes `takeSteps` on. */
const wrappers: Readonly<Record<string, readonly [(learner: Learner) => Learner, boolean | 'on a device']>> =
  {
    nothing: [(learner) => wrapLearner(learner, {}), true],
    withMomentum: [(learner) => withMomentum(learner, 0.5), 'on a device'],
    withStepMomentum: [(learner) => withStepMomentum(learner, 0.5), false],
    withBudget: [
      (learner) => {
        let charges = 0
        return withBudget(learner, { steps: 2, charge: () => charges++ < 2 })
      },
      false,
    ],
    withoutOldMomentum: [withoutOldMomentum, true],
    withOwnCopies: [withOwnCopies, true],
    withQuietEvaluation: [(learner) => withQuietEvaluation(learner, log), true],
  }

for (const [kind, open] of Object.entries(learners))
  test(`a learner ${kind} keeps the contract under every wrapper`, async (t) => {
    // The twins take the same steps throughout, so their own momentum stays equal from one wrapper to the next.
    const twins = await Promise.all([open(), open()])
    t.after(() => Promise.all(twins.map((twin) => twin.close())))
    const start = await twins[0].parameters()
    const moveOf = async (learner: Learner) =>
      (await learner.parameters()).map((x, k) => x - Number(start[k]))

    for (const [name, [wrap, isFast]] of Object.entries(wrappers)) {
      const [fast, slow] = [wrap(twins[0]), wrap(twins[1])]
      assert.equal(fast.takeSteps !== undefined, isFast === true || isFast === kind, `${name}: takeSteps`)
      assert.equal(fast.readInPlace !== undefined, kind === 'in a script', `${name}: readInPlace`)
      const lent = start.slice()
      await fast.load(lent, { isLent: true })
      await slow.load(start)

      for (const step of [1, 2]) {
        const steps = { batches: batchesOf(step, 3), step }
        await (fast.takeSteps?.(steps) ?? stepOnHost(fast, steps.batches, step))
        await stepOnHost(slow, steps.batches, step)
      }
      const inPlace = await fast.readInPlace?.(async (model) => loadBytes(contentOf(model)).slice())
      const model = await fast.parameters()
      assert.ok(
        model.some((x, k) => x !== start[k]),
        `${name}: nothing was learnt`,
      )
      assert.ok(relativeDistance(await moveOf(fast), await moveOf(slow)) < 1e-4, `${name}: the models differ`)
      assert.deepEqual(inPlace, fast.readInPlace && bytesOf(model), name)
      assert.deepEqual(await fast.parameters(new Float32Array(model.length)), model, name)
      assert.deepEqual(lent, start, `${name}: a lent vector was changed`)
      assert.equal(fast.size?.(), twins[0].size?.(), name)
    }
  })
