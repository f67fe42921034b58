import assert from 'node:assert/strict'
import { symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { chooseTestRows } from '../../../src/data/held-out.ts'
import { readSaved, save } from '../saved-files.ts'

const table = (from: number, to: number, extra: (row: number) => string = () => '', header = '') =>
  `x,outcome${header}\n${Array.from({ length: to - from }, (_, i) => `${from + i},${(from + i) % 2}${extra(from + i)}`).join('\n')}\n`
const xOf = (rows: readonly (readonly unknown[])[]) => rows.map((row) => row.at(-2))

test('files and folders with the name of test data are never trained on', async () => {
  for (const [trained, tested] of [
    ['training.csv', 'testing.csv'],
    ['trainset.csv', 'testset.csv'],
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
