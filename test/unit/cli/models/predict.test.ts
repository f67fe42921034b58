/** `medoid evaluate` and `medoid predict` on models that a learner saved. */
import assert from 'node:assert/strict'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { evaluate } from '../../../../src/cli/models/evaluate.ts'
import { type PredictFlags, predict } from '../../../../src/cli/models/predict.ts'
import { createLearner } from '../../../../src/model/create/create-learner.ts'
import { readGraph } from '../../../../src/model/graph/read.ts'
import { writeGraph } from '../../../../src/model/graph/write.ts'
import type { LearnerData } from '../../../../src/model/learner-options.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-predict-'))
after(() => rm(directory, { recursive: true }))
const pictures = fileURLToPath(new URL('../../../fixtures/data/pictures', import.meta.url))

/** Trains a model for some steps, saves it, and returns its directory. */
async function saved(
  name: string,
  { model, ...data }: { readonly model: string } & Pick<LearnerData, 'source' | 'samples'>,
  steps = 0,
) {
  const folder = join(directory, name)
  await mkdir(folder)
  const learner = await createLearner({
    ...{ model, data, seed: 1, batch: 4 },
    optimiser: { kind: 'adamw', beta1: 0.9, beta2: 0.999, epsilon: 1e-8, weightDecay: 0 },
    schedule: { kind: 'constant', rate: 0.03 },
  })
  for (let step = 1; step <= steps; step++) await learner.apply(await learner.gradient({ step }), step)
  await learner.save(folder, {})
  await learner.close()
  return folder
}

const { signal } = new AbortController()
const defaults = { set: [], batch: 7, json: false, length: 10, seed: 1 }

async function predicted(flags: Pick<PredictFlags, 'model' | 'data'> & Partial<PredictFlags>) {
  const lines: string[] = []
  await predict(
    { ...defaults, ...flags },
    { print: (text) => lines.push(...text.split('\n')), warn: assert.fail, signal },
  )
  return lines
}

async function measured(flags: Pick<PredictFlags, 'model' | 'data'> & Partial<PredictFlags>) {
  const lines: string[] = []
  await evaluate({ ...defaults, ...flags }, (line) => lines.push(line), signal)
  return lines.join('\n')
}

const source = join(directory, 'trees.csv')
const heights = Array.from({ length: 60 }, (_, i) => i + 1)
await writeFile(
  source,
  ['height,kind,age', ...heights.map((x) => `${x},${x > 30 ? 'fir' : 'yew'},${2 * x}`)].join('\n'),
)
const newTrees = join(directory, 'new.csv')
await writeFile(newTrees, 'id,height\n7,2\n8,59\n')

const trees = { kind: 'table' as const, inputs: ['height'] }

test('classes of a table are measured and predicted, and new data need no column of classes', async () => {
  const samples = { ...trees, target: 'kind' }
  const model = await saved('kinds', { model: 'table:hidden=8', source, samples }, 80)
  const {
    samples: count,
    accuracy,
    byClass,
  } = JSON.parse(await measured({ model, data: source, json: true }))
  assert.equal(count, 60)
  assert.ok(accuracy > 0.9, `${accuracy}`)
  assert.equal(byClass.length, 2)
  assert.match(await measured({ model, data: source }), /^accuracy +[01].*^class +samples +recall/ms)
  const lines = await predicted({ model, data: newTrees })
  assert.deepEqual(
    lines.map((line) => line.replace(/,[01][.\d]*$/, '')),
    ['sample,class,probability', '1,yew', '2,fir'],
  )
  assert.match((await predicted({ model, data: newTrees, id: 'id' })).join('\n'), /^7,yew,.*\n8,fir,/m)
  await assert.rejects(predicted({ model, data: newTrees, id: 'name' }), /--id: id, height/)
  const out = join(directory, 'out.csv')
  assert.deepEqual(await predicted({ model, data: newTrees, out }), [])
  assert.equal(await readFile(out, 'utf8'), `${lines.join('\n')}\n`)
  await assert.rejects(measured({ model, data: newTrees }), { code: 'DATA_COLUMN_MISSING' })
})

