/** The work of a private step does not show the size of its batch: src/privacy/README.md, "Side channels". */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Dataset } from '../../../../src/data/samples.ts'
import { parseBuiltInModel } from '../../../../src/model/built-in/built-in-models.ts'
import type { Engine } from '../../../../src/model/engines/engine.ts'
import { onnxruntimeEngine } from '../../../../src/model/engines/onnxruntime.ts'
import { openClippedSum } from '../../../../src/model/private/clipped-sum.ts'
import { madeUpRecords } from '../../../../src/model/private/made-up-records.ts'
import { openPrivateGradients } from '../../../../src/model/private/private-learner.ts'
import { GraphNetwork } from '../../../../src/model/training/graph-network.ts'
import { seededRandom } from '../../../../src/util/prng.ts'

const format = {
  inputs: [{ name: 'x', type: 'float32', shape: [4] }],
  target: { name: 'label', type: 'float32', shape: [3] },
} as const

/** Returns a network whose engine notes how many records each of its runs computes. */
function watchedNetwork(): { network: GraphNetwork; takeRuns: () => number[] } {
  const runs: number[] = []
  const real = onnxruntimeEngine()
  const engine: Engine = {
    name: real.name,
    async compile(graph, options) {
      const program = await real.compile(graph, options)
      return {
        run(feeds, into) {
          const [input = assert.fail()] = [...feeds].filter(([name]) => /\bx$/.test(name))
          runs.push(input[1].data.length / 4)
          return program.run(feeds, into)
        },
        close: () => program.close(),
      }
    },
  }
  const model = parseBuiltInModel('mlp:hidden=2').toGraph({ inputs: format.inputs, outputs: 3 }, 1)
  return {
    network: new GraphNetwork({ model, engine, loss: { kind: 'mse' }, seed: 1 }),
    takeRuns: () => runs.splice(0),
  }
}

for (const oneByOne of [false, true])
  test(`${oneByOne ? 'one by one' : 'in chunks'}: every batch up to the capacity takes the same runs of the engine`, async (t) => {
    const { network, takeRuns } = watchedNetwork()
    const clipped = await openClippedSum({
      ...network.options,
      format,
      capacity: 5,
      hasOffsets: false,
      oneByOne,
    })
    t.after(clipped.close)
    takeRuns()
    for (const size of [0, 1, 2, 4, 5]) {
      await clipped.sum(madeUpRecords(format, size), { parameters: network.initialParameters(), clip: 1 })
      assert.deepEqual(takeRuns(), oneByOne ? [1, 1, 1, 1, 1] : [5], `a batch of ${size}`)
    }
  })

test('a step computes the expected batch plus four deviations, by the noised count and not the true one', async (t) => {
  for (const size of [70, 100]) {
    const { network, takeRuns } = watchedNetwork()
    const batches = new Set<number>()
    const read: Dataset['read'] = async ({ length }) => {
      batches.add(length)
      return madeUpRecords(format, length)
    }
    const privacy = { sampling: 0.1, noise: 1, countNoise: 1, clip: 1, counts: [90] }
    const gradients = await openPrivateGradients(
      network,
      { ...format, size, read, readTargets: () => assert.fail(), close: async () => {} },
      { ...privacy, randomFor: () => seededRandom(1) },
    )
    t.after(gradients.close)
    takeRuns()
    for (let step = 0; step < 10; step++) {
      await gradients.gradient(network.initialParameters())
      assert.deepEqual(takeRuns(), [9 + 4 * 3])
    }
    assert.ok(batches.size > 3, 'the batches must differ in size')
  }
})
