/** A model on a peer's own table, in a thread, as a program gives it to `runDaemon`. */
import assert from 'node:assert/strict'
import { mkdtemp, readdir, readlink, realpath, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { decodeSampleFormat } from '../../../src/data/decode-facts.ts'
import { type LearnerOptions, startLearner } from '../../../src/index.ts'
import { createLearner } from '../../../src/model/create/create-learner.ts'
import { writeGraph } from '../../../src/model/graph/write.ts'
import { openModel } from '../../../src/model/training/open-model.ts'
import { isCodedError } from '../../../src/util/coded-error.ts'
import { seededRandom } from '../../../src/util/prng.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-onnx-'))
after(() => rm(directory, { recursive: true }))

const random = seededRandom(1, 'points')
const rows = Array.from({ length: 600 }, () => {
  const [x, y] = [2 * random.uniform() - 1, 2 * random.uniform() - 1]
  return `${x},${y},${x * y > 0 ? 'same' : 'other'}`
})
const source = join(directory, 'points.csv')
await writeFile(source, ['x,y,signs', ...rows].join('\n'))

const options: LearnerOptions = {
  model: 'table:hidden=16',
  data: {
    source,
    samples: { kind: 'table', target: 'signs', classes: ['same', 'other'], normalise: 'none' },
  },
  seed: 1,
  batch: 32,
  optimiser: { kind: 'sgd', momentum: 0.9, weightDecay: 0 },
  schedule: { kind: 'constant', rate: 0.1 },
}

test('a built-in model and the same model as a file learn a table alike', async () => {
  const task = { inputs: [{ name: 'numbers', type: 'float32', shape: [2] }], outputs: 2 } as const
  const file = join(directory, 'own.onnx')
  await writeFile(file, writeGraph(await openModel(options.model, { seed: 1, task })))
  const builtIn = await startLearner(options)
  const own = await startLearner({ ...options, model: file })
  try {
    const { dimension, samples, testSamples } = builtIn.summary
    assert.deepEqual(
      [dimension, samples, testSamples],
      [(2 + 1) * 16 + (16 + 1) * 16 + (16 + 1) * 2, 540, 60],
    )
    for (let step = 1; step <= 150; step++) {
      const gradient = await builtIn.gradient({ step })
      if (step < 3) assert.deepEqual(await own.gradient({ step }), gradient)
      await builtIn.apply(gradient, step)
      await own.apply(gradient, step)
    }
    const { accuracy, figures } = await builtIn.evaluate()
    assert.ok(accuracy > 0.9, `${accuracy}`)
    assert.deepEqual((await own.evaluate()).figures, figures)
    await builtIn.save(directory, { step: '150' })
    const { notes } = await openModel(join(directory, 'model.onnx'), { seed: 1 })
    assert.deepEqual([notes?.get('step'), notes?.get('loss')], ['150', 'cross-entropy'])
    const format = decodeSampleFormat(notes?.get('samples') ?? '')
    assert.deepEqual([...(format?.facts.numbers.keys() ?? [])], ['x', 'y'])
    assert.deepEqual(format?.settings.classes, ['same', 'other'])
  } finally {
    await Promise.all([builtIn.close(), own.close()])
  }
})

test('a model that does not exist or does not fit the data is refused with its code', async () => {
  const refusal = (changes: Partial<LearnerOptions>, code: string) =>
    assert.rejects(startLearner({ ...options, ...changes }), (error) => isCodedError(error, code))
  await refusal({ model: join(directory, 'none.onnx') }, 'MODEL_FILE_FAILED')
  await refusal({ model: 'cnn' }, 'MODEL_UNFIT_DATA')
})

test('members that all have the whole data set compute the same gradient of a model with dropout', async () => {
  const model = fileURLToPath(new URL('../../fixtures/vectors/gradients/dropout-eval.onnx', import.meta.url))
  const file = join(directory, 'four.csv')
  const lines = Array.from({ length: 60 }, (_, i) => `${i % 7},${i % 5},${i % 3},${i % 2},${'abc'[i % 3]}`)
  await writeFile(file, ['p,q,r,s,class', ...lines].join('\n'))
  const samples = { kind: 'table' as const, target: 'class', classes: ['a', 'b', 'c'] }
  const gradients = async (kind: 'whole' | 'iid') => {
    const data = { source: file, samples, split: { kind }, members: 1, index: 0 }
    const learner = await createLearner({ ...options, model, backend: 'wasm', data })
    const found = [await learner.gradient({ step: 1 }), await learner.gradient({ step: 1 })]
    await learner.close()
    return found
  }
  const [first, second] = await gradients('whole')
  assert.deepEqual(first, second)
  const [one, other] = await gradients('iid')
  assert.notDeepEqual(one, other)
})

test('a learner without test samples measures nothing, and does not fail', async () => {
  const learner = await createLearner({
    ...options,
    data: { source, samples: { ...options.data.samples, holdout: 0 } },
  })
  assert.deepEqual(await learner.evaluate(), { loss: Number.NaN, accuracy: Number.NaN, samples: 0 })
  await learner.close()
})

test('a common test set is measured whole, and a part of it has all classes although its file is sorted', async () => {
  const commonTest = join(directory, 'common.csv')
  const sorted = ['same', 'other'].flatMap((name) => rows.filter((row) => row.endsWith(name)).slice(0, 100))
  await writeFile(commonTest, ['x,y,signs', ...sorted].join('\n'))
  const learner = await createLearner({ ...options, data: { ...options.data, commonTest } })
  const whole = await learner.evaluate()
  assert.deepEqual([whole.samples, whole.common?.samples], [60, 200])
  const { common } = await learner.evaluate({ samples: 50 })
  assert.equal(common?.samples, 50)
  assert.deepEqual(
    common.figures?.byClass?.map(({ samples }) => samples > 15),
    [true, true],
  )
  await learner.close()
})

// From Node.js 25 on, a file that only the garbage collector closes ends the process, and with it a whole sweep.
test('data that are refused leave no file open', { skip: process.platform !== 'linux' }, async () => {
  const refused = join(directory, 'refused.csv')
  await writeFile(refused, ['x,y,signs', ...rows].join('\n'))
  const samples = { kind: 'table', target: 'signs', predict: 'number' } as const
  await assert.rejects(createLearner({ ...options, data: { source: refused, samples } }), /DATA_/)

  const descriptors = await readdir('/proc/self/fd')
  const files = await Promise.all(descriptors.map((one) => readlink(`/proc/self/fd/${one}`).catch(() => '')))
  assert.ok(!files.includes(await realpath(refused)))
})
