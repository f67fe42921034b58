import assert from 'node:assert/strict'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { type DataSettings, dataSettings } from '../../../../src/data/data-settings.ts'
import { openTableData } from '../../../../src/data/kinds/table-data.ts'
import { combineSummaries } from '../../../../src/data/shared-facts.ts'

const fileOf = (name: string) => fileURLToPath(new URL(`../../../fixtures/data/${name}`, import.meta.url))
const directory = await mkdtemp(join(tmpdir(), 'medoid-table-'))
after(() => rm(directory, { recursive: true }))

const settingsOf = (settings: Partial<DataSettings>) =>
  dataSettings.parse({ kind: 'table', target: 'income', holdout: 0, ...settings })

/** All training samples of one member by itself. */
async function samplesOf(path: string, settings: Partial<DataSettings>) {
  const data = await openTableData(settingsOf(settings), path, {})
  const { train, test } = await data.open(combineSummaries([data.summary], 0))
  const samples = await train.read([...Array(train.size).keys()])
  await Promise.all([train.close(), test.close(), data.close()])
  return { data, train, test, samples }
}

/** Mean and deviation of the columns age and hours of people.csv, by NumPy: mean and std without the missing one. */
const age = { mean: 41.4, deviation: 9.09065454189081 }
const hours = { mean: 45.583333333333336, deviation: 26.274855956894523 }

test('numbers are normalised, categories counted from 1, and missing values are the mean and 0', async () => {
  const { train, samples } = await samplesOf(fileOf('people.csv'), {})
  assert.deepEqual(train.inputs, [
    { name: 'numbers', type: 'float32', shape: [2] },
    { name: 'categories', type: 'int32', shape: [1], cardinalities: [6] },
  ])
  assert.deepEqual(train.target, { name: 'income', type: 'int32', shape: [], classes: ['high', 'low'] })
  const [numbers, categories] = samples.inputs
  const expected = [
    [39, 40.5],
    [50, 13],
    [age.mean, 40],
    [53, 40],
    [28, 40],
    [37, 100],
  ].flatMap(([a = 0, h = 0]) => [(a - age.mean) / age.deviation, (h - hours.mean) / hours.deviation])
  assert.equal(numbers?.data.length, expected.length)
  for (const [i, value] of expected.entries())
    assert.ok(Math.abs(Number(numbers?.data[i]) - value) < 1e-6, `${i}`)
  // In the order of code units: Bäcker, cleaner, clerk, manager, the boss.
  assert.deepEqual(categories?.data, Int32Array.of(3, 4, 2, 0, 1, 5))
  assert.deepEqual(samples.target?.data, Int32Array.of(1, 0, 1, 1, 0, 0))
})

test('Parquet and CSV files with the same rows give the same samples', async () => {
  const [csv, parquet] = [
    await samplesOf(fileOf('people.csv'), {}),
    await samplesOf(fileOf('people-zstd.parquet'), {}),
  ]
  assert.deepEqual(parquet.samples, csv.samples)
})

test('one-hot categories stand beside the numbers, the first place for missing ones', async () => {
  const { train, samples } = await samplesOf(fileOf('people.csv'), {
    encoding: 'one-hot',
    inputs: ['hours', 'job'],
  })
  assert.deepEqual(train.inputs, [{ name: 'numbers', type: 'float32', shape: [7] }])
  const rows = samples.inputs[0]?.data as Float32Array
  assert.deepEqual([...rows.subarray(1, 7)], [0, 0, 0, 1, 0, 0])
  assert.deepEqual([...rows.subarray(22, 28)], [1, 0, 0, 0, 0, 0])
})

test('a quantity is predicted in its own scale', async () => {
  const { train, samples } = await samplesOf(fileOf('people.csv'), { target: 'hours', predict: 'number' })
  const { mean = 0, deviation = 1 } = train.target?.scale ?? {}
  const values = Array.from(samples.target?.data as Float32Array, (value) =>
    Math.round(100 * (value * deviation + mean)),
  )
  assert.deepEqual(values, [4050, 1300, 4000, 4000, 4000, 10_000])
})

test('rows whose class the members do not share are left out', async () => {
  const { samples } = await samplesOf(fileOf('people.csv'), { classes: ['low', 'middle'] })
  assert.deepEqual(samples.target?.data, Int32Array.of(0, 0, 0))
})

test('a directory has a training and a test part, and duplicates have one fingerprint', async () => {
  const home = join(directory, 'parts')
  await mkdir(join(home, 'validation'), { recursive: true })
  await writeFile(join(home, 'a.csv'), 'x,label\n1,a\n2,b\n2,b\n')
  await writeFile(join(home, 'b.csv'), 'label,x\na,4\n')
  await writeFile(join(home, 'validation/c.csv'), 'x,label\n1,a\n')
  const data = await openTableData(settingsOf({ target: 'label' }), home, { isThorough: true })
  assert.equal(data.train.samples, 4)
  assert.equal(data.test?.samples, 1)
  assert.deepEqual(
    data.train.classes,
    new Map([
      ['a', 2],
      ['b', 2],
    ]),
  )
  assert.equal(new Set(data.train.fingerprints).size, 3)
  assert.ok(data.train.fingerprints.includes(Number(data.test?.fingerprints[0])))
  await data.close()
})

test('a row has one fingerprint in every format, and with every spelling of its numbers', async () => {
  const home = join(directory, 'formats')
  await mkdir(home)
  await writeFile(join(home, 'a.csv'), 'x,label\n1.50,a\n2,b\n')
  await writeFile(join(home, 'b.jsonl'), '{"x":1.5,"label":"a"}\n{"x":3,"label":"b"}\n')
  const data = await openTableData(settingsOf({ target: 'label' }), home, { isThorough: true })
  assert.deepEqual([data.train.samples, new Set(data.train.fingerprints).size], [4, 3])
  await data.close()
})

test('without a test part a share is held out, always the same', async () => {
  const file = join(directory, 'many.csv')
  await writeFile(
    file,
    `x,income\n${Array.from({ length: 100 }, (_, i) => `${i},${i % 2 ? 'a' : 'b'}`).join('\n')}`,
  )
  const first = await samplesOf(file, { holdout: 0.2 })
  const second = await samplesOf(file, { holdout: 0.2 })
  assert.deepEqual([first.train.size, first.test.size], [80, 20])
  assert.deepEqual(first.samples, second.samples)
})

test('a column that is missing is named with those that are there', async () => {
  await assert.rejects(openTableData(settingsOf({ target: 'salary' }), fileOf('people.csv'), {}), {
    code: 'DATA_COLUMN_MISSING',
    message: /"salary".* age, job, hours, income/,
  })
})
