import assert from 'node:assert/strict'
import { readFile, symlink } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { test } from 'node:test'
import { dataSettings } from '../../../../src/data/data-settings.ts'
import { findPictures, type PictureFiles } from '../../../../src/data/kinds/picture-files.ts'
import { type Files, readSaved, type Settings, save } from '../saved-files.ts'

const png = await readFile(new URL('../../../fixtures/data/pictures/red/a.png', import.meta.url))
const pictures = (names: string): Files =>
  Object.fromEntries(names.split(' ').map((name) => [`${name}.png`, png]))
const small = { kind: 'images', height: 1, width: 1, target: 'label' } as const

/** Returns the pictures of each part as `file:class`. */
async function found(files: Files | string, settings: Settings = {}) {
  const root = typeof files === 'string' ? files : await save(files)
  const { train, test, findings } = await findPictures(root, dataSettings.parse(settings), {})
  const listed = (part?: PictureFiles) =>
    part?.files.map((file, i) => `${relative(root, file).slice(0, -4)}:${part.labels[i]}`).join(' ')
  return { parts: [listed(train), listed(test)], said: findings.map(({ text }) => text).join('\n') }
}

test('folders of training and test data are no classes, at any depth', async () => {
  for (const [train, test] of [
    ['Training/a/1:a Training/b/1:b', 'Testing/a/2:a'],
    ['set/seg_train/a/1:a set/seg_train/b/1:b', 'set/seg_test/a/2:a'],
    ['a/train/1:a b/train/1:b', 'a/test/2:a'],
    ['protest/1:protest valve/1:valve', 'val/valve/2:valve'],
    ['all/a/1:a all/b/1:b', undefined],
    ['bus/1:bus train/1:train', undefined],
    ['bus/1:bus train/1:train', 'test/train/2:train'],
    ['train/bus/1:bus train/train/1:train', 'test/train/2:train'],
    ['bus/x/1:bus train_station/y/1:train_station', undefined],
    ['train/a/1:a', undefined],
    ['mask/1:mask no_mask/1:no_mask', undefined],
  ]) {
    const names = `${train} ${test ?? ''}`.trim().replaceAll(/:\w+/g, '')
    assert.deepEqual(await found(pictures(names)), { parts: [train, test], said: '' })
  }
})

test('a class may have the name of test data if data.classes lists it', async () => {
  const files = pictures('invalid/1 valid/1')
  await assert.rejects(found(files), { code: 'DATA_BAD_PICTURES', message: /data\.classes/ })
  assert.deepEqual((await found(files, { classes: ['valid', 'invalid'] })).parts, [
    'invalid/1:invalid valid/1:valid',
    undefined,
  ])
})

test('folders of patients around the classes are reported, and data.classes decides', async () => {
  const files = pictures('p1/a/1 p1/b/1 p2/a/1')
  assert.match((await found(files)).said, /outer folders \(p1, p2\).*\(a, b\).*data\.classes/)
  assert.deepEqual(await found(files, { classes: ['a', 'b'] }), {
    parts: ['p1/a/1:a p1/b/1:b p2/a/1:a', undefined],
    said: '',
  })
})

test('masks are no samples', async () => {
  for (const [names, train] of [
    ['a/images/1 a/masks/1 b/images/1 b/masks/1', 'a/images/1:a b/images/1:b'],
    ['a/1 a/1_mask b/1 b/1_mask_2', 'a/1:a b/1:b'],
  ] as const) {
    const { parts, said } = await found(pictures(names))
    assert.deepEqual(parts, [train, undefined])
    assert.match(said, /^2 images look like masks/)
  }
  await assert.rejects(found(pictures('images/1 masks/1')), {
    code: 'DATA_BAD_PICTURES',
    message: /segmentation/,
  })
})

test('pictures in a test folder are never trained on, whichever table lists them', async () => {
  const files = pictures('train/1 train/2 test/1')
  const right = ['train/1:a train/2:b', 'test/1:b']
  assert.deepEqual(
    (await found({ ...files, 'all.csv': 'file,label\ntrain/1.png,a\ntrain/2.png,b\ntest/1.png,b' })).parts,
    right,
  )
  const own = { 'train/labels.csv': 'file,label\n1.png,a\n2.png,b', 'test/labels.csv': 'file,label\n1.png,b' }
  assert.deepEqual((await found({ ...files, ...own })).parts, right)
  const mixed = { ...pictures('train/a/1 train/b/2 test/3'), 'test/labels.csv': 'file,label\n3.png,b' }
  assert.deepEqual((await found(mixed)).parts, ['train/a/1:a train/b/2:b', 'test/3:b'])
  const split = { ...pictures('1 2'), 'all.csv': 'file,label,split\n1.png,a,test\n2.png,b,train' }
  assert.deepEqual((await found(split)).parts, ['2:b', '1:a'])
})

test('a table finds pictures in any spelling, and the pictures that it does not list are named', async () => {
  const table =
    'Scans of 2024\nFile;LABEL\nBÉNIN.PNG;None\nC:\\export\\two.png;Mild\nthree.png;\nother/four.png;Mild'
  const { parts, said } = await found({ ...pictures('be\u0301nin two three more/four'), 'a.csv': table })
  assert.deepEqual(parts, ['be\u0301nin:None two:Mild', undefined])
  assert.match(said, /"label" is missing in 1 rows/)
  assert.match(said, /1 images are left out, because no table lists them: \S*four\.png/)
})

