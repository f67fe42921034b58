/** A member's own class frequencies calibrate its outputs, and a member with few samples takes part. */
import assert from 'node:assert/strict'
import { copyFile, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { arrayFolder, evaluated, layerFile, newFolder, predictions, trained } from '../cli/trained-models.ts'

/** The input says nothing, so the right probability is the share of the class: 5 %. */
const n = 400
const label = Int32Array.from({ length: n }, (_, i) => Number(i % 20 === 0))
const data = await arrayFolder({ x: [[n, 1], new Float32Array(n)], label: [[n], label] })
const untrained = { steps: 0, batches: 'auto', samples: { holdout: 0 } } as const

const riskOf = async (model: string, calibration = true) =>
  (await predictions(model, data, { calibration })).rows[0].probabilities['1']

for (const ending of [[2], [2, 'Softmax'], [1], [1, 'Sigmoid']] as const)
  test(`a model with the outputs ${ending} predicts a rare class at its frequency, unless the flag says no`, async () => {
    const [outputs, ...operations] = ending
    const { directory } = await trained(await layerFile([1], outputs, ...operations), data, untrained)
    assert.equal(await riskOf(directory), Number((21 / 402).toPrecision(6)))
    assert.equal(await riskOf(directory, false), 0.5)
    assert.equal(await riskOf(join(directory, 'model.onnx')), await riskOf(directory))
    const { loss, calibrated } = await evaluated(directory, data)
    assert.ok(Math.abs(loss + 0.05 * Math.log(21 / 402) + 0.95 * Math.log(381 / 402)) < 1e-6)
    assert.equal(calibrated, true)
  })

test('a member calibrates on its own test data, and not on a common test set', async () => {
  const model = await layerFile([1], 2)
  const options = { ...untrained, samples: { holdout: 0.5 }, data: { commonTest: data } }
  const isEven = (loss = 0) => Math.abs(loss - Math.LN2) < 1e-6
  const { evaluation } = await trained(model, data, options)
  assert.ok(evaluation.loss < 0.3 && isEven(evaluation.common?.loss))
  assert.ok(isEven((await trained(model, data, { ...options, calibration: false })).evaluation.loss))
  const divided = { ...options, data: { split: { kind: 'iid' }, members: 2, index: 0 } } as const
  assert.ok(isEven((await trained(model, data, divided)).evaluation.loss))
})

test('the frequencies are in no model file, and uniform batches need none', async () => {
  const model = await layerFile([1], 2)
  const even = await arrayFolder({
    x: [[n, 1], new Float32Array(n)],
    label: [[n], label.map((_, i) => i % 2)],
  })
  const [rare, frequent] = [await trained(model, data, untrained), await trained(model, even, untrained)]
  const uniform = await trained(model, data, { ...untrained, batches: 'uniform' })
  const files = await readdir(uniform.directory)
  assert.deepEqual(files.sort(), ['model.onnx', 'model.safetensors'])
  for (const file of files)
    assert.deepEqual(
      await readFile(join(rare.directory, file)),
      await readFile(join(frequent.directory, file)),
    )
})

test('a model file without its frequencies is refused, unless it needs none', async () => {
  const copyOf = async (batches: 'auto' | 'uniform') => {
    const { directory } = await trained(await layerFile([1], 2), data, { ...untrained, batches })
    const copy = join(await newFolder(), 'model.onnx')
    await copyFile(join(directory, 'model.onnx'), copy)
    return copy
  }
  const balanced = await copyOf('auto')
  for (const use of [predictions, evaluated])
    await assert.rejects(use(balanced, data), { code: 'MODEL_NOT_CALIBRATED', message: /--no-calibration/ })
  assert.equal(await riskOf(balanced, false), 0.5)
  assert.equal(await riskOf(await copyOf('uniform')), 0.5)
})

test('a restart that finds no frequencies does not declare them needless', async () => {
  const { directory } = await trained(await layerFile([1], 2), data, { ...untrained, isUncalibrated: true })
  await assert.rejects(riskOf(directory), { code: 'MODEL_NOT_CALIBRATED' })
})

test('a damaged calibration is refused, with the flag that does without it', async () => {
  const { directory } = await trained(await layerFile([1], 2), data, untrained)
  for (const text of [
    '',
    'null',
    '{"classes":["0","1"],"offsets":[0,null]}',
    '{"classes":["a","b"],"offsets":[0,0]}',
  ]) {
    await writeFile(join(directory, 'calibration.json'), text)
    await assert.rejects(riskOf(directory), { code: 'MODEL_FILE_FAILED', message: /--no-calibration/ })
  }
  assert.equal(await riskOf(directory, false), 0.5)
})

for (const batches of ['uniform', 'balanced'] as const)
  test(`a member with 12 samples trains with ${batches} batches of 64`, async () => {
    const x = Float32Array.from({ length: 12 }, (_, i) => (i % 2) - 0.5)
    const few = await arrayFolder({
      x: [[12, 1], x],
      label: [[12], Int32Array.from(x, (value) => value + 0.5)],
    })
    const own = { split: { kind: 'iid' }, members: 1, index: 0 } as const
    const options = { batch: 64, batches, steps: 20, samples: { holdout: 0 }, data: own }
    const { directory } = await trained(await layerFile([1], 2), few, options)
    assert.equal((await evaluated(directory, few)).accuracy, 1)
  })
