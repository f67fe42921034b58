/** What the check finds in arrays, and arrays as MedMNIST saves them. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkData } from '../../../../src/data/check-data.ts'
import { type DataSettings, dataSettings } from '../../../../src/data/data-settings.ts'
import { inputScaler } from '../../../../src/data/kinds/array-scales.ts'
import { openLocalData } from '../../../../src/data/open-data.ts'
import { poisoned } from '../../../../src/data/sampling/poison.ts'
import { emptySummary } from '../../../../src/data/shared-facts.ts'
import { arrayFolder } from '../../cli/trained-models.ts'

type Arrays = Parameters<typeof arrayFolder>[0]
const x = Float32Array.of(1, 2, 3, 4, 5, 6)
const label = [[3], Int32Array.of(0, 1, 0)] as Arrays[string]

async function findings(arrays: Arrays, changes: Partial<DataSettings> = {}) {
  const report = await checkData(
    dataSettings.parse({ kind: 'arrays', ...changes }),
    await arrayFolder(arrays),
    {},
  )
  return report.findings.map(({ level, text }) => `${level}: ${text}`).join('\n')
}

test('NaN and infinity are found in the inputs that are used, and in the targets', async () => {
  const damaged: Arrays = { x: [[3, 2], x.with(3, Number.NaN).with(4, Number.POSITIVE_INFINITY)], label }
  assert.match(
    await findings(damaged),
    /^error: The array "x" has NaN or infinity in 2 of 3 samples, first in x\[1\]/,
  )
  assert.match(await findings(damaged, { reading: 1 }), /^warning: The array "x" has NaN/)
  assert.equal(await findings({ ...damaged, z: [[3, 2], x] }, { inputs: ['z'] }), '')
  const unknown: Arrays = { x: [[3, 2], x], label: [[3], Float32Array.of(0, 1, Number.NaN)] }
  assert.match(await findings(unknown), /^error: .*first in label\[2\]/)
})

test('targets that are no labels or masks are reported', async () => {
  const withTargets = (values: Float32Array): Arrays => ({ x: [[3, 2], x], label: [[3, 2], values] })
  assert.match(await findings(withTargets(x.with(0, 0.5))), /has fractions.*data\.predict/)
  assert.match(await findings(withTargets(x.with(0, 255))), /goes up to 255/)
  assert.equal(await findings(withTargets(x.with(0, 0.5)), { predict: 'number' }), '')
})

test("MedMNIST's validation and test arrays are one test set, and their labels of N x 1 are classes", async () => {
  const folder = await arrayFolder({
    train_images: [[2, 3], x],
    train_labels: [[2, 1], Int32Array.of(0, 1)],
    val_images: [[1, 3], Float32Array.of(7, 7, 7)],
    val_labels: [[1, 1], Int32Array.of(0)],
    test_images: [[2, 3], x.map((value) => -value)],
    test_labels: [[2, 1], Int32Array.of(1, 1)],
  })
  const data = await openLocalData(dataSettings.parse({ kind: 'arrays' }), folder)
  const { train, test } = await data.open(data.summary)
  const { inputs, target } = await test.read([2, 0])
  await data.close()
  assert.deepEqual([train.size, test.size, train.target?.classes], [2, 3, ['0', '1']])
  assert.deepEqual(
    [inputs[0]?.data, target?.data],
    [Float32Array.of(7, 7, 7, -1, -2, -3), Int32Array.of(0, 1)],
  )
})

test('up to 4,096 elements or 64 channels have scales of their own, and scaled values end at 10', () => {
  const facts = { ...emptySummary, numbers: new Map([['x[0]', { mean: 0, deviation: 2 }]]) }
  const lastOf = (shape: number[], value: number) => {
    const data = new Float32Array(shape.reduce((a, b) => a * b)).fill(value)
    const scale = inputScaler('x', shape, facts)
    return scale({ name: 'x', type: 'float32', shape: [1, ...shape], data }).data.at(-1)
  }
  // The last value is halved if it shares the scale of the first.
  assert.deepEqual([lastOf([4096], 8), lastOf([4097], 8)], [8, 4])
  assert.deepEqual([lastOf([64, 70], 8), lastOf([65, 70], 8)], [8, 4])
  assert.deepEqual([lastOf([1], 99), lastOf([1], -99)], [10, -10])
})

test('an array that is named after the target, but passed over for a flat one, causes a warning', async () => {
  const arrays: Arrays = { x_train: [[3, 2], x], label_train: [[3, 2], Int32Array.of(0, 1, 1, 0, 1, 1)] }
  assert.doesNotMatch(await findings(arrays), /The target is/)
  assert.match(
    await findings({ ...arrays, sex_train: label }),
    /warning: The target is "sex_train", and not "label_train"/,
  )
})

test('label-flip reverses multiple labels and masks, keeps -100, and negates quantities', async () => {
  const flipped = async (targets: number[], predict: DataSettings['predict']) => {
    const folder = await arrayFolder({ x: [[1, 6], x], label: [[1, 3], Int32Array.from(targets)] })
    const data = await openLocalData(dataSettings.parse({ kind: 'arrays', holdout: 0, predict }), folder)
    const { train } = await data.open(data.summary)
    const { target } = await poisoned(train, 'label-flip').read([0])
    await data.close()
    return [...(target?.data ?? [])]
  }
  assert.deepEqual(await flipped([0, 1, -100], 'class'), [1, 0, -100])
  assert.deepEqual(await flipped([0, 0, 0], 'class'), [1, 1, 1])
  assert.deepEqual(await flipped([0, 1, 3], 'class'), [3, 2, 0])
  assert.deepEqual(await flipped([2, 1, -100], 'number'), [-2, -1, 100])
})

test('targets without any known label cause a warning', async () => {
  const unknown = new Int32Array(6).fill(-100)
  assert.match(await findings({ x: [[3, 2], x], label: [[3, 2], unknown] }), /warning: .* has no known label/)
  assert.doesNotMatch(
    await findings({ x: [[3, 2], x], label: [[3, 2], unknown.with(0, 1)] }),
    /no known label/,
  )
})