test('a table about something else does not keep the folders from being the classes', async () => {
  const { parts, said } = await found({ ...pictures('a/x b/y'), 'scanners.csv': 'name,year\nAlto,2020' })
  assert.deepEqual(parts, ['a/x:a b/y:b', undefined])
  assert.match(said, /tables are left out.*scanners\.csv/)
})

test('a text file lists pictures if it has the column of classes, and is named otherwise', async () => {
  const files = { ...pictures('1 2'), 'labels.txt': 'file label\n1.png a\n2.png b\n', 'notes.txt': 'Scans' }
  const { classes, said } = await readSaved(files, small)
  assert.deepEqual(classes, { a: 1, b: 1 })
  assert.match(said, /other extensions: notes\.txt\. /)
})

test('the folder of a class may be a symbolic link', async () => {
  const root = await save(pictures('a/1'))
  await symlink(await save(pictures('2')), join(root, 'b'))
  assert.deepEqual((await found(root)).parts, ['a/1:a b/2:b', undefined])
})

test('the spellings of a class count as one, in the training and the test pictures', async () => {
  const { classes, test } = await readSaved(pictures('train/Be\u0301nin/1 train/other/1 test/BÉNIN/2'), small)
  assert.deepEqual([classes, test.map((row) => row.at(-1))], [{ Bénin: 1, other: 1 }, ['Bénin']])
})

test('added pictures move none, and data.group keeps the pictures of a patient together', async () => {
  const folders = (count: number, each: string[]) =>
    pictures(Array.from({ length: count }, (_, i) => each.map((name) => `c${i}/${name}`).join(' ')).join(' '))
  const tested = async (files: Files, settings: Settings) =>
    (await readSaved(files, { ...small, holdout: 0.3, ...settings })).test.map((row) => `${row.at(-1)}`)
  const before = await tested(folders(12, ['1']), {})
  assert.ok(before.length > 0)
  assert.deepEqual(
    (await tested(folders(20, ['1']), {})).filter((name) => Number(name.slice(1)) < 12),
    before,
  )
  const patients = Array.from({ length: 10 }, (_, i) => `p${i}/1`)
  const grouped = await tested(folders(3, patients), { group: 'folder' })
  const counts = [...Map.groupBy(grouped, String).values()].map(({ length }) => length)
  assert.deepEqual(counts, new Array(3).fill(grouped.length / 3))
})

test('a column of row numbers is not taken for the names of 0.png and 1.png', async () => {
  const { parts } = await found({ ...pictures('0 1'), 'a.csv': 'index,file,label\n0,1.png,b\n1,0.png,a' })
  assert.deepEqual(parts[0]?.split(' ').sort(), ['0:a', '1:b'])
})

test('a table of pictures reports the columns and values that may mark test data, as other tables do', async () => {
  const marked = (column: string, [a, b, c]: readonly string[]) =>
    found({ ...pictures('1 2 3'), 'a.csv': `file,label,${column}\n1.png,a,${a}\n2.png,b,${b}\n3.png,a,${c}` })
  for (const [column, values, tested, warning] of [
    ['split', ['train', 'test', 'excluded'], '2:b', /^In "split", "excluded" names neither/],
    ['split', ['train', 'test', ''], '2:b', /^In "split", an empty cell names neither/],
    ['is_train', ['1', '0', 'later'], '2:b', /"later" names neither.*\n"is_train" says which rows/],
    ['is_valid', ['False', 'True', 'False'], undefined, /^"is_valid" is not used.*train and test/],
    ['test', ['0', '1', '0'], undefined, /^"test" is not used/],
    ['holdout', ['no', 'yes', 'no'], undefined, /^"holdout" is not used/],
  ] as const) {
    const { parts, said } = await marked(column, values)
    assert.equal(parts[1], tested, column)
    assert.match(said, warning)
  }
})

test('a training picture whose name speaks of testing is named', async () => {
  assert.match((await found(pictures('a/1 a/test_1 b/1'))).said, /suggest test data: a\/test_1\.png\./)
})

test('a picture with several rows counts once, for testing if a row says so, and not with two classes', async () => {
  const table = 'file,label,split\n1,a,train\n1,A,test\n2,a,train\n2,b,train\n3,b,train\n3,b,train'
  const { parts, said } = await found({ ...pictures('1 2 3'), 'a.csv': table })
  assert.deepEqual(parts, ['3:b', '1:A'])
  assert.match(
    said,
    /^2 images are listed more than once.*\n1 images are left out.*different classes: \S*2\.png/,
  )
})

test('a table of pictures with several for each patient asks for data.group', async () => {
  const names = Array.from({ length: 24 }, (_, i) => `scan${i}`)
  const table = `file,patient_id,label\n${names.map((name, i) => `${name},P${i % 12},${i % 2}`).join('\n')}`
  const files = { ...pictures(names.join(' ')), 'a.csv': table }
  assert.match((await found(files)).said, /"patient_id" repeats .* data\.group/)
  assert.equal((await found(files, { group: 'patient_id' })).said, '')
})
