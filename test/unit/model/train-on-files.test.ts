/** Trains built-in models on data files from disk. */
import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { type DataSettings, dataSettings } from '../../../src/data/data-settings.ts'
import { openLocalData } from '../../../src/data/open-data.ts'
import { combineSummaries } from '../../../src/data/shared-facts.ts'
import { parseBuiltInModel } from '../../../src/model/built-in/built-in-models.ts'
import { onnxruntimeEngine } from '../../../src/model/engines/onnxruntime.ts'
import { GraphLearner } from '../../../src/model/training/graph-learner.ts'
import { GraphNetwork } from '../../../src/model/training/graph-network.ts'
import { seededRandom } from '../../../src/util/prng.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-train-'))
after(() => rm(directory, { recursive: true }))

interface Training {
  readonly model: string
  readonly outputs: number
  readonly steps: number
  readonly rate: number
}

/** Trains a single learner on a file, and evaluates it on the test samples. */
async function trained(
  file: string,
  settings: Partial<DataSettings>,
  { model, outputs, steps, rate }: Training,
) {
  const data = await openLocalData(dataSettings.parse(settings), file)
  const { train, test: held } = await data.open(combineSummaries([data.summary], 0))
  const graph = parseBuiltInModel(model).toGraph(
    { inputs: train.inputs, outputs: train.target?.cardinalities?.[0] ?? outputs },
    1,
  )
  const network = new GraphNetwork({
    model: graph,
    engine: onnxruntimeEngine(),
    loss: { kind: 'cross-entropy' },
    seed: 1,
  })
  const learner = new GraphLearner({
    network,
    train,
    test: held,
    seed: 1,
    member: 0,
    batch: 32,
    optimiser: { kind: 'adamw', beta1: 0.9, beta2: 0.999, epsilon: 1e-8, weightDecay: 0 },
    schedule: { kind: 'constant', rate },
  })
  for (let step = 1; step <= steps; step++) await learner.apply(await learner.gradient({ step }), step)
  const result = await learner.evaluate()
  await network.close()
  await data.close()
  return result
}

test('a model learns a table with numbers, categories and missing values', async () => {
  const random = seededRandom(1, 'table')
  const rows = Array.from({ length: 1000 }, () => {
    const age = 20 + random.below(50)
    const job = ['clerk', 'smith', 'baker'][random.below(3)] ?? ''
    const income = (job === 'smith') === age > 45 ? 'high' : 'low'
    return `${age},${random.uniform() < 0.02 ? '' : job},${income}`
  })
  const file = join(directory, 'people.csv')
  await writeFile(file, ['age,job,income', ...rows].join('\n'))
  const { accuracy, figures } = await trained(
    file,
    { kind: 'table', target: 'income' },
    { model: 'table', outputs: 2, steps: 200, rate: 0.01 },
  )
  assert.ok(accuracy > 0.9, `${accuracy}`)
  assert.equal(figures?.byClass?.length, 2)
})

test('a model learns a text by characters', async () => {
  const file = join(directory, 'song.txt')
  await writeFile(file, 'row row row your boat gently down the stream. '.repeat(100))
  const { figures } = await trained(
    file,
    { kind: 'text', window: 16 },
    { model: 'gpt', outputs: 0, steps: 40, rate: 0.001 },
  )
  // A uniform guess among 19 tokens has a perplexity of 19.
  assert.ok((figures?.perplexity ?? 19) < 2, `${figures?.perplexity}`)
})
