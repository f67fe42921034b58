import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { type Samples, takeRows } from '../../../../src/data/samples.ts'
import { parseBuiltInModel } from '../../../../src/model/built-in/built-in-models.ts'
import { ModelWriter } from '../../../../src/model/built-in/model-writer.ts'
import type { Engine, NamedTensors } from '../../../../src/model/engines/engine.ts'
import { onnxruntimeEngine } from '../../../../src/model/engines/onnxruntime.ts'
import type { Graph, Tensor } from '../../../../src/model/graph/graph.ts'
import { readGraph } from '../../../../src/model/graph/read.ts'
import { type ClippedSumOptions, openClippedSum } from '../../../../src/model/private/clipped-sum.ts'
import { madeUpRecords, type RecordFormat } from '../../../../src/model/private/made-up-records.ts'
import { GraphNetwork } from '../../../../src/model/training/graph-network.ts'
import { isCodedError } from '../../../../src/util/coded-error.ts'

const engine = onnxruntimeEngine()
const label = { name: 'label', type: 'int32', shape: [], classes: ['a', 'b', 'c'] } as const
const numbers = { name: 'x', type: 'float32', shape: [4] } as const
const picture = { name: 'x', type: 'float32', shape: [2, 16, 16] } as const
const tokens = { name: 'x', type: 'int32', shape: [6], cardinalities: [3] } as const
const categories = { name: 'c', type: 'int32', shape: [2], cardinalities: [2, 30] } as const

const lengthOf = (vector: ArrayLike<number>) =>
  Math.sqrt(Array.from(vector).reduce((sum, x) => sum + x * x, 0))
const distance = (a: Float64Array, b: Float64Array) => lengthOf(a.map((x, i) => x - Number(b[i])))
const rowsOf = ({ inputs, target }: Samples, rows: number[]): Samples => ({
  size: rows.length,
  inputs: inputs.map((input) => takeRows(input, rows)),
  ...(target && { target: takeRows(target, rows) }),
})

/** Overwrites the first numbers of the first record. */
function setInputs({ inputs: [input] }: Samples, values: number[]): void {
  assert.ok(input && input.type !== 'int64')
  input.data.set(values)
}

function optionsFor(model: Graph, format: RecordFormat): ClippedSumOptions {
  return { model, format, engine, loss: { kind: 'cross-entropy' }, seed: 1, capacity: 5, hasOffsets: false }
}

/** The definition, from ordinary gradients. The clip is the median length, so that some records are clipped. */
async function reference(options: ClippedSumOptions, samples: Samples, offsets?: Float32Array) {
  const network = new GraphNetwork({ ...options, dropout: false })
  const parameters = network.initialParameters()
  const gradients = []
  for (let row = 0; row < samples.size; row++)
    gradients.push(await network.gradient(parameters, rowsOf(samples, [row]), offsets))
  await network.close()
  const clip = Number(gradients.map(lengthOf).sort((a, b) => a - b)[samples.size >> 1]) || 1
  const sum = new Float64Array(network.dimension)
  for (const gradient of gradients) {
    const length = Math.max(clip, lengthOf(gradient))
    for (const [i, value] of gradient.entries()) sum[i] = Number(sum[i]) + value / length
  }
  return { sum, step: { parameters, clip, offsets } }
}

const builtIn: [string, RecordFormat][] = [
  ['mlp:hidden=8', { inputs: [numbers], target: label }],
  ['table:hidden=8', { inputs: [numbers, categories], target: label }],
  ['table:hidden=8,ramps=6', { inputs: [numbers, categories], target: label }],
  ['cnn:hidden=4', { inputs: [picture], target: label }],
  ['resnet:width=4,stages=2', { inputs: [picture], target: label }],
  ['gpt:layers=1,width=16,heads=2', { inputs: [tokens], target: { ...tokens, name: 'next' } }],
]
for (const [name, format] of builtIn)
  test(`${name}: both ways give the sum of the clipped gradients, also beyond the capacity`, async () => {
    const model = parseBuiltInModel(name).toGraph({ inputs: format.inputs, outputs: 3 }, 1)
    const options = { ...optionsFor(model, format), hasOffsets: true }
    const samples = rowsOf(madeUpRecords(format, 12), [5, 6, 7, 8, 9, 10, 11])
    const expected = await reference(options, samples, Float32Array.of(0, -1, -2))
    for (const oneByOne of [false, true]) {
      const clipped = await openClippedSum({ ...options, oneByOne })
      assert.equal(clipped.chunk, oneByOne ? 1 : 5)
      const { sum, skipped } = await clipped.sum(samples, expected.step)
      assert.equal(skipped, 0)
      assert.ok(distance(sum, expected.sum) < 1e-5 * lengthOf(expected.sum))
      assert.equal(lengthOf((await clipped.sum(rowsOf(samples, []), expected.step)).sum), 0)
      await clipped.close()
    }
  })

