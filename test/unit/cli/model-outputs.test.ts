/** Masks, several labels, and models that end in Sigmoid or Softmax: each trains, is measured and predicts. */
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { openArrays } from '../../../src/data/formats/array-file.ts'
import { ModelWriter } from '../../../src/model/built-in/model-writer.ts'
import { readGraphFile } from '../../../src/model/graph/read-file.ts'
import { writeGraph } from '../../../src/model/graph/write.ts'
import { normals } from '../model/helpers.ts'
import { arrayFolder, evaluated, layerFile, newFolder, predictions, trained } from './trained-models.ts'

const n = 40
const signs = normals(n * 3, 'signs').map(Math.sign)
const x = [[n, 3], signs] as [number[], Float32Array]
const labels = signs.map((sign) => Number(sign > 0))
const firstLabel = Int32Array.from({ length: n }, (_, i) => Number(labels[3 * i]))

/** Pictures of 3 x 3 with three channels, so that only the rule for pictures can tell the axis of classes. */
const masks = Int32Array.from(normals(n * 9, 'masks'), (value) => (value < 0 ? 0 : value < 1 ? 1 : 2))
const oneHot = Float32Array.from({ length: n * 27 }, (_, i) =>
  Number(masks[Math.floor(i / 27) * 9 + (i % 9)] === Math.floor(i / 9) % 3),
)
const scans = [[n, 3, 3, 3], oneHot] as [number[], Float32Array]

async function writtenMasks(model: string, data: string) {
  const out = join(await newFolder(), 'masks.npy')
  await predictions(model, data, { out })
  const [array] = await openArrays(out)
  assert.ok(array)
  const bytes = await array.readRows(Array.from({ length: n }, (_, i) => i))
  await array.close()
  return { shape: array.shape, values: new Int32Array(new Uint8Array(bytes).buffer) }
}

test('integer masks train with Dice, and the predicted masks are the true ones', async () => {
  const data = await arrayFolder({ x: scans, label: [[n, 3, 3], masks] })
  const samples = { classes: ['air', 'liver', 'tumour'] }
  const { directory, evaluation } = await trained(await layerFile([3, 3, 3], 3), data, { samples })
  assert.equal(evaluation.figures?.dice, 1)
  const { dice, count, byClass } = await evaluated(directory, data)
  assert.deepEqual([dice, count], [1, n * 9])
  assert.deepEqual(
    [byClass[2].name, byClass[2].samples],
    ['tumour', masks.filter((value) => value === 2).length],
  )
  assert.match(await evaluated(directory, data, { json: false }), /^Dice +1$.*^class +pixels .* Dice$/ms)
  assert.deepEqual(await writtenMasks(directory, data), { shape: [n, 3, 3], values: masks })
  const { rows } = await predictions(directory, data)
  assert.deepEqual(rows[1].mask.flat(), [...masks.subarray(9, 18)])
  const { lines, warnings } = await predictions(directory, data, { json: false })
  const counts = [0, 1, 2].map((name) => masks.subarray(0, 9).filter((value) => value === name).length)
  assert.deepEqual(lines.slice(0, 2), [
    'sample,pixels of air,pixels of liver,pixels of tumour',
    `x.npy:1,${counts}`,
  ])
  assert.match(`${warnings}`, /--out masks\.npy/)
})

test("MONAI's masks, N x 1 x H x W as floats, train a model that ends in Softmax", async () => {
  const data = await arrayFolder({ x: scans, label: [[n, 1, 3, 3], Float32Array.from(masks)] })
  const { directory, evaluation } = await trained(await layerFile([3, 3, 3], 3, 'Softmax'), data)
  assert.ok(evaluation.loss < 0.05, `${evaluation.loss}`)
  assert.deepEqual((await writtenMasks(directory, data)).values, masks)
})

test('a mask of 0 and 1 trains a model with one channel, and one-hot masks a model with several', async () => {
  const organ = masks.map((value) => Number(value > 0))
  const binary = await arrayFolder({ x: scans, label: [[n, 3, 3], organ] })
  const one = await trained(await layerFile([3, 3, 3], 1), binary)
  assert.equal((await evaluated(one.directory, binary)).dice, 1)
  assert.deepEqual(await writtenMasks(one.directory, binary), { shape: [n, 3, 3], values: organ })

  const data = await arrayFolder({ x: scans, label: scans })
  const training = { samples: { predict: 'number' }, loss: { kind: 'bce-logits' } } as const
  const { directory } = await trained(await layerFile([3, 3, 3], 3), data, training)
  const { dice, meanAbsoluteError } = await evaluated(directory, data)
  assert.deepEqual([dice, meanAbsoluteError], [1, undefined])
  const several = await trained(await layerFile([3, 3, 3], 3), data)
  assert.deepEqual(await writtenMasks(several.directory, data), {
    shape: [n, 3, 3, 3],
    values: Int32Array.from(oneHot),
  })
})

