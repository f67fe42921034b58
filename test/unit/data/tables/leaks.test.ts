import assert from 'node:assert/strict'
import { symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { chooseTestRows } from '../../../../src/data/parts/held-out.ts'
import { readSaved, save } from '../saved-files.ts'

const table = (from: number, to: number, extra: (row: number) => string = () => '', header = '') =>
  `x,outcome${header}\n${Array.from({ length: to - from }, (_, i) => `${from + i},${(from + i) % 2}${extra(from + i)}`).join('\n')}\n`
const xOf = (rows: readonly (readonly unknown[])[]) => rows.map((row) => row.at(-2))

test('files and folders with the name of test data are never trained on', async () => {
  for (const [trained, tested] of [
    ['training.csv', 'testing.csv'],
    ['trainingsdaten.csv', 'testdaten.csv'],
    ['rows.csv', 'TESTFILE.csv'],
    ['trainset.csv', 'testset.csv'],
    ['visits_2023.csv', 'blood_tests_2023.csv'],
    ['heartTrain.csv', 'heartTest.csv'],
    ['data/train.csv', 'data/test.csv'],
    ['a/rows.csv', 'b/Validation Set/rows.csv'],
    ['train/blood_test.csv', 'held-out/blood_test.csv'],
    ['test_results/latest.csv', 'test_results/test.csv'],
    ['split=train/0.csv', 'split=test/0.csv'],
  ] as const) {
    const { train, test } = await readSaved({ [trained]: table(0, 2), [tested]: table(2, 4) })
    assert.deepEqual(
      [xOf(train), xOf(test)],
      [
        [0, 1],
        [2, 3],
      ],
      tested,
    )
  }
})

test('a split column divides the rows, and is no input', async () => {
  for (const [column, trained, tested] of [
    ['split', 'train', 'test'],
    ['Set', 'Training', 'VAL'],
    ['cohort', 'train', 'holdout'],
    ['is_test', 'False', 'True'],
  ]) {
    const { train, test } = await readSaved({
      'a.csv': table(0, 4, (row) => `,${row < 2 ? tested : trained}`, `,${column}`),
    })
    assert.deepEqual(
      [train, test],
      [
        [
          [2, '0'],
          [3, '1'],
        ],
        [
          [0, '0'],
          [1, '1'],
        ],
      ],
      column,
    )
  }
  const { train, said } = await readSaved({ 'a.csv': table(0, 4, (row) => `,${row % 3}`, ',split') })
  assert.equal(train.length, 4)
  assert.match(said, /"split" is an input/)
})

test('a column that only numbers the rows is no input', async () => {
  const files = { 'a.csv': table(0, 20, (row) => `,${row}`, ',index') }
  assert.deepEqual([...(await readSaved(files)).facts.numbers.keys()], ['x'])
  assert.deepEqual([...(await readSaved(files, { inputs: ['index'] })).facts.numbers.keys()], ['index'])
})

test('ids that are numbers are no input, in any order', async () => {
  for (const name of ['patient_id', 'MRN', 'RecordID', 'id']) {
    const { facts, said } = await readSaved({
      'a.csv': table(0, 20, (row) => `,${(row * 7) % 20}`, `,${name}`),
    })
    assert.deepEqual([...facts.numbers.keys()], ['x'], name)
    assert.match(said, /is left out: it (?:only numbers the rows|seems to identify patients)/)
  }
  const { facts } = await readSaved({ 'a.csv': table(0, 20, (row) => `,${row}`, ',uric_acid') })
  assert.ok(facts.numbers.has('uric_acid'))
})

test('appended rows and added files move no row between training and test', async () => {
  const before = await readSaved({ 'b.csv': table(0, 150), 'c.csv': table(150, 200) }, { holdout: 0.1 })
  const appended = table(0, 150) + table(200, 213).replace(/.*\n/, '')
  const after = await readSaved(
    { 'a.csv': table(300, 340), 'b.csv': appended, 'c.csv': table(150, 200) },
    { holdout: 0.1 },
  )
  assert.equal(before.test.length, 20)
  assert.deepEqual(
    xOf(after.test).filter((x) => Number(x) < 200),
    xOf(before.test),
  )
  assert.deepEqual(new Set(before.test.map((row) => row.at(-1))), new Set(['0', '1']))
})

test('the held-out share is exact to one row', () => {
  for (const share of [0, 1e-12, 0.1, 0.25, 0.37, 0.9, 1])
    for (const rows of [0, 7, 30, 1001]) {
      const count = chooseTestRows(rows, share).reduce((sum, one) => sum + one, 0)
      assert.ok(Math.abs(count - share * rows) <= 1.5, `${count} of ${rows} at ${share}`)
    }
})

test("data.group keeps a patient's rows on one side, in any order of the rows", async () => {
  const files = (patientOf: (row: number) => number) => ({
    'a.csv': `x,outcome,Patient\n${Array.from({ length: 300 }, (_, i) => `${patientOf(i)},${i % 2},${i % 7 ? 'P' : 'p'}${patientOf(i)}`).join('\n')}`,
  })
  const settings = { holdout: 0.25, group: 'patient' }
  const { train, test, facts, data } = await readSaved(
    files((row) => row % 60),
    settings,
  )
  const tested = new Set(xOf(test))
  assert.ok(tested.size > 5 && test.length === 5 * tested.size && !xOf(train).some((x) => tested.has(x)))
  assert.deepEqual([data.train.heldOut, [...facts.terms.keys()]], [test.length, ['outcome']])
  assert.deepEqual(
    new Set(
      xOf(
        (
          await readSaved(
            files((row) => Math.floor(row / 5)),
            settings,
          )
        ).test,
      ),
    ),
    tested,
  )
  assert.match(
    (
      await readSaved(
        files((row) => row % 60),
        { holdout: 0.1 },
      )
    ).said,
    /"Patient" repeats .* data\.group/,
  )
  await assert.rejects(readSaved({ 'a.csv': table(0, 4) }, settings), { code: 'DATA_COLUMN_MISSING' })
})

test('a patient with rows in the training file and in the test file is reported', async () => {
  const part = (from: number) => table(from, from + 4, (row) => `,P${row}`, ',patient')
  const { said } = await readSaved({ 'train.csv': part(0), 'test.csv': part(3) }, { group: 'patient' })
  assert.match(said, /1 values of "patient" \(p3\) have both/)
})

test('a folder that is a symbolic link is read, and a loop is not followed', async () => {
  const [folder, elsewhere] = [await save({ 'a.csv': table(0, 2) }), await save({ 'b.csv': table(2, 4) })]
  await symlink(elsewhere, join(folder, 'more'))
  await symlink(folder, join(elsewhere, 'back'))
  await symlink('..', join(folder, 'up'))
  assert.deepEqual(xOf((await readSaved(folder)).train), [0, 1, 2, 3])
})

/** Reads 1,500 rows whose column has `first` in the first 1,100, and then the other values in turn. */
const readMarked = (column: string, first: string, ...others: string[]) =>
  readSaved({
    'a.csv': table(0, 1500, (row) => `,${row < 1100 ? first : others[row % others.length]}`, `,${column}`),
  })

test('a split column is judged by all its rows, and a value that names no part is reported', async () => {
  for (const [marks, tested, warning] of [
    [['Usage', 'Training', 'PublicTest', 'PrivateTest'], 400, /^/],
    [['split', 'train', 'test_external', 'internal test'], 400, /^/],
    [['phase', 'test', 'train'], 1100, /"phase" says which rows/],
    [['is_test', 'f', 't'], 400, /"is_test" says which rows/],
    [['cohort', 'train', 'test', 'excluded'], 200, /"excluded" names neither/],
  ] as const) {
    const [column, first, ...others] = marks
    const { train, test, said } = await readMarked(column, first, ...others)
    assert.deepEqual([test.length, train[0]?.length], [tested, 2], column)
    assert.match(said, warning)
  }
})

test('a column that marks no test rows stays an input, also with the value train', async () => {
  for (const [column, first, other] of [
    ['usage', 'training', 'leisure'],
    ['mode', 'train', 'bus'],
    ['is_valid', 'False', 'True'],
  ] as const) {
    const { train, said } = await readMarked(column, first, other)
    assert.deepEqual([train.length, train[0]?.length], [1500, 3], column)
    assert.equal(said.includes('is an input'), column !== 'mode')
  }
})

test("dev.csv is test data, extensions have any case, and macOS's own files are skipped", async () => {
  const extra = { '__MACOSX/train.csv': table(8, 9), '._train.csv': '\0\u0005' }
  const { train, test } = await readSaved({ 'TRAIN.CSV': table(0, 2), 'dev.csv': table(2, 3), ...extra })
  assert.deepEqual([xOf(train), xOf(test)], [[0, 1], [2]])
})

test('a training file whose path speaks of testing is named', async () => {
  for (const [one, other] of [
    ['training_data/train.csv', 'training_data/test.csv'],
    ['train_test_split_train_1.csv', 'rows.csv'],
    ['ICUTest.csv', 'latest.csv'],
    ['Xtest.csv', 'LATEST.csv'],
  ] as const) {
    const { said } = await readSaved({ [one]: table(0, 2), [other]: table(2, 4), 'codes.csv': 'a,b\nc,d\n' })
    assert.match(
      said,
      /trained on, although their paths suggest test data: (?:X?test|ICUTest|train_test_split_train_1)\.csv\./,
    )
  }
})

test('a class that only test samples have is named', async () => {
  const rows = 'x,outcome\n1,ill\n2,well\n'
  const { said } = await readSaved({ 'train.csv': rows, 'test.csv': `${rows}3,<b>ill</b>\n` })
  assert.match(said, /Only test samples have the classes <b>ill<\/b>\./)
})

test('a folder train protects its files from their names only if other files lie outside it', async () => {
  const files = { 'train/a.csv': table(0, 2), 'train/blood_tests.csv': table(2, 4) }
  assert.deepEqual(xOf((await readSaved(files)).test), [2, 3])
  assert.deepEqual(xOf((await readSaved({ ...files, 'test/a.csv': table(4, 6) })).test), [4, 5])
})