function written(
  write: (writer: ModelWriter, x: string) => string,
  input: RecordFormat['inputs'][0] = numbers,
) {
  const writer = new ModelWriter(1)
  const model = writer.toGraph(write(writer, writer.input(input)), [3])
  return optionsFor(model, { inputs: [input], target: label })
}

for (const oneByOne of [false, true]) {
  const way = oneByOne ? 'one by one' : 'in chunks'
  test(`${way}: a record with NaN, or with an index outside its table, counts as 0`, async () => {
    const dense = written((w, x) => w.linear('dense', x, 4, 3))
    const lookUp = written(
      (w, x) => w.linear('dense', w.node('Flatten', [w.node('Gather', [w.table('table', 30, 2), x])]), 12, 3),
      tokens,
    )
    // NaN has no int64, so this record fails before it reaches the engine.
    const whole = written((w, x) => w.linear('dense', w.node('Cast', [x], { to: { int: 1 } }), 4, 3), {
      ...numbers,
      type: 'int64',
    })
    for (const [options, value] of [
      [{ ...whole, format: dense.format }, Number.NaN],
      [dense, Number.NaN],
      [dense, Number.POSITIVE_INFINITY],
      [lookUp, 30],
    ] as const) {
      const samples = madeUpRecords(options.format, 7)
      const expected = await reference(options, rowsOf(samples, [1, 2, 3, 4, 5, 6]))
      setInputs(samples, [value])
      const clipped = await openClippedSum({ ...options, oneByOne })
      const { sum, skipped } = await clipped.sum(samples, expected.step)
      await clipped.close()
      assert.equal(skipped, 1)
      assert.ok(distance(sum, expected.sum) < 1e-5)
    }
  })

  test(`${way}: a record moves the sum by at most 1, also if the model mixes records only for rare inputs`, async () => {
    // The mean over the batch of relu(x - 50) is 0 for ordinary records, so no trial on made-up records sees it.
    const options = written((w, x) => {
      const rare = w.relu(w.node('Sub', [x, w.node('Cast', [w.integers(50)], { to: { int: 1 } })]))
      return w.linear('dense', w.add(x, w.node('ReduceMean', [rare, w.integers(0)])), 4, 3)
    })
    const clipped = await openClippedSum({ ...options, capacity: 40, oneByOne })
    assert.equal(clipped.chunk, oneByOne ? 1 : 40)
    const step = { parameters: new GraphNetwork(options).initialParameters(), clip: 0.1 }
    const samples = madeUpRecords(options.format, 40)
    const without = await clipped.sum(rowsOf(samples, [...Array(40).keys()].slice(1)), step)
    for (const size of [1e4, 1e18, 1e30]) {
      setInputs(samples, Array(4).fill(size))
      assert.ok(distance((await clipped.sum(samples, step)).sum, without.sum) <= 1.001)
    }
    await clipped.close()
  })
}

test('a model that mixes records or draws random numbers is refused', async () => {
  const centred = written((w, x) =>
    w.linear('dense', w.node('Sub', [x, w.node('ReduceMean', [x, w.integers(0)])]), 4, 3),
  )
  await assert.rejects(openClippedSum(centred), {
    code: 'MODEL_NOT_PRIVATE',
    message: /other records.*mixes the samples/,
  })
  const noisy = written((w, x) =>
    w.linear('dense', w.add(x, w.node('RandomNormalLike', [x], {}, 'noise')), 4, 3),
  )
  await assert.rejects(openClippedSum(noisy), {
    code: 'MODEL_NOT_PRIVATE',
    message: /random numbers in layer noise/,
  })
})

