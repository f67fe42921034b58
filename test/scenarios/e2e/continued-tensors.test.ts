/** Every tensor of a built-in or ONNX model outlives `--rounds` and `init --from`. test/pytorch has the scripts. */
import assert from 'node:assert/strict'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { init } from '../../../src/cli/swarm/init.ts'
import { encodeNpyHeader } from '../../../src/data/formats/npy.ts'
import { readTensorFile } from '../../../src/model/files/model-file.ts'
import { stateDictOf } from '../../../src/model/files/state-dict.ts'
import { readGraph } from '../../../src/model/graph/read.ts'
import { bytesOf } from '../../../src/util/typed-array.ts'
import { onLoopback } from '../../harness/medoid-process.ts'
import { normalisedTrainer } from '../../unit/model/trainer/line-trainer.ts'
import { pathOf } from '../exports/exported-files.ts'
import { MedoidProcess, startSwarm, temporaryDirectory } from './daemons.ts'

const samples = 120

function npy(descr: '<f4' | '<i4', shape: readonly number[], valueAt: (k: number) => number): Uint8Array[] {
  const length = shape.reduce((product, size) => product * size, samples)
  const values = (descr === '<f4' ? Float32Array : Int32Array).from(
    Array.from({ length }, (_, k) => valueAt(k)),
  )
  return [encodeNpyHeader(descr, [samples, ...shape]), bytesOf(values)]
}

interface Case {
  readonly set: readonly string[]
  readonly files: Readonly<Record<string, string | Uint8Array[]>>
  /** Tensors that the first swarm changes. */
  readonly trained: readonly string[]
  /** Tensors that the first swarm saves unchanged. */
  readonly constant: readonly string[]
  /** What the swarm of `--from` freezes, although the first one has changed it. */
  readonly frozenLater: string
}

const rows = Array.from({ length: samples }, (_, k) => `${50 + (k % 20)},${'abc'[k % 3]},${k % 2}\n`)
const label = npy('<i4', [], (k) => k % 2)

const cases: Readonly<Record<string, Case>> = {
  'a built-in model with an embedding table and a frozen layer': {
    set: [
      'model=table:hidden=4',
      'data.kind=table',
      'training.freeze=[dense1.*]',
      'lookupTables=[categories.embedding.weight]',
    ],
    files: { 'rows.csv': `age,ward,label\n${rows.join('')}` },
    trained: ['categories.embedding.weight', 'head.weight'],
    constant: ['dense1.weight'],
    frozenLater: 'categories.*',
  },
  'an ONNX model with running statistics, a buffer and a frozen layer': {
    set: [`model=${pathOf('pictures-recipe.onnx')}`, 'data.kind=arrays', 'training.freeze=[first.*]'],
    files: { 'x.npy': npy('<f4', [1, 5, 5], Math.sin), 'label.npy': label },
    trained: ['conv.weight', 'bn.weight', 'bn.running_var'],
    constant: ['mean', 'first.weight'],
    frozenLater: 'bn.*',
  },
  'an ONNX model with an integer buffer and an infinite mask': {
    set: [`model=${pathOf('tokens-recipe.onnx')}`, 'data.kind=arrays'],
    files: {
      'ids.npy': npy('<i4', [3], (k) => k % 6),
      'mask.npy': npy('<i4', [4], () => 1),
      'label.npy': label,
    },
    trained: ['temperature'],
    constant: ['order', 'causal'],
    frozenLater: 'embedding.*',
  },
}

type Tensors = Record<string, number[]>
const byName = (tensors: readonly { name: string; values: ArrayLike<number> }[]): Tensors =>
  Object.fromEntries(tensors.map(({ name, values }) => [name, Array.from(values)]))
const tensorsIn = async (data: string) =>
  byName((await readTensorFile(join(data, 'model.safetensors'))).tensors)

/** Returns the names of the tensors that differ, or that only one of the models has. */
function differing(one: Tensors, other: Tensors): string[] {
  const isClose = (x: number, y = Number.NaN) => x === y || Math.abs(x - y) < 1e-20
  const isSame = (name: string) => one[name]?.every((value, k) => isClose(value, other[name]?.[k]))
  return Object.keys({ ...one, ...other }).filter((name) => !isSame(name))
}

/** As a learning rate, it changes only weights that are 0, and those by less than `differing` notices. */
const negligible = 1e-30
/** Only the first two rounds change the model, so later runs must end with the tensors from which they start. */
const twoRounds = [
  'training.steps=2',
  'training.learningRate.kind=step',
  'training.learningRate.everySteps=2',
  `training.learningRate.factor=${negligible}`,
]

for (const [model, { set, files, trained, constant, frozenLater }] of Object.entries(cases))
  test(`more rounds and a new swarm keep the tensors of ${model}`, async () => {
    const directory = await temporaryDirectory()
    const path = (name: string) => join(directory, name)
    await mkdir(path('samples'))
    for (const [name, content] of Object.entries(files)) await writeFile(path(`samples/${name}`), content)
    const flags = [...onLoopback, '--dataset', 'samples', '--no-page', '--no-baseline', '--backend', 'cpu']
    const up = async (data: string, ...words: string[]) => {
      await new MedoidProcess(directory, 'up', '--data', data, ...flags, ...words).succeeds()
      return tensorsIn(path(data))
    }

    const alone = ['n=1', 'f=0', 'task.data=own', ...twoRounds, ...set]
    await init({ file: path('first.yaml'), data: path('first'), set: alone }, () => {})
    const result = await up('first', '--swarm', 'first.yaml')
    const initial = byName(stateDictOf(readGraph(await readFile(path('first/first-model.onnx')))).tensors)
    for (const name of [...trained, ...constant]) assert.ok(name in result && name in initial, name)
    const changed = differing(result, initial)
    for (const name of trained) assert.ok(changed.includes(name), name)
    for (const name of constant) assert.ok(!changed.includes(name), name)

    assert.deepEqual(differing(await up('first', '--rounds', '4'), result), [])

    const still = [`training.learningRate.rate=${negligible}`, `training.freeze=[${frozenLater}]`]
    await init({ file: path('next.yaml'), data: path('next'), from: path('first'), set: still }, () => {})
    assert.deepEqual(differing(await up('next', '--swarm', 'next.yaml'), result), [])
  })

/** Its k-th call lowers every parameter by k. */
const countingRule = `
export const createRule = (state) => ({ model }) => {
  const calls = (state.get('calls')?.[0] ?? 0) + 1
  state.set('calls', Float32Array.of(calls))
  return model.map(() => calls)
}`

test('more rounds keep the state of a rule', async () => {
  const rule = join(await temporaryDirectory(), 'counting.mjs')
  await writeFile(rule, countingRule)
  const code = ['--rule', rule, '--trainer', normalisedTrainer(), '--no-page']
  const { directory, peers, data } = await startSwarm(2, ['f=0', 'training.steps=2'], [code, code])
  for (const peer of peers) await peer.succeeds()
  const next = data.map((one) => new MedoidProcess(directory, 'up', '--data', one, '--rounds', '4', ...code))
  for (const peer of next) await peer.succeeds()
  for (const one of data) assert.deepEqual((await tensorsIn(one)).a, [-(1 + 2 + 3 + 4)])
})
