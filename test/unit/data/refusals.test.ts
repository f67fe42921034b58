/** Data that would train, but give a wrong result or send patients' names, are refused before a member joins. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkData, reportData } from '../../../src/data/check-data.ts'
import { encodeNpyHeader } from '../../../src/data/formats/npy.ts'
import { openLocalData } from '../../../src/data/open-data.ts'
import { identifiesPersons } from '../../../src/data/tables/id-columns.ts'
import { type Files, readSaved, type Settings, save, tableSettings } from './saved-files.ts'

/** A table with the columns x and outcome, after one of the caller's. */
function table(column: string, cell: (row: number) => string | number, rows = 120): string {
  const lines = Array.from(
    { length: rows },
    (_, row) => `${cell(row)},${row / 4},${row % 2 ? 'ill' : 'well'}`,
  )
  return [`${column},x,outcome`, ...lines].join('\n')
}

async function errorsOf(files: Files, given: Settings = {}, isolated = false): Promise<string> {
  const { findings } = await checkData(tableSettings({ holdout: 0.3, ...given }), await save(files), {
    isolated,
  })
  return findings.flatMap(({ level, text }) => (level === 'error' ? text : [])).join('\n')
}

const visits = (column = 'patient_id') => ({ 'a.csv': table(column, (row) => row % 30) })

test('several rows of one patient are refused until data.group is set', async () => {
  for (const column of [
    'patient_id',
    'PatientID',
    'Subject',
    'MRN',
    'USUBJID',
    'Patient No.',
    'patient_ref',
    'subj',
    'id_paciente',
    'client_name',
  ])
    assert.match(await errorsOf(visits(column)), /repeats its values.* set data\.group to/, column)
  assert.match(await errorsOf(visits(), { inputs: ['x'] }), /"patient_id" repeats its values/)
  assert.match(await errorsOf({ 'a.csv': table('patient', (row) => `P${row % 4}`) }), /repeats its values/)
  const lateRepeats = table('patient_id', (row) => Math.min(row, 1500), 1600)
  assert.match(await errorsOf({ 'a.csv': lateRepeats }), /repeats its values/)

  assert.equal(await errorsOf(visits(), { group: 'patient_id' }), '')
  assert.equal(await errorsOf(visits(), { group: 'none' }), '')
  assert.equal(await errorsOf({ 'a.csv': table('patient_id', (row) => row) }), '')
  assert.equal(await errorsOf({ 'a.csv': table('patient', (row) => (row % 3 ? 'yes' : 'no')) }), '')
})

test('a column such as id or record_id is refused only if it repeats within a file', async () => {
  for (const column of [
    'id',
    'record_id',
    'Study ID',
    'hadm_id',
    'patientunitstayid',
    'SEQN',
    'user_id',
    'icustay_id',
    'AnimalID',
  ])
    assert.match(await errorsOf(visits(column)), /repeats its values.* set data\.group to/, column)

  const numbered = table('id', (row) => row)
  assert.equal(await errorsOf({ 'a.csv': numbered, 'b.csv': numbered, 'test.csv': numbered }), '')
  assert.equal(await errorsOf({ 'a.csv': table('study_id', (row) => row % 4) }), '')
})

test('with test data, only a patient on both sides is refused', async () => {
  const withTest = (first: number) => ({
    'train.csv': table('patient_id', (row) => row % 30),
    'test.csv': table('patient_id', (row) => first + row),
  })
  assert.match(await errorsOf(withTest(29)), /share values of "patient_id"/)
  assert.equal(await errorsOf(withTest(30)), '')
})

test('a private swarm refuses a column such as patient_id even if no value repeats', async () => {
  const files = { 'a.csv': table('patient_id', (row) => row) }
  const facts: Settings = { classes: ['ill', 'well'], scales: { x: [15, 9] } }
  assert.match(await errorsOf(files, facts, true), /epsilon would hold for each row/)
  for (const group of ['patient_id', 'none'])
    assert.equal(await errorsOf(files, { ...facts, group }, true), '')
})