test('a model that has to train without its dropout gets a warning', async () => {
  const warningsAt = async (ratio: number) => {
    const clipped = await openClippedSum(
      written((w, x) => w.linear('dense', w.node('Dropout', [x, w.scalar(ratio)], {}, 'drop'), 4, 3)),
    )
    await clipped.close()
    return clipped.warnings
  }
  assert.match((await warningsAt(0.5)).join(), /without its dropout, as in layer drop/)
  assert.deepEqual(await warningsAt(0), [])
})

test("PyTorch's exports are clipped in chunks, with the result of a batch of one", async () => {
  const folder = new URL('../../../fixtures/vectors/gradients/', import.meta.url)
  const ways: Record<string, string[]> = { fast: [], slow: [], refused: [] }
  for (const file of readdirSync(folder).filter((name) => name.endsWith('.onnx'))) {
    const name = file.replace('.onnx', '')
    const header = JSON.parse(readFileSync(new URL(`${name}.json`, folder), 'utf8'))
    const specOf = (name: string, { type, shape }: { type: 'float32' | 'int64'; shape: number[] }) => ({
      name,
      type,
      shape: shape.slice(1),
      ...(type === 'int64' && { cardinalities: [2] }),
    })
    const format = {
      inputs: Object.keys(header.inputs).map((input) => specOf(input, header.inputs[input])),
      ...(header.target && { target: specOf('target', header.target) }),
    }
    const options = {
      ...optionsFor(readGraph(readFileSync(new URL(file, folder))), format),
      loss: { kind: header.loss, classAxis: header.classAxis, ignore: header.ignore },
      selection: { train: Object.keys(header.gradients) },
    }
    try {
      const clipped = await openClippedSum(options)
      const samples = rowsOf(madeUpRecords(format, 7), [4, 5, 6])
      const expected = await reference(options, samples)
      const { sum } = await clipped.sum(samples, expected.step)
      await clipped.close()
      assert.ok(distance(sum, expected.sum) <= 1e-4 * lengthOf(expected.sum), name)
      ways[clipped.chunk > 1 ? 'fast' : 'slow']?.push(name)
    } catch (error) {
      if (!isCodedError(error)) throw error
      ways.refused?.push(name)
    }
  }
  assert.deepEqual(ways.slow, [])
  // These have batch normalisation, or their first axis is no batch.
  const refused =
    'attention-23 batchnorm2d-train einsum gemm-alpha-beta gemm-transA matmul-vectors model-resnet18 model-tabular reduce'
  assert.deepEqual(ways.refused, refused.split(' '))
  assert.ok(Number(ways.fast?.length) > 70)
})

test('on a card that multiplies with TF32, records go one by one, and a warning says so', async () => {
  const rounded = (tensor: Tensor): Tensor =>
    tensor.type === 'float32'
      ? { ...tensor, data: tensor.data.map((x) => Math.round(x * 2 ** 10) / 2 ** 10) }
      : tensor
  const tf32: Engine = {
    name: 'card',
    keepsTensors: true,
    async compile(graph, options) {
      const { run, close } = await engine.compile(graph, options)
      const round = (feeds: NamedTensors) => new Map(Array.from(feeds, ([name, x]) => [name, rounded(x)]))
      return { run: (feeds, into) => run(round(feeds), into), close }
    },
  }
  const options = written((w, x) => w.linear('dense', x, 4, 3))
  const exact = await openClippedSum({ ...options, engine: { ...engine, keepsTensors: true } })
  assert.deepEqual([exact.chunk, exact.warnings], [5, []])
  const coarse = await openClippedSum({ ...options, engine: tf32 })
  assert.equal(coarse.chunk, 1)
  assert.match(coarse.warnings.join(), /one by one.*TF32/)
  await Promise.all([exact.close(), coarse.close()])
})
