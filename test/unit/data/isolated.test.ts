/** What a private member reads, refuses and logs. `one-more-record.test.ts` holds the rules to their purpose. */
import assert from 'node:assert/strict'
import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { inspect } from 'node:util'
import { reportData } from '../../../src/data/check-data.ts'
import { differencesFromFacts } from '../../../src/data/compare-facts.ts'
import { dataSettings } from '../../../src/data/data-settings.ts'
import { declaredFacts } from '../../../src/data/declared-facts.ts'
import { openLocalData } from '../../../src/data/open-data.ts'
import { emptySummary } from '../../../src/data/shared-facts.ts'
import { chooseLoss } from '../../../src/model/training/choose-loss.ts'
import { openSamples } from '../../../src/model/training/open-training.ts'
import { floatArray, greyPicture, readPrivately } from './private-files.ts'
import { type Files, type Settings, save } from './saved-files.ts'
import { forms, lines, right } from './tables/table-forms.ts'

const table = {
  ...{ kind: 'table', target: 'outcome', classes: ['ill', 'well'], scales: { dose: [0, 1] } },
  ...{ normalise: 'none', holdout: 0 },
} satisfies Settings
const pictures = {
  kind: 'images',
  height: 1,
  width: 1,
  classes: ['ill', 'well'],
  holdout: 0,
} satisfies Settings

const read = async (files: Files, given: Settings = {}) =>
  readPrivately(await save(files), { ...table, ...given })
const valuesOf = async (files: Files, given?: Settings) =>
  (await read(files, given)).map(({ values }) => values)

/** Returns what a member logs about its data. */
async function logged(files: Files, given: Settings, isRedacted = true): Promise<string> {
  const [path, settings] = [await save(files), dataSettings.parse(given)]
  const data = await openLocalData(settings, path, { isolated: true })
  await data.close()
  const { findings } = await reportData(data, settings, path, { isRedacted })
  const inputs = Object.keys({ ...settings.scales, ...settings.levels })
  const differences = differencesFromFacts(
    data,
    declaredFacts(settings) ?? emptySummary,
    { ...settings, inputs },
    isRedacted,
  )
  return [...findings.map(({ text }) => text), ...differences].join('\n')
}

test('each form of a table is read rightly, unless only its other rows or files tell how', async () => {
  const settings = {
    classes: ['Grün', 'Grän'],
    scales: { age: [0, 1], crp: [0, 1] },
    levels: { ward: ['east', 'west'] },
  } satisfies Settings
  const refused: string[] = []
  for (const [name, [files]] of Object.entries(forms)) {
    const values = await valuesOf(files, settings).catch(
      ({ code }) => void refused.push(code.startsWith('DATA_') ? name : code),
    )
    if (values) assert.deepEqual(values, right, name)
  }
  assert.deepEqual(refused, [
    'tabs in a .txt file',
    'a total and a note',
    'runs of spaces in a .dat file',
    'a code book beside it',
    "R's row names",
    'a Markdown fence',
  ])
})

test('a stated decimal mark holds against other records, and without one they get the file refused', async () => {
  const points = { 'a.csv': lines('dose,outcome', '"1,02",ill', '1.025,well') }
  assert.deepEqual(await valuesOf(points, { decimal: 'point' }), [
    [1.02, 'ill'],
    [1.025, 'well'],
  ])
  assert.match(await logged(points, { ...table, decimal: 'point' }), /"dose" may be misread/)
  await assert.rejects(read(points), { code: 'DATA_AMBIGUOUS_NUMBER' })
  const commas = { 'a.csv': lines('dose;outcome', '1.02;ill', '1,025;well', '2.500;ill') }
  assert.deepEqual((await valuesOf(commas, { decimal: 'comma' })).flat(), [
    1.02,
    'ill',
    1.025,
    'well',
    2500,
    'ill',
  ])
  assert.deepEqual((await valuesOf({ 'a.csv': lines('dose;outcome', '1,5;ill', '1,025;well') }))[1], [
    1.025,
    'well',
  ])
})

test('rows and pictures without a patient are left out with a warning, or refused', async () => {
  const rows = {
    'a.csv': lines('patient,dose,outcome', 'p1,1,ill', ',2,ill', 'NA,3,ill', 'unknown,4,well', 'p2,5,well'),
  }
  assert.deepEqual(await valuesOf(rows, { group: 'patient' }), [
    [1, 'ill'],
    [5, 'well'],
  ])
  assert.match(
    await logged(rows, { ...table, group: 'patient' }),
    /3 rows are left out, .* no value in "patient"/,
  )
  await assert.rejects(read({ ...rows, 'b.csv': lines('dose,outcome', '1,ill') }, { group: 'patient' }), {
    code: 'DATA_COLUMN_MISSING',
  })

  const [grouped, picture] = [{ ...pictures, group: 'patient' }, await greyPicture(255)]
  const listed = {
    'a.png': picture,
    'b.png': picture,
    'labels.csv': lines('file,label,patient', 'a.png,ill,p1', 'b.png,well,'),
  }
  assert.deepEqual(await readPrivately(await save(listed), grouped), [
    { side: 'train', unit: 'p1', values: [1, 'ill'] },
  ])
  assert.match(await logged(listed, grouped), /1 rows are left out, .* no value in "patient"/)
  await assert.rejects(
    readPrivately(await save({ 'ill/p1/a.png': picture, 'well/b.png': picture }), grouped),
    { code: 'DATA_BAD_PICTURES' },
  )
})