test('masks that the model cannot learn are refused with their range or their shape', async () => {
  const model = await layerFile([3, 3, 3], 3)
  const bright = await arrayFolder({
    x: scans,
    label: [[n, 3, 3], masks.map((value) => (value > 0 ? 255 : 0))],
  })
  await assert.rejects(trained(model, bright), /from 0 to 255, and the model has the classes 0 to 2/)
  await assert.rejects(trained(await layerFile([3, 3, 3], 1, 'Sigmoid'), bright), /masks as 0 and 1/)
  const small = await arrayFolder({ x: scans, label: [[n, 2, 2], masks.slice(0, n * 4)] })
  await assert.rejects(trained(model, small), /output has the shape \[16,3,3,3\].*\[16,2,2\]/)
})

test('several labels each get their own probability, accuracy and AUC', async () => {
  const data = await arrayFolder({ x, label: [[n, 3], labels] })
  const samples = { classes: ['mass', 'nodule', 'oedema'] }
  const { directory, evaluation } = await trained(await layerFile([3], 3), data, { samples })
  assert.equal(evaluation.accuracy, 1)
  const { auc, byClass, meanAbsoluteError } = await evaluated(directory, data)
  assert.deepEqual([auc, byClass.length, meanAbsoluteError], [1, 3, undefined])
  const patient = await arrayFolder({ x: [[1, 3], Float32Array.of(1, -1, 1)] })
  const [{ labels: found, probabilities }] = (await predictions(directory, patient)).rows
  assert.deepEqual(found, ['mass', 'oedema'])
  assert.ok(probabilities.mass > 0.9 && probabilities.oedema > 0.9 && probabilities.nodule < 0.1)
  const { lines } = await predictions(directory, patient, { json: false })
  assert.deepEqual(lines, ['sample,mass,nodule,oedema', `x.npy:1,${Object.values(probabilities)}`])
  assert.equal((await trained('mlp:hidden=8', data)).evaluation.accuracy, 1)
})

for (const [activation, outputs] of [
  ['Sigmoid', 1],
  ['Softmax', 2],
] as const)
  test(`a model that ends in ${activation} trains and predicts exactly as without it, and keeps it`, async () => {
    const data = await arrayFolder({ x, label: [[n], firstLabel] })
    const plain = await trained(await layerFile([3], outputs), data)
    const ending = await trained(await layerFile([3], outputs, activation, 'Identity'), data)
    assert.deepEqual(ending.gradient, plain.gradient)
    const { rows } = await predictions(ending.directory, data)
    assert.deepEqual(rows, (await predictions(plain.directory, data)).rows)
    assert.deepEqual(
      rows.map((row) => Number(row.class)),
      [...firstLabel],
    )
    assert.ok(rows.every(({ probability }) => probability > 0.9))
    assert.equal((await evaluated(ending.directory, data)).accuracy, 1)
    const { nodes } = await readGraphFile(join(ending.directory, 'model.onnx'))
    assert.ok(nodes.some(({ operation }) => operation === activation))
  })

/** Writes a linear model that returns `softmax(x)[:, 1]`, with the logits multiplied by `factor`. */
async function oneClassFile(classes: number, factor: number) {
  const writer = new ModelWriter(1)
  const logits = writer.linear('layer', writer.input({ name: 'x', type: 'float32', shape: [3] }), 3, classes)
  const scaled = writer.node('Mul', [
    logits,
    writer.node('Cast', [writer.integers(factor)], { to: { int: 1 } }),
  ])
  const shares = writer.node('Softmax', [scaled], { axis: { int: -1 } })
  const file = join(await newFolder(), 'one-class.onnx')
  const output = writer.node('Gather', [shares, writer.integers(1)], { axis: { int: 1 } })
  await writeFile(file, writeGraph(writer.toGraph(output, [1])))
  return file
}