test('a quantity is predicted in the unit of the data', async () => {
  const samples = { ...trees, target: 'age', predict: 'number' as const }
  const model = await saved('ages', { model: 'table:hidden=8', source, samples }, 150)
  const [head, first = '', second = ''] = await predicted({ model, data: newTrees })
  assert.equal(head, 'sample,value')
  assert.ok(Math.abs(Number(first.split(',')[1]) - 4) < 12, first)
  assert.ok(Math.abs(Number(second.split(',')[1]) - 118) < 12, second)
})

test('pictures are named by their files, and a model file without notes takes the format from options', async () => {
  const samples = { classes: ['blue', 'red'], channels: 3 as const, height: 8, width: 8 }
  const model = await saved('colours', { model: 'mlp:hidden=4', source: pictures, samples }, 60)
  const lines = await predicted({ model, data: pictures, json: true })
  const found = lines.map((line) => JSON.parse(line))
  assert.equal(found.length, 8)
  for (const { sample, class: name, probabilities } of found) {
    assert.ok(sample.includes(name), `${sample} is ${name}`)
    assert.ok(Math.abs(probabilities.blue + probabilities.red - 1) < 1e-4)
  }
  const file = join(directory, 'bare.onnx')
  const { notes: _, ...graph } = readGraph(await readFile(join(model, 'model.onnx')))
  await writeFile(file, writeGraph(graph))
  const set = ['channels=3', 'height=8', 'width=8', 'classes=[blue, red]']
  assert.deepEqual(await predicted({ model: file, data: pictures, json: true, set }), lines)
  assert.match(await measured({ model: file, data: pictures, set: set.slice(0, 3) }), /^samples +8$/m)
})

test('a model of text continues the beginning of a text', async () => {
  const text = join(directory, 'text.txt')
  await writeFile(text, 'abcd '.repeat(60))
  const samples = { kind: 'text', window: 8 } as const
  const model = await saved('letters', { model: 'gpt:layers=1,width=16,heads=2', source: text, samples }, 60)
  const beginning = join(directory, 'beginning.txt')
  await writeFile(beginning, 'abcd ab\n')
  assert.deepEqual(await predicted({ model, data: beginning }), ['cd abcd ab'])
  assert.match(await measured({ model, data: text }), /^perplexity +1\./m)
})

test('what is neither a model file nor a state directory is refused', async () => {
  await assert.rejects(predicted({ model: 'mlp', data: newTrees }), { code: 'COMMAND_BAD_OPTION' })
  await assert.rejects(predicted({ model: directory, data: newTrees }), { code: 'COMMAND_BAD_OPTION' })
})

test('predict counts and names the values that it could not use, and writes no formula', async () => {
  const wards = join(directory, 'wards.csv')
  const rows = heights.map((x) => `${x},${x % 2 ? 'Oncology,=1+1' : 'Surgery,@home'}`)
  await writeFile(wards, ['age,ward,outcome', ...rows].join('\n'))
  const samples = { kind: 'table', target: 'outcome' } as const
  const model = await saved('wards', { model: 'table:hidden=8', source: wards, samples }, 40)
  const data = join(directory, 'patients.csv')
  await writeFile(data, 'id,age,ward\n=A1,30,ONCOLOGY\nb,old,Surgery\nc,40,Radiology\nd,41,Radiology\n')
  const lines: string[] = []
  const warnings: string[] = []
  await predict(
    { ...defaults, model, data, id: 'id' },
    { print: (line) => lines.push(line), warn: (line) => warnings.push(line), signal },
  )
  assert.match(lines.join('\n'), /^'=A1,'=1\+1,.*\nb,'@home,/m)
  assert.match(`${warnings.find((line) => line.includes('"ward"'))}`, /\b2\b.*"Radiology"/)
  assert.match(`${warnings.find((line) => line.includes('"age"'))}`, /\b1\b.*"old"/)
})