test('Parquet is read by its patients', async () => {
  const fileOf = (name: string) => readFile(new URL(`../../fixtures/data/${name}`, import.meta.url))
  const samples = await read(
    { 'a.parquet': await fileOf('types-lz4.parquet') },
    { scales: { half: [0, 1] }, group: 'nullable' },
  )
  assert.deepEqual(samples, [{ side: 'train', unit: '7', values: [0.5, 'ill'] }])
})

test('a workbook needs a single sheet of samples, and a table without a header is read by position', async () => {
  const workbook = async (name: string) => ({
    'a.xlsx': await readFile(new URL(`../../fixtures/data/${name}`, import.meta.url)),
  })
  const people = { target: 'income', classes: ['low', 'high'], scales: { age: [0, 1] } } satisfies Settings
  const rows = await valuesOf(await workbook('people.xlsx'), people)
  assert.ok(rows.length > 3)
  assert.deepEqual(await valuesOf(await workbook('people-report.xlsx'), people), rows)
  const twoSheets = read(await workbook('people-report.xlsx'), { target: 2, scales: { 1: [0, 1] } })
  await assert.rejects(twoSheets, /several of its sheets/)
  const positions = { target: 2, scales: { 1: [0, 1] } } satisfies Settings
  assert.deepEqual(await valuesOf({ 'a.csv': lines('1,5;ill', '2;well') }, positions), [
    [1.5, 'ill'],
    [2, 'well'],
  ])
  await assert.rejects(
    read({ 'a.csv': lines('dose;outcome', '1;ill') }, positions),
    /line 1 looks like a header/,
  )
})

test('about the share data.holdout of each kind of equal rows is held out', async () => {
  const rows = Array.from({ length: 2000 }, (_, i) => `${i % 2},${i % 4 < 2 ? 'ill' : 'well'}`)
  const samples = await read({ 'a.csv': lines('dose,outcome', rows) }, { holdout: 0.2 })
  const kinds = Map.groupBy(
    samples.filter(({ side }) => side === 'test'),
    ({ values }) => `${values}`,
  )
  assert.equal(kinds.size, 4)
  for (const [kind, { length }] of kinds) assert.ok(length > 70 && length < 130, `${kind}: ${length}`)
})

test('a record whose values name columns is no second header, unless it names the target', async () => {
  const settings: Settings = { scales: { dose: [0, 1], fever: [0, 1] } }
  const withRow = (row: string) =>
    read({ 'a.csv': lines('dose,fever,outcome,dx1,dx2', '1,0,ill,Flu,Gout', row) }, settings)
  assert.deepEqual(
    (await withRow('2,1,well,Fever,Dose')).map(({ values }) => values[0]),
    [1, 2],
  )
  for (const header of ['fever,dose,outcome,dx1,dx2', 'outcome,fever,dose,dx1,dx2'])
    await assert.rejects(withRow(header), {
      code: 'DATA_NOT_ISOLATED',
      // Without the second header, its rows would be read with swapped columns.
      message:
        /lines 1 and 3 both look.*begins another table, save .* as a file of their own, .* name that folder/,
    })
})

test('a remedy that moves the data says to keep their ledger', async () => {
  const settings: Settings = { scales: { dose: [0, 1], fever: [0, 1] } }
  for (const [length, second, code] of [
    [2, 'fever,dose,outcome', 'DATA_NOT_ISOLATED'],
    [250, 'fever,dose,outcome', 'DATA_TABLE_BAD_ROW'],
    [250, 'fever,amount,outcome', 'DATA_TABLE_BAD_ROW'],
  ] as const) {
    const rows = Array.from({ length }, (_, i) => `${i},1,ill`)
    await assert.rejects(read({ 'a.csv': lines('dose,fever,outcome', rows, second, rows) }, settings), {
      code,
      message: /name that folder as the data\..* --ledger FILE, or they get a fresh privacy budget\./,
    })
  }
})

