/** `privateStep` against the daemon's side of the protocol. test/scenarios/tensorflow/private.ts has models of layers. */
import assert from 'node:assert/strict'
import { exec } from 'node:child_process'
import { join } from 'node:path'
import { describe, type TestContext, test } from 'node:test'
import { promisify } from 'node:util'
import { correlation, momentsOf } from '../../../src/lab/audit/statistics.ts'
import type { ScriptPrivacy } from '../../../src/model/trainer/messages.ts'
import { startTrainer } from '../../../src/model/trainer/trainer.ts'
import { silentLog } from '../../../src/util/log.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'
import { assertClose, exactSum, quoted, type StartOptions, startScript } from './scripts.ts'

interface Wishes {
  /** Each record is its gradient for `weight`, or the name of an odd loss in the script. */
  readonly rows?: readonly (readonly (number | string)[] | string)[]
  /** How often the rows are repeated. */
  readonly copies?: number
  readonly habit?: string
  readonly options?: object
}

const commandOf = (wishes: Wishes) =>
  [process.execPath, join(import.meta.dirname, 'private.mjs'), JSON.stringify(wishes)].map(quoted).join(' ')

/** The model has `weight` and `unused`. The script's learning rate is 1. */
const zeros = [0, 0, 0]

async function start(t: TestContext, wishes: Wishes, options?: StartOptions) {
  const started = await startScript(t, commandOf(wishes), options)
  const gradient = async (changes: Partial<ScriptPrivacy> = {}) => {
    const { model } = await started.train(zeros, 1, { privacy: { ...exactSum, ...changes } })
    return Array.from(model, (value) => 0 - value)
  }
  return { ...started, gradient }
}

const good = [
  [3, 4],
  [0.5, 0],
]