test('one class of a softmax is predicted with its own probability', async () => {
  const [model, data] = [await oneClassFile(3, 1), await arrayFolder({ x })]
  const own = (await predictions(model, data, { set: ['predict=number'] })).rows
  const { rows } = await predictions(model, data)
  assert.equal(new Set(rows.map((row) => row.class)).size, 2)
  for (const [i, { value }] of own.entries()) assert.ok(Math.abs(rows[i].probabilities[1] - value) < 1e-5)
})

test('one of two classes of a softmax has the gradient of cross-entropy, also where it is saturated', async () => {
  const data = await arrayFolder({ x, label: [[n], firstLabel] })
  const model = await oneClassFile(2, 20)
  const graph = await readGraphFile(model)
  const logits = { name: graph.nodes.at(-2)?.inputs[0] ?? '', shape: ['batch', 2] }
  const plain = join(await newFolder(), 'plain.onnx')
  await writeFile(
    plain,
    writeGraph({ ...graph, nodes: graph.nodes.slice(0, -2), outputs: [{ ...graph.outputs[0], ...logits }] }),
  )
  const expected = await trained(plain, data, { steps: 0 })
  const { gradient, evaluation } = await trained(model, data, { steps: 0 })
  assert.ok(expected.evaluation.loss > 5 && Math.abs(evaluation.loss - expected.evaluation.loss) < 1e-3)
  for (const [i, value] of expected.gradient.entries())
    assert.ok(Math.abs(Number(gradient[i]) - value) < 1e-3)
})

test('a file from another program is read by its Sigmoid and by its shape', async () => {
  const { rows } = await predictions(await layerFile([3], 3, 'Sigmoid'), await arrayFolder({ x }))
  assert.deepEqual(Object.keys(rows[0].probabilities), ['label1', 'label2', 'label3'])
  const data = await arrayFolder({ x: scans, label: [[n, 3, 3], masks] })
  const model = await layerFile([3, 3, 3], 3)
  const { values } = await writtenMasks(model, data)
  const right = values.filter((value, i) => value === masks[i]).length
  assert.equal((await evaluated(model, data)).accuracy, right / masks.length)
})

test('labels of N x 1 are classes', async () => {
  const names = firstLabel.map((label) => 3 + 4 * label)
  const column = await arrayFolder({ x, y: [[n, 1], names] })
  const { directory, evaluation } = await trained('mlp:hidden=4', column)
  assert.equal(evaluation.accuracy, 1)
  assert.equal((await evaluated(directory, column)).accuracy, 1)
  assert.deepEqual(
    (await predictions(directory, column)).rows.map((row) => Number(row.class)),
    [...names],
  )
})

test('a swarm of the first reading keeps its loss for labels of N x 1 and N x 3', async () => {
  for (const label of [
    [[n, 1], firstLabel],
    [[n, 3], labels],
  ] as [number[], Int32Array][]) {
    const model = await layerFile([3], label[0][1] ?? 0)
    const options = { samples: { reading: 1 }, steps: 0 } as const
    const { evaluation } = await trained(model, await arrayFolder({ x, label }), options)
    assert.ok(evaluation.figures?.meanAbsoluteError)
  }
})

test('targets with fractions are predicted as quantities, also without data.predict', async () => {
  const data = await arrayFolder({ x, label: [[n, 3], signs.map((sign) => sign / 2)] })
  const { directory } = await trained(await layerFile([3], 3), data, { steps: 120 })
  const [{ value2 }] = (await predictions(directory, data)).rows
  assert.ok(Math.abs(value2 - Number(signs[1]) / 2) < 0.05, `${value2}`)
})

test('a sample with NaN gets no class, and is named', async () => {
  const data = await arrayFolder({ x, label: [[n], firstLabel] })
  const { directory } = await trained('mlp:hidden=4', data)
  const damaged = await arrayFolder({ x: [[n, 3], signs.with(3 * 8, Number.NaN)], label: [[n], firstLabel] })
  const { rows, warnings } = await predictions(directory, damaged)
  assert.deepEqual([rows[7].class, rows[8].class, rows[8].probability], [`${firstLabel[7]}`, null, null])
  assert.match(`${warnings}`, /NaN .* 1 samples.*: x\.npy:9\.$/)
  assert.equal((await predictions(directory, damaged, { json: false })).lines[9], 'x.npy:9,,')
  const { samples, notFinite, accuracy } = await evaluated(directory, damaged)
  assert.deepEqual([samples, notFinite, accuracy], [n - 1, 1, 1])
})
