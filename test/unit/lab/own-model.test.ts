/** Scenarios train the models of swarm files on a user's data. */
import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { readDimension } from '../../../src/lab/runs/arm-learners.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { defineScenario, type ScenarioInput } from '../../../src/lab/scenarios/scenario.ts'
import { writeGraph } from '../../../src/model/graph/write.ts'
import { openModel } from '../../../src/model/training/open-model.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-scenario-model-'))
after(() => rm(directory, { recursive: true }))
const source = join(directory, 'line.csv')
await writeFile(source, ['x,y', ...Array.from({ length: 200 }, (_, x) => `${x},${3 * x}`)].join('\n'))

const model = 'table:hidden=8'
const training = {
  steps: 40,
  batch: 16,
  momentum: 0,
  optimiser: { kind: 'adam' },
  learningRate: { rate: 0.03 },
} as const

function armWith(input: Partial<ScenarioInput>) {
  const { arms } = defineScenario({
    defaults: 'plain',
    ...{ name: 'line', n: 4, f: 1, attack: 'sign-flip', backend: 'cpu', model, training },
    task: { data: source },
    data: { kind: 'table', target: 'y', predict: 'number' },
    ...input,
  })
  assert.equal(arms.length, 1)
  return arms[0]?.settings ?? assert.fail()
}

test('a built-in model and the same model as an ONNX file learn a table alike', async () => {
  const task = { inputs: [{ name: 'numbers', type: 'float32', shape: [1] }], outputs: 1 } as const
  const file = join(directory, 'own.onnx')
  await writeFile(file, writeGraph(await openModel(model, { seed: 1, task })))
  const { final } = await runArm(armWith({}))
  // The target has variance 1, so a model that predicts the mean has the loss 1.
  assert.ok((final?.loss ?? 1) < 0.1, `${final?.loss}`)
  assert.equal(final?.accuracy, null)
  assert.deepEqual((await runArm(armWith({ model: file }))).final, final)
})

test('a list of patterns makes one arm, whose vectors have only the trained parameters', async () => {
  const settings = armWith({ training: { ...training, steps: 2, train: ['*1.bias', '*2.bias'] } })
  assert.equal(await readDimension(settings), 8 + 8)
  assert.equal((await runArm(settings)).outcome, 'done')
})

test('an unknown model, and an optimiser that would be ignored, are refused when the scenario is read', () => {
  assert.throws(() => armWith({ model: 'tabel' }), { code: 'SCENARIO_BAD_NAME' })
  assert.throws(() => armWith({ task: { data: 'quadratic' } }), /training\.optimiser is adam/)
})
