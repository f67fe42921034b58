/** The weights from which a founder lets its swarm start. */
import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { makeFirstModel } from '../../../src/daemon/learner/first-model.ts'
import { checkLearner } from '../../../src/daemon/learner/open-learner.ts'
import { firstModelPath } from '../../../src/daemon/state/state-directory.ts'
import { writeTrainedModel } from '../../../src/model/files/trained-model.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { openModel } from '../../../src/model/training/open-model.ts'
import { newSwarm } from '../../../src/settings/init/new-swarm.ts'
import { resolveSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import { floatArray } from '../data/private-files.ts'

const data = await mkdtemp(join(tmpdir(), 'medoid-first-'))
after(() => rm(data, { recursive: true }))

test('a swarm starts from the weights of a file, whose path it does not reveal', async () => {
  const dataset = join(data, 'table.csv')
  await writeFile(dataset, ['x,label', ...Array.from({ length: 50 }, (_, i) => `${i},${i % 2}`)].join('\n'))
  const model = 'table:hidden=4'
  const task = { inputs: [{ name: 'numbers', type: 'float32', shape: [1] }], outputs: 2 } as const
  const trained = await openModel(model, { seed: 7, task })
  await writeTrainedModel(data, trained)
  const swarm = resolveSwarm({
    defaults: 'plain',
    model,
    weights: join(data, 'model.safetensors'),
    task: { data: 'own' },
    data: { kind: 'table' },
    training: { batch: 8 },
  })
  const { signal } = new AbortController()
  const { settings } = await makeFirstModel(swarm, { data, dataset, signal })
  assert.equal(settings.weights, 'model.safetensors')
  const first = await openModel(firstModelPath(data), { seed: 1 })
  assert.deepEqual(first.initializers, trained.initializers)
})

test("the founder of a new swarm signs the place of a built-in model's embedding", async ({ signal }) => {
  const dataset = join(data, 'wards.csv')
  await writeFile(
    dataset,
    ['ward,label', ...Array.from({ length: 50 }, (_, i) => `w${i % 3},${i % 2}`)].join('\n'),
  )
  const swarm = newSwarm(['model=table:hidden=4', 'task.data=own', 'training.batch=8'])
  const { settings, plan } = await makeFirstModel(swarm, { data, dataset, signal })
  const end = 8 * (Number(settings.modelFile.categories[0]) + 1)
  assert.deepEqual(plan.tables, [{ name: 'categories.embedding.weight', start: 0, end }])
})

test('a founder keeps the ramps for a table, and drops them if its data turn out to be arrays', async ({
  signal,
}) => {
  const values = Array.from({ length: 50 }, (_, i) => i)
  const [table, arrays] = [join(data, 'doses.csv'), await mkdtemp(join(data, 'arrays-'))]
  await writeFile(table, ['dose,label', ...values.map((i) => `${i % 7},${i % 2}`)].join('\n'))
  await writeFile(join(arrays, 'x.npy'), floatArray([50, 1], values))
  await writeFile(
    join(arrays, 'label.npy'),
    floatArray(
      [50],
      values.map((i) => i % 2),
    ),
  )
  const swarm = newSwarm(['model=table:layers=0,ramps=4', 'task.data=own', 'training.batch=8'])
  const found = async (dataset: string) => {
    const { settings, plan } = await makeFirstModel(swarm, { data, dataset, signal })
    return [settings.model, plan.dimension]
  }
  assert.deepEqual(await found(table), ['table:layers=0,ramps=4', 2 * 5 + 2])
  assert.deepEqual(await found(arrays), ['table:layers=0', 2 * 1 + 2])
})

test('weights for members that bring their own learner are refused', () => {
  const learner = quadraticLearner({ center: new Float32Array(7), schedule: { kind: 'constant', rate: 1 } })
  assert.throws(
    () => checkLearner(resolveSwarm({ defaults: 'plain', model: 7, weights: 'a.safetensors' }), learner),
    {
      code: 'SWARM_BAD_VALUE',
    },
  )
})