describe('the mechanism', { concurrency: 2 }, () => {
  test('a step is the sum of g / max(clip, |g|), divided by the expected batch of the noised count', async (t) => {
    const { script, gradient } = await start(t, { rows: good })
    const { layout, script: parts } = script.tensors
    assert.deepEqual([script.privateRecords, layout.map(({ name }) => name)], [2, ['weight', 'unused']])
    assert.equal(parts?.buffers, 0)
    assertClose(await gradient(), [0.6 + 0.5, 0.8, 0])
    assertClose(await gradient({ clip: 2, records: 10 }), [0.06 + 0.025, 0.08, 0])
  })

  test('an odd record counts as 0, an extreme one is clipped, and neither leaks a tensor or its message', async (t) => {
    const odd = ['throws', 'writes', 'freezes', 'promise', 'vector', 'constant', ['NaN', 1], [1, 'Infinity']]
    const { gradient, end, told, warnings } = await start(t, { rows: [...odd, ...good, [3e38, -3e38]] })
    for (let step = 0; step < 3; step++)
      assertClose(await gradient(), [1.1 + Math.SQRT1_2, 0.8 - Math.SQRT1_2, 0])
    assert.equal(await end(zeros), undefined)
    assert.equal(new Set(told('state').map(([tensors]) => tensors)).size, 1)
    assert.match(
      warnings(),
      /1 of 11 in this step\. The loss throws RangeError at \S*private\.mjs:\d+\. If many fail, check that privateRecords \(11\)/m,
    )
    assert.doesNotMatch(warnings(), /secret/)
  })

  test('each record is sampled independently, and no two steps or processes share a batch', async (t) => {
    const [records, sampling, steps] = [200, 0.1, 30]
    const batches: number[][] = []
    for (let run = 0; run < 2; run++) {
      const { gradient, end, told, warnings } = await start(t, { copies: records })
      const sums: number[] = []
      for (let step = 0; step < steps; step++) sums.push(Number((await gradient({ sampling, records }))[0]))
      await end(zeros)
      const own = told('batch') as number[][]
      assertClose(
        sums,
        own.map(({ length }) => (0.6 * length) / (sampling * records)),
      )
      assert.match(warnings(), /The loss has not reached unused/)
      batches.push(...own)
    }
    assert.equal(new Set(batches.map(String)).size, 2 * steps)
    // A binomial size has the mean 20 and the variance 18. Each limit is passed less than once in a million runs.
    const { mean, variance } = momentsOf(batches.map(({ length }) => length))
    assert.ok(Math.abs(mean - 20) < 3 && variance > 5 && variance < 42, `${mean}, ${variance}`)
    assert.ok(new Set(batches.flat()).size > 190 && batches.flat().every((record) => record < records))
  })

  test('an empty batch gets fresh noise of the stated size, also where the loss does not reach', async (t) => {
    const privacy = { sampling: 1e-12, records: 1e12, noise: 3 }
    const runs: number[][][] = []
    for (const { gradient } of [await start(t, {}), await start(t, {})]) {
      const steps: number[][] = []
      while (steps.length < 300) steps.push(await gradient(privacy))
      runs.push(steps)
    }
    const [first = [], second = []] = runs.map((steps) => steps.flat())
    assert.ok(Math.abs(correlation(first, second)) < 0.17)
    for (const coordinate of [0, 1, 2]) {
      const { mean, variance } = momentsOf(runs.flat().map((step) => Number(step[coordinate])))
      assert.ok(Math.abs(mean) < 0.65 && Math.abs(Math.sqrt(variance) - 3) < 0.45, `${mean}, ${variance}`)
    }
  })

  test("a seeded Math.random does not reach the loss, and is the script's own again afterwards", async (t) => {
    const { gradient, end, told } = await start(t, { rows: ['random'], habit: 'seeds' })
    assert.notDeepEqual(await gradient(), await gradient())
    await end(zeros)
    assert.equal(told('state')[0]?.[2], 0.25)
  })

  test('momentum lasts from step to step, and an own optimiser may change the weights further', async (t) => {
    const plain = await start(t, { habit: 'momentum' })
    assertClose([...(await plain.gradient()), ...(await plain.gradient())], [0.6, 0.8, 0, 0.9, 1.2, 0])
    const own = await start(t, { habit: 'wrapped momentum' })
    assertClose([...(await own.gradient()), ...(await own.gradient())], [0.3, 0.4, 0, 0.45, 0.6, 0])
  })

  test('the loss may read a copy of the received weights, as FedProx does', async (t) => {
    const { train } = await start(t, { rows: ['anchored'], habit: 'anchors' })
    for (const first of [0.25, 0.5]) {
      const { model } = await train([first, 0, 1], 1, { privacy: exactSum })
      assertClose(model, [0, 0, 1])
    }
  })

  test('a request for raw gradients or for a measurement gets only the private step', async (t) => {
    const { train } = await start(t, {})
    const wanted = { probe: true, keepBatches: true, measure: true } as const
    const { model, gradients, report } = await train(zeros, 1, { privacy: exactSum, ...wanted })
    assertClose(model, [-0.6, -0.8, 0])
    assert.deepEqual([gradients, report.replays, report.measured], [{}, undefined, undefined])
  })

  test('a local tensor gets noise too, and survives a restart', async (t) => {
    await using folder = await makeTemporaryDirectory('medoid-test-')
    const valueAfter = async (noise: number) => {
      const run = { state: folder.path }
      const { train, end, told } = await start(t, { options: { local: ['unused'] } }, { run })
      await train([0, 0], 1, { privacy: { ...exactSum, noise } })
      assert.equal(await end([0, 0]), undefined)
      return told('state')[0]?.[1]
    }
    const noised = await valueAfter(1)
    assert.notEqual(noised, 0)
    assert.equal(await valueAfter(0), noised)
  })

  test('a restart repeats lost steps for free, unless local tensors remember them', async (t) => {
    const mayRecall = async (options: object) => {
      const trainer = await startTrainer({ command: commandOf({ options }), log: silentLog })
      t.after(() => trainer.abort())
      await trainer.keepPrivate(() => exactSum)
      await trainer.gradient({ step: 1 })
      return trainer.mayRecallLostSteps()
    }
    assert.deepEqual([await mayRecall({}), await mayRecall({ local: ['unused'] })], [false, true])
  })

  test('alone, a round has ten steps that sample and clip, without noise', async () => {
    const env = { ...process.env, MEDOID_ROUNDS: '2' }
    const { stdout, stderr } = await promisify(exec)(commandOf({ copies: 50 }), { env })
    const told = (event: string): number[][] =>
      Array.from(stdout.matchAll(new RegExp(`^${event} (.*)`, 'gm')), ([, list = '']) => JSON.parse(list))
    const sampled = told('batch').flat().length
    assert.ok(told('batch').length === 20 && sampled > 50 && sampled < 160, `${sampled}`)
    assertClose(told('final').flat(), [20, (-0.6 * sampled) / 5, (-0.8 * sampled) / 5], 1e-4)
    assert.match(stderr, /Alone, privateStep adds no noise/)
    assert.match(stderr, /round 2 of 2 evaluated/)
  })
})