test('marked samples keep their side, and marked beside unmarked ones are refused', async () => {
  const sidesOf = async (files: Files) =>
    (await read(files, { holdout: 0.9 })).map(({ side, values }) => `${side} ${values[0]}`)
  const [one, two] = [lines('dose,outcome', '1,ill'), lines('dose,outcome', '2,well')]
  for (const files of [
    { 'train.csv': one, 'test.csv': two },
    { 'a.csv': lines('dose,outcome,split', '1,ill,train', '2,well,test') },
    { 'a.csv': lines('dose,outcome,is_test', '1,ill,', '2,well,1') },
  ])
    assert.deepEqual(await sidesOf(files), ['train 1', 'test 2'])
  for (const [files, message] of [
    [{ 'a.csv': one, 'test.csv': two }, /not marked for training/],
    [{ 'train.csv': one }, /none for testing/],
    [{ 'a.csv': lines('dose,outcome,is_test', '1,ill,0') }, /data.holdout to 0.*remove the column.*is_test/],
    [{ 'test.csv': two }, /all its samples are marked for testing/],
    [{ 'a.csv': lines('dose,outcome,cohort', '1,ill,train', '2,well,test') }, /Rename it to split/],
  ] as const)
    await assert.rejects(sidesOf(files), { code: 'DATA_NOT_ISOLATED', message })
})

test('findings quote no cell, patient or file of a record, although they do for their owner', async () => {
  const rows = [
    'secret1,secret2,secret3,ill,train',
    'secret1,5,east,secret4,test',
    'p,5 mg,Secret3,secret4,train',
    'q,7,east,well,train',
  ]
  const picture = await greyPicture(200)
  for (const [files, settings] of [
    [
      { 'secret5.csv': lines('secret6', 'patient,dose,ward,outcome,split', rows), 'secret7.pdf': '' },
      { ...table, group: 'patient', levels: { ward: ['east'] } },
    ],
    [{ 'a.jsonl': lines('{"dose":1,"outcome":"ill","secret":null}', '{"dose":2,"outcome":"well"}') }, table],
    [{ 'ill/secret.png': 'damaged', 'secret/a.png': picture, 'well/b.png': picture }, pictures],
  ] as const satisfies [Files, Settings][]) {
    assert.match(await logged(files, settings, false), /secret/)
    const log = await logged(files, settings)
    assert.doesNotMatch(log, /secret/i)
    assert.match(log, /\d/)
  }
})

test('errors quote none either, in their message, their problem or their cause', async () => {
  const picture = await greyPicture(200)
  for (const [files, settings, message] of [
    [{ 'secret.csv': lines('dose,outcome', '1,ill,secret') }, table, /DATA_TABLE_BAD_ROW.*line 2/],
    [
      { 'secret.csv': lines('dose,outcome', '1,"secret', '2,b"') },
      table,
      /DATA_NOT_ISOLATED.*quote in line 2/,
    ],
    [{ 'a.jsonl': lines('{"dose":1,"outcome":"ill"}', 'secret') }, table, /DATA_TABLE_BAD_ROW.*line 2/],
    [{ 'a.jsonl': lines('{"secret":1}') }, table, /DATA_COLUMN_MISSING.*"outcome"/],
    [{ 'secret.dcm': '' }, pictures, /DATA_MISSING.*DICOM/],
    [{ 'secret.png': picture }, pictures, /DATA_BAD_PICTURES/],
  ] as const satisfies [Files, Settings, RegExp][]) {
    const error = await readPrivately(await save(files), settings).then(
      () => assert.fail(`${message}`),
      (cause) => cause,
    )
    assert.match(error.message, message)
    assert.doesNotMatch(inspect(error, { depth: 9 }), /secret/)
  }
  const source = await save({ 'ill/secret.png': picture, 'well/b.png': picture })
  const samples = await openSamples({ source, samples: pictures, facts: emptySummary, heldOutKey: 'key' })
  await samples.close()
  await rm(join(source, 'ill'), { recursive: true })
  await assert.rejects(
    samples.train.read([0]),
    (error) => /DATA_UNREADABLE/.test(`${error}`) && !/secret/.test(inspect(error)),
  )
})

test('a target that the loss cannot use is not quoted', async () => {
  const source = await save({
    'x.npy': floatArray([1, 2], [0, 0]),
    'label.npy': floatArray([1, 2], [0, 4711]),
  })
  const given = { kind: 'arrays', classes: ['a', 'b'], holdout: 0 } satisfies Settings
  const { train, settings, close } = await openSamples({
    source,
    samples: given,
    facts: emptySummary,
    heldOutKey: 'key',
  })
  const task = {
    samples: await train.read([0]),
    output: [1, 2],
    target: train.target ?? assert.fail(),
    settings,
  }
  await close()
  assert.throws(
    () => chooseLoss({ ...task, given: { kind: 'bce-logits' }, activation: undefined }),
    /targets have other values\. Store/,
  )
})