test('a private swarm refuses a column such as id as soon as one value repeats, in any training file', async () => {
  const facts: Settings = { classes: ['ill', 'well'], scales: { x: [15, 9] } }
  const numbered = table('id', (row) => row)
  for (const files of [
    visits('id'),
    visits('record_id'),
    { 'a.csv': table('id', (row) => Math.min(row, 118)) },
    { '2023.csv': numbered, '2024.csv': numbered },
  ]) {
    assert.match(await errorsOf(files, facts, true), /epsilon would hold for each row.* set data\.group to "/)
    assert.equal(await errorsOf(files, { ...facts, group: 'none' }, true), '')
  }
  for (const files of [
    { 'a.csv': numbered },
    { 'train.csv': numbered, 'test.csv': numbered },
    { 'a.csv': table('study_id', (row) => row % 4) },
  ])
    assert.equal(await errorsOf(files, facts, true), '')
})

test('repeated names are refused too, with the advice to group by a number', async () => {
  const named = (columns: string, rowsOfEach: number) => ({
    'a.csv': table(columns, (row) => {
      const patient = Math.floor(row / rowsOfEach)
      return `H${patient},Meier ${patient}`
    }),
  })
  const facts: Settings = { classes: ['ill', 'well'], scales: { x: [15, 9] } }
  for (const [columns, advice] of [
    ['pt,Name', /set data\.group to the column of patient ids, which may be "pt"/],
    ['hosp_no,pt_name', /set data\.group to the column of patient ids, which may be "hosp_no"/],
    ['code_word,E-Mail', /set data\.group to the column of patient ids\./],
    ['patient_name,patient_id', /set data\.group to "patient_id"/],
  ] as const) {
    assert.match(await errorsOf(named(columns, 3)), advice)
    assert.match(await errorsOf(named(columns, 1), facts, true), advice)
    assert.equal(await errorsOf(named(columns, 1)), '')
  }
  assert.equal(await errorsOf(named('pt,Name', 3), { group: 'pt' }), '')
})

test("patients' names are in no summary, and cannot be made an input", async () => {
  for (const column of [
    'patient',
    'Patient Name',
    'last_name',
    'name',
    'lname',
    'Prénom',
    'E-Mail',
    'home_address',
  ]) {
    const files = { 'a.csv': table(column, (row) => `Meier ${'ABCDEFGH'[row % 8]}`) }
    const { data, said } = await readSaved(files, { group: 'none' })
    assert.deepEqual([...data.summary.terms.keys()], ['outcome'])
    assert.match(said, /is left out: it seems to identify patients/)
    for (const listed of [{ inputs: [column] }, { categories: [column] }, { levels: { [column]: ['a'] } }])
      assert.match(await errorsOf(files, { group: 'none', ...listed }), /an input, but it seems to identify/)
  }
})

test('a column that only describes patients stays an input', () => {
  const columns =
    'patient_age number_inpatient inpatient patient_residence personality drug_name lipid client animal patient_frailty_index'
  assert.deepEqual(columns.split(' ').filter(identifiesPersons), [])
})

test('a value of a split column that names no part is refused', async () => {
  for (const values of [
    ['train', 'test', 'external'],
    ['train', 'external'],
    ['development', 'external'],
    ['train', 'test', ''],
  ]) {
    const files = { 'a.csv': table('split', (row) => `${values[row % values.length]}`) }
    assert.match(await errorsOf(files), /names neither training nor test data/, values.join())
  }
})

test('external rows beside training rows are refused in a column of any name', async () => {
  const files = { 'a.csv': table('cohort', (row) => (row % 3 ? 'train' : 'external')) }
  assert.match(await errorsOf(files), /"external" names neither/)
})

test('a patient of data.group in both training and test data is refused', async () => {
  const files = { 'train.csv': visits()['a.csv'], 'test.csv': table('patient_id', (row) => 29 + row) }
  assert.match(await errorsOf(files, { group: 'patient_id' }), /have both training and test samples/)
})

test('a file whose name only contains a word such as test is refused', async () => {
  const rows = table('y', (row) => row % 7)
  const errors = (names: string) => errorsOf(Object.fromEntries(names.split(' ').map((name) => [name, rows])))
  for (const names of [
    'visits.csv blood_tests.csv',
    'visits.csv tests.csv',
    'train.csv blood_tests.csv',
    'visits.csv stress_test.csv',
    'training.csv blood_test.csv',
    'visits.csv external.csv',
    'train/a.csv test/a.csv External/a.csv',
    'visits/a.csv test_results/a.csv',
  ])
    assert.match(await errors(names), /unclear whether some files are test data/, names)
  for (const names of [
    'visits.csv test.csv',
    'visits.csv test_2024.csv',
    'heart.csv heart_test.csv',
    'heartTrain.csv heartTest.csv',
    'train.csv external_test.csv',
    'visits.csv bern_holdout.csv',
    'visits.csv external_fixation.csv',
    'a/rows.csv Validation_Set/rows.csv',
  ])
    assert.equal(await errors(names), '', names)
})

test('a code for a missing value is refused, wherever it stands', async () => {
  const withCode = (code: string, rows: number) =>
    table('crp', (row) => (row === rows - 1 ? code : row / 100), rows)
  assert.match(await errorsOf({ 'a.csv': withCode('-999', 120) }), /"crp" has -999/)
  assert.match(await errorsOf({ 'a.csv': withCode('-999.0', 1500) }), /"crp" has -999/)
  assert.match(
    await errorsOf({ 'train.csv': withCode('1', 120), 'test.csv': withCode('9999', 120) }),
    /has 9999/,
  )
  for (const code of ['-888', '7777', '998', '999.9', '-32768'])
    assert.match(await errorsOf({ 'a.csv': withCode(code, 120) }), new RegExp(`"crp" has ${code},`))
  for (const measured of ['999.01', '999.901'])
    assert.equal(await errorsOf({ 'a.csv': withCode(measured, 120) }), '')
})

/** A column whose first `times` rows have -1. */
const withMinusOne = (times: number, value: (row: number) => string | number) => ({
  'a.csv': table('y', (row) => (row < times ? -1 : value(row))),
})

test('-1 is refused where a gap shows that it is a code', async () => {
  for (const [name, files] of Object.entries({
    age: withMinusOne(3, (row) => 18 + (row % 70)),
    height: withMinusOne(1, (row) => 150 + (row % 50)),
    creatinine: withMinusOne(3, (row) => (0.6 + (row % 30) / 10).toFixed(1)),
    answer: withMinusOne(12, (row) => 1 + (row % 5)),
  }))
    assert.match(await errorsOf(files), /"y" has -1, .* leave the cells empty/, name)
})

test('-1 stays a number where a scale or a measurement can reach it', async () => {
  for (const [name, files] of Object.entries({
    sign: withMinusOne(40, () => 1),
    trend: withMinusOne(40, (row) => row % 2),
    sedation: withMinusOne(40, (row) => row % 5),
    change: withMinusOne(20, (row) => (row % 9) - 3),
    frost: withMinusOne(2, (row) => 4 + (row % 25)),
    dioptres: withMinusOne(4, (row) => (row % 12) / 4),
    scaled: withMinusOne(60, (row) => [0.2, 0.6, 1][row % 3] ?? 0),
    logarithm: withMinusOne(60, (row) => Math.log2(1.5 + (row % 40))),
  }))
    assert.equal(await errorsOf(files), '', name)
})

test('a class that is a code for a missing value is refused', async () => {
  const withClasses = (...classes: (string | number)[]) => ({
    'a.csv': [
      'x,outcome',
      ...Array.from({ length: 60 }, (_, row) => `${row},${classes[row % classes.length]}`),
    ].join('\n'),
  })
  assert.match(await errorsOf(withClasses(0, 1, -999)), /"outcome" has the class -999/)
  assert.match(await errorsOf(withClasses(0, 1, -999), { classes: [-999, 0, 1] }), /has the class -999/)
  assert.match(await errorsOf(withClasses('ill', 'well', 99)), /has the class 99/)
  assert.equal(await errorsOf(withClasses(0, 1, -999), { classes: [0, 1] }), '')
  for (const classes of [
    [-1, 0, 1],
    [-1, 1],
    [1, 99],
    [10, 50, 99],
  ])
    assert.equal(await errorsOf(withClasses(...classes)), '', classes.join())
})

test('-999 in a column of an array is refused, unless the column reaches that far', async () => {
  const npy = (shape: number[], value: (i: number) => number) =>
    Buffer.concat([
      encodeNpyHeader('<f4', shape),
      new Uint8Array(Float32Array.from({ length: shape.reduce((a, b) => a * b) }, (_, i) => value(i)).buffer),
    ])
  const withCodeAt = (place: number) => ({
    'x.npy': npy([40, 2], (i) => (i === place ? -999 : i % 2 ? 20 + i : 100 * (i - 40))),
    'outcome.npy': npy([40], (i) => i % 2),
  })
  assert.match(await errorsOf(withCodeAt(7), { kind: 'arrays' }), /"x" has -999 in its column 1/)
  assert.equal(await errorsOf(withCodeAt(6), { kind: 'arrays' }), '')
})

test('a second header that renames every column is refused, but not a row of remarks', async () => {
  const rows = table('y', (row) => row % 7)
  for (const pasted of ['dose,weight,diagnosis\n1,2,ill', 'dose,x,outcome\n1,2,ill\ndose,x,outcome\n2,3,ill'])
    assert.match(await errorsOf({ 'a.csv': `${rows}\n${pasted}` }), /line 122 is a second header/)
  for (const remarks of ['pending,pending,ill', 'pending,refused,ill'])
    assert.equal(await errorsOf({ 'a.csv': `${rows}\n${remarks}\n1,2,ill` }), '')
})

test('a member that has been admitted goes on with a warning', async () => {
  const [path, settings] = [
    await save(visits()),
    tableSettings({ holdout: 0.3, inputs: ['patient_id', 'x'] }),
  ]
  const data = await openLocalData(settings, path)
  await data.close()
  const { findings } = await reportData(data, settings, path, { isAdmitted: true })
  assert.deepEqual(
    findings.map(({ level }) => level),
    ['warning', 'warning'],
  )
  assert.ok(data.summary.numbers.has('patient_id'))
})