describe('habits that are harmless outside a private step', { concurrency: 2 }, () => {
  /** Returns the gradients of two steps, and all warnings. */
  async function twoSteps(t: TestContext, wishes: Wishes) {
    const { gradient, end, warnings } = await start(t, wishes)
    const gradients = [await gradient(), await gradient()] as const
    await end(zeros)
    return { gradients, warnings: warnings() }
  }

  test('seeded dropout gives each record a mask of its own', async (t) => {
    const { gradients, warnings } = await twoSteps(t, { rows: ['seeded dropout'], copies: 400 })
    // Each kept input adds 0.5, so one mask for all gives 0 or 200. Independent masks give 100, with the deviation 5.
    for (const sum of gradients.flatMap((gradient) => gradient.slice(0, 2)))
      assert.ok(Math.abs(sum - 100) < 30, `${sum}`)
    assert.doesNotMatch(warnings, /seed/)
  })

  for (const [row, harmless, warning] of [
    ['seeded noise', 'fresh noise', /The loss passes a seed to tf\.randomNormal/],
    ['later rows', 'own row', /The loss slices all rows from its record on/],
  ] as const)
    test(`a loss with ${row} gets a warning, and one with ${harmless} gets none`, async (t) => {
      assert.match((await twoSteps(t, { rows: [row], copies: 6 })).warnings, warning)
      assert.equal((await twoSteps(t, { rows: [harmless], copies: 6 })).warnings, '')
    })

  test('a lazy build that resets trainable costs no record and no warning', async (t) => {
    const { gradients, warnings } = await twoSteps(t, { rows: ['builds lazily'], copies: 2 })
    assertClose(gradients.flat(), [1.2, 1.6, 0, 1.2, 1.6, 0])
    assert.doesNotMatch(warnings, /count as 0/)
  })

  test('the warning about one odd record hides neither another cause nor many such records', async (t) => {
    const later = ['constant later', ...Array(3).fill('not finite later')]
    const { warnings } = await twoSteps(t, { rows: ['not finite at first', ...later, ...good, ...good] })
    assert.match(warnings, /1 of 9 in this step\. .*not finite/)
    assert.match(warnings, /1 of 9 in this step\. .*reaches no trained parameter/)
    assert.match(warnings, /3 of 9 in this step\. .*not finite/)
  })
})

const changed = (name: string) => new RegExp(`CLIENT_NOT_PRIVATE: ${name} changed outside privateStep`)
const foreignState = /CLIENT_NOT_PRIVATE: The optimiser has a state from outside/
const noStep = /CLIENT_NOT_PRIVATE: The script calls send without a finished private step/

