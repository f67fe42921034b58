import assert from 'node:assert/strict'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, test } from 'node:test'
import sharp from 'sharp'
import { checkData, renderDataReport } from '../../../src/data/check-data.ts'
import { type DataSettings, dataSettings } from '../../../src/data/data-settings.ts'
import { encodeNpyHeader } from '../../../src/data/formats/npy.ts'
import { openLocalData } from '../../../src/data/open-data.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-check-'))
after(() => rm(directory, { recursive: true }))

const check = (settings: Partial<DataSettings>, path = directory) =>
  checkData(dataSettings.parse({ kind: 'table', ...settings }), path)

test('a table is reported with its classes, what is missing, odd, too much, and duplicated', async () => {
  const rows = Array.from(
    { length: 100 },
    (_, i) => `${i},${i % 50},note number ${i} ${'x'.repeat(300)},${i < 95 ? 'a' : 'b'}`,
  )
  rows[3] = ',7,,a'
  rows[4] = '4,many,,a'
  rows[5] = rows[4]
  await writeFile(join(directory, 'train.csv'), ['id,age,note,label', ...rows].join('\n'))
  await writeFile(join(directory, 'test.csv'), ['id,age,note,label', rows[4], '1,1,,c'].join('\n'))
  const report = await check({ classes: ['a', 'b', 'd'] })
  assert.deepEqual(report.train, {
    samples: 100,
    classes: [
      { name: 'a', samples: 95 },
      { name: 'b', samples: 5 },
    ],
  })
  const found = report.findings.map(({ text }) => text).join('\n')
  for (const expected of [
    /"id" is missing in 1 of 100 training rows, and replaced by the mean/,
    /"age" is not a number in 2 of 100 training rows/,
    /"note" is left out/,
    /no training samples of d/,
    /no test samples of b/,
    /One class has 95\.0 %/,
    /1 training samples occur more than once/,
    /1 test samples are among the training samples/,
  ])
    assert.match(found, expected)
  assert.ok(report.findings.every(({ level }) => level === 'warning'))
  assert.deepEqual(JSON.parse(JSON.stringify(report)), report)
  const text = renderDataReport(report)
  assert.match(text, /100 samples to train on, 2 to test on\n {2}a {10,}95 {3}95\.0 %/)
})

test('data that cannot be trained on are an error, whether the file, a column or the classes are wrong', async () => {
  const levels = async (settings: Partial<DataSettings>, path?: string) => {
    const [first] = (await check(settings, path)).findings
    return `${first?.level}: ${first?.text}`
  }
  assert.match(await levels({}, join(directory, 'absent')), /^error: DATA_UNREADABLE/)
  assert.match(await levels({ target: 'salary' }), /^error: DATA_COLUMN_MISSING/)
  assert.match(await levels({ classes: ['x', 'y'] }), /^error: None of the swarm's classes/)
  assert.match(await levels({ target: 'note' }), /^error: "note" has too many/)
  assert.match(await levels({ kind: 'images' }), /^error: DATA_MISSING.*has a table.*task.data: own/)
})

test('the first reading reports 12-bit scans in 16-bit files as nearly black', async () => {
  const reportOn = async (value: number) => {
    const folder = await mkdtemp(join(directory, '.scans-'))
    await mkdir(join(folder, 'healthy'))
    await sharp(new Uint16Array(16).fill(value), { raw: { width: 4, height: 4, channels: 1 } })
      .toColourspace('grey16')
      .toFile(join(folder, 'healthy', 'scan.png'))
    return renderDataReport(await check({ kind: 'images', reading: 1 }, folder))
  }
  assert.match(await reportOn(4095), /nearly black/)
  assert.doesNotMatch(await reportOn(65_535), /nearly black/)
})

test('patient ids are left out, and are not in the summary that other members receive', async () => {
  const file = join(directory, '.patients.csv')
  const rows = Array.from({ length: 30 }, (_, i) => `P-${i},ward ${i % 3},${i % 2}`)
  await writeFile(file, ['patient,ward,label', ...rows].join('\n'))
  assert.match(renderDataReport(await check({}, file)), /"patient" is left out/)
  const data = await openLocalData(dataSettings.parse({ kind: 'table' }), file)
  await data.close()
  assert.deepEqual([...data.summary.terms.keys()], ['ward', 'label'])
})

test('no kind of test data is trained on in silence', async () => {
  const table = 'age,label\n1,a\n2,b\n'
  const picture = await sharp({ create: { width: 2, height: 2, channels: 3, background: 'white' } })
    .png()
    .toBuffer()
  const array = (...shape: number[]) =>
    Buffer.concat([encodeNpyHeader('<i4', shape), Buffer.alloc(8 * (shape[1] ?? 1))])
  const cases: [DataSettings['kind'], string, Record<string, string | Buffer>][] = [
    ['table', 'a', { 'a/test.csv': table, 'a/README.md': '' }],
    ['table', 'b/holdout.csv', { 'b/holdout.csv': 'age,label\n1,a\n,a\n' }],
    ['table', 'external_validation', { 'external_validation/rows.csv': table }],
    ['table', 'c', { 'c/rows.csv': 'age,label,split\n1,a,test\n2,b,test\n' }],
    ['text', 'd', { 'd/test/1.txt': 'words '.repeat(99) }],
    ['images', 'e', { 'e/val/cat/1.png': picture, 'e/val/dog/2.png': picture }],
    [
      'images',
      'f',
      { 'f/1.png': picture, 'f/2.png': picture, 'f/test.csv': 'file,label\n1.png,a\n2.png,b\n' },
    ],
    ['arrays', 'g', { 'g/test/x.npy': array(2, 3), 'g/test/y.npy': array(2) }],
  ]
  for (const [kind, path, files] of cases) {
    for (const [name, content] of Object.entries(files)) {
      await mkdir(dirname(join(directory, name)), { recursive: true })
      await writeFile(join(directory, name), content)
    }
    const said = async (holdout: number) =>
      JSON.stringify(await checkData({ ...dataSettings.parse({ kind }), holdout }, join(directory, path)))
    assert.match(await said(0.1), /as test data, and they are trained on/)
    assert.doesNotMatch(await said(1), /trained on|training rows|cannot learn/)
  }
  await writeFile(join(directory, 'c/heartTest.csv'), 'age,label,split\n3,a,test\n')
  const ofFirstReading = await checkData(
    dataSettings.parse({ kind: 'table', reading: 1 }),
    join(directory, 'c'),
  )
  assert.match(JSON.stringify(ofFirstReading), /trained on, although .*heartTest/)
})

test('a name that takes most samples away from training is pointed out', async () => {
  const path = join(directory, 'ward')
  await mkdir(path)
  await writeFile(join(path, 'blood_tests.csv'), 'age,label\n1,a\n2,b\n3,a\n')
  await writeFile(join(path, 'extra.csv'), 'age,label\n4,a\n5,b\n')
  assert.match(renderDataReport(await check({}, path)), /warning: Most samples .*: blood_tests\.csv\./)
})
