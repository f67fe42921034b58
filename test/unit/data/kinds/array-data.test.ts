import assert from 'node:assert/strict'
import { copyFile, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { type DataSettings, dataSettings } from '../../../../src/data/data-settings.ts'
import { encodeNpy } from '../../../../src/data/formats/npy.ts'
import { openArrayData } from '../../../../src/data/kinds/array-data.ts'
import { findInputArrays } from '../../../../src/data/kinds/labelled-arrays.ts'
import { combineSummaries, emptySummary } from '../../../../src/data/shared-facts.ts'
import { openNewData } from '../../../../src/data/unlabelled-data.ts'
import { openFilesIn } from '../open-files.ts'
import { type Files, readSaved, rowsIn, save, tableSettings } from '../saved-files.ts'

async function samplesOf(name: string, settings: Partial<DataSettings> = {}) {
  const file = fileURLToPath(new URL(`../../../fixtures/data/${name}`, import.meta.url))
  const data = await openArrayData(dataSettings.parse({ kind: 'arrays', holdout: 0, ...settings }), file, {})
  const { train } = await data.open(combineSummaries([data.summary], 0))
  const samples = await train.read([1, 0])
  await data.close()
  return { train, samples }
}

test('arrays of an .npz go to the model as they are, their texts as classes', async () => {
  const { train, samples } = await samplesOf('pairs-compressed.npz')
  assert.deepEqual(train.inputs, [{ name: 'x', type: 'float32', shape: [3] }])
  assert.deepEqual(train.target?.classes, ['cat', 'dog'])
  assert.deepEqual(samples.inputs[0]?.data, Float32Array.of(3, 4, 5, 0, 1, 2))
  assert.deepEqual(samples.target?.data, Int32Array.of(1, 0))
})

test('an .npz for predictions is closed with its inputs, and also when it is refused', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-arrays-'))
  t.after(() => rm(directory, { recursive: true }))
  await copyFile(new URL('../../../fixtures/data/pairs.npz', import.meta.url), join(directory, 'a.npz'))
  const inputs = (await findInputArrays(directory, 'label', {})).flat()
  assert.equal(openFilesIn(directory).length, 1)
  for (const array of inputs) await array.close()
  assert.deepEqual(openFilesIn(directory), [])

  await writeFile(join(directory, 'b.npy'), 'not an array')
  await assert.rejects(findInputArrays(directory, 'label', {}), { code: 'DATA_NO_ARRAY' })
  assert.deepEqual(openFilesIn(directory), [])
})

test('a quantity is predicted as it is', async () => {
  const { train, samples } = await samplesOf('pairs.npz', { predict: 'number' })
  assert.deepEqual(train.target, {
    name: 'label',
    type: 'int32',
    shape: [],
    range: { lowest: 0, highest: 1, isWhole: true },
  })
  assert.deepEqual(samples.target?.data, Int32Array.of(0, 1))
})

test('without an array of targets the arrays that are there are listed', async () => {
  await assert.rejects(samplesOf('grid-f4.npy'), { code: 'DATA_BAD_ARRAYS', message: /grid-f4 \(2, 3\)/ })
})

test('an input that is chosen by the name of its training array is found in the test data too', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'medoid-arrays-'))
  t.after(() => rm(folder, { recursive: true }))
  await mkdir(join(folder, 'test'))
  for (const name of ['x_train', 'unused', 'label', 'test/x_test', 'test/label'])
    await writeFile(join(folder, `${name}.npy`), encodeNpy(Float32Array.of(0, 1)))
  const data = await openArrayData(dataSettings.parse({ kind: 'arrays', inputs: ['x_train'] }), folder, {})
  const parts = await data.open(combineSummaries([data.summary], 0))
  await data.close()
  for (const { inputs } of [parts.train, parts.test])
    assert.deepEqual(inputs, [{ name: 'x', type: 'float32', shape: [] }])
})

const fixture = (name: string) => readFile(new URL(`../../../fixtures/data/${name}`, import.meta.url))

/** Returns the name and the first input of each sample that `predict` reads. */
async function namedSamples(files: Files, file = '') {
  const format = { settings: tableSettings({ kind: 'arrays', target: 'label' }), facts: emptySummary }
  const named: string[] = []
  for await (const { samples, nameOf } of openNewData(format, join(await save(files), file), assert.fail)) {
    named.push(...(await rowsIn(samples)).map((row, i) => `${nameOf(i)}=${row[0]}`))
    await samples.close()
  }
  return named.join(' ')
}

test('archives with the same arrays are one data set, and predict names each sample once', async () => {
  const files = { 'a.npz': await fixture('pairs.npz'), 'b.npz': await fixture('pairs.npz') }
  const settings = { kind: 'arrays', target: 'label' } as const
  const { train } = await readSaved({ 'a.npz': files['a.npz'] }, settings)
  assert.deepEqual((await readSaved(files, settings)).train, [...train, ...train])
  assert.equal(await namedSamples(files), 'a.npz:1=0 a.npz:2=3 b.npz:1=0 b.npz:2=3')
  await assert.rejects(readSaved({ ...files, 'x.npy': encodeNpy(Float32Array.of(0, 1)) }, settings), {
    code: 'DATA_BAD_ARRAYS',
    message: /parts of "x" differ.*x\.npy/,
  })
  const parts = { 'all.npz': await fixture('parts.npz') }
  assert.equal(await namedSamples(parts, 'all.npz'), 'x_train:1=0 x_train:2=3 x_test:1=6')
  assert.match(await namedSamples(parts), /^all\.npz:x_train:1=0 .* all\.npz:x_test:1=6$/)
})

test('inputs and labels may be in two archives without names, where NumPy calls both arr_0', async () => {
  const [inputs, labels] = [await fixture('unnamed-inputs.npz'), await fixture('unnamed-labels.npz')]
  const files = { 'train-imgs.npz': inputs, 'train-labels.npz': labels }
  const tests = { 'test-imgs.npz': inputs, 'test-labels.npz': labels }
  const { train, test } = await readSaved({ ...files, ...tests }, { kind: 'arrays', target: 'label' })
  const rows = [
    [0, 1, 2, '1'],
    [3, 4, 5, '0'],
  ]
  assert.deepEqual([train, test], [rows, rows])
})

test('files are not joined if only their totals of inputs and labels agree', async () => {
  const npy = (...values: number[]) => encodeNpy(Float32Array.from(values))
  const files = {
    'a/x.npy': npy(1, 2, 3),
    'a/label.npy': npy(0, 1),
    'b/x.npy': npy(4),
    'b/label.npy': npy(0, 1),
  }
  await assert.rejects(readSaved(files, { kind: 'arrays', target: 'label' }), {
    code: 'DATA_BAD_ARRAYS',
    message: /same number of rows: label \(2 \+ 2\); x \(3 \+ 1\)/,
  })
})
