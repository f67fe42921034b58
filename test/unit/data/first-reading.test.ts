/** The expected values are those that the release f7370257 gives for the same files. */
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { test } from 'node:test'
import { readSaved } from './saved-files.ts'

test('reading 1 keeps every spelling, the row index, and its own decimal marks and test names', async () => {
  const files = {
    'a.csv': ';dose;ward;outcome\n0;3.900;east;1\n1;2,5;East;1.0\n2;4;None;None\n3;1;<5;1\n',
    'testing.csv': ';dose;ward;extra;outcome\n4;2;east;7;1.0\n',
    'b.jsonl': '{"outcome": 1}',
  }
  const { train, test } = await readSaved(files, { reading: 1 })
  assert.deepEqual(train, [
    [0, 3.9, 3, '1'],
    [1, 2.5, 2, '1.0'],
    [3, 1, 1, '1'],
    [4, 2, 3, '1.0'],
  ])
  assert.deepEqual(test, [])
})

test('reading 1 holds out the rows of its shuffle', async () => {
  const rows = Array.from({ length: 30 }, (_, i) => `${i},${i % 2}`)
  const { test } = await readSaved({ 'a.csv': `x,outcome\n${rows.join('\n')}` }, { reading: 1, holdout: 0.1 })
  assert.deepEqual(
    test.map(([x]) => x),
    [9, 21, 25],
  )
})

test('reading 1 takes Training and Testing for classes', async () => {
  const png = await readFile(new URL('../../fixtures/data/pictures/red/a.png', import.meta.url))
  const files = { 'Training/a/1.png': png, 'Testing/a/1.png': png }
  assert.deepEqual((await readSaved(files, { reading: 1, kind: 'images' })).classes, {
    Testing: 1,
    Training: 1,
  })
})