/** `isLater` says that the first step is sound. */
const refusals: readonly (readonly [wishes: Wishes, message: RegExp, isLater?: true])[] = [
  [{ habit: 'trains before' }, changed('weight')],
  [{ habit: 'trains after' }, changed('weight')],
  [{ habit: 'trains meanwhile', copies: 5 }, /CLIENT_NOT_PRIVATE: weight changed while privateStep/],
  [{ habit: 'writes in place' }, changed('weight')],
  [{ habit: 'changes base' }, changed('base')],
  [{ habit: 'changes statistic' }, changed('norm.running_mean')],
  [{ habit: 'changes base later' }, changed('base'), true],
  [{ habit: 'changes local later', options: { local: ['unused'] } }, changed('unused'), true],
  [
    { habit: 'changes outside later' },
    /CLIENT_NOT_PRIVATE: The loss uses the variable \d+ \[\], which/,
    true,
  ],
  [{ habit: 'thaws' }, /CLIENT_BAD_MODEL: The script has unfrozen base/],
  [{ habit: 'used momentum' }, foreignState],
  [{ habit: 'used and wrapped momentum' }, foreignState],
  [{ habit: 'loaded momentum' }, foreignState],
  [{ habit: 'shared momentum' }, foreignState, true],
  [{ habit: 'no optimiser' }, /CLIENT_BAD_VALUE: The first argument of privateStep is no optimiser/],
  [{ habit: 'no step' }, noStep],
  [{ habit: 'caught error', rows: ['broken'] }, noStep],
  [{ habit: 'whole table' }, /CLIENT_NOT_PRIVATE: The loss of privateStep has no parameter/],
  [{ habit: 'two steps' }, /CLIENT_NOT_PRIVATE: medoid has charged the budget for 1 private step/],
  [{ habit: 'no await', copies: 5 }, /CLIENT_OUT_OF_TURN: .*Write await swarm\.privateStep/],
  [{ habit: 'steps later' }, /CLIENT_OUT_OF_TURN: The script calls privateStep outside a round/, true],
  [{ habit: 'undeclared' }, /CLIENT_BAD_VALUE: .*has not joined as a private script/],
  [{ rows: ['remembers'], copies: 2 }, /CLIENT_NOT_PRIVATE: The loss uses a tensor that an earlier call/],
  [{ rows: ['remembers'] }, /CLIENT_NOT_PRIVATE: The loss uses a tensor that an earlier call/, true],
  [{ rows: ['writes'] }, /CLIENT_NOT_PRIVATE: The loss changes base, norm\.running_mean, \d+, which/],
  [{ rows: ['balanced'] }, /CLIENT_NOT_PRIVATE: A private script cannot use medoid\.balancedLoss/],
  [{ rows: ['promise'] }, /CLIENT_BAD_VALUE: The loss of a record is a promise/],
  [{ rows: ['vector'] }, /CLIENT_BAD_VALUE: The loss of a record is no tensor with one entry/],
  [{ rows: ['constant'] }, /CLIENT_BAD_VALUE: The loss of a record reaches no trained parameter/],
  [{ rows: [['NaN', 0]] }, /CLIENT_BAD_VALUE: The gradient of a record is not finite/],
  [{ rows: [...Array(19).fill('broken'), [3, 4]] }, /in matMul/],
  [{ rows: ['throws'], copies: 40 }, /^(?!.*secret).*differing messages.*The loss throws RangeError/s],
]

describe('nothing is sent', { concurrency: 2 }, () => {
  for (const [wishes, message, isLater] of refusals)
    test(JSON.stringify(wishes).slice(0, 80), async (t) => {
      await using folder = await makeTemporaryDirectory('medoid-test-')
      const { script, train } = await start(t, wishes, { run: { state: folder.path } })
      const step = () => train(new Float32Array(script.tensors.dimension), 1, { privacy: exactSum })
      if (isLater) await step()
      await assert.rejects(step(), message)
    })

  test('to a swarm that is not private', async (t) => {
    const { train } = await start(t, {})
    await assert.rejects(train(zeros), /CLIENT_NOT_PRIVATE: The script is private, but the swarm is not/)
  })
})
