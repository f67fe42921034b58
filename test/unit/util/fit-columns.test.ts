import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fitColumns } from '../../../src/util/fit-columns.ts'
import { alignColumns } from '../../../src/util/format.ts'

const widthOf = (lines: readonly string[]): number => Math.max(...lines.map(({ length }) => length))

test('a table of 100 characters stays as it is', () => {
  const rows = [
    ['peer', 'role'],
    ['1', 'x'.repeat(94)],
  ]
  assert.deepEqual(fitColumns(rows), alignColumns(rows))
  assert.deepEqual(fitColumns([]), [])
})

test('a long cell continues below, and keeps its text', () => {
  for (const cell of ['scale=10,'.repeat(20), 'x'.repeat(300)]) {
    const lines = fitColumns([
      ['peer', 'role'],
      ['1', cell],
    ])
    assert.ok(widthOf(lines) <= 100)
    assert.equal(lines.slice(1).join('').replaceAll(' ', ''), `1${cell}`)
  }
})

test('further columns continue in tables that repeat the keys', () => {
  const titles = Array.from({ length: 20 }, (_, i) => `metric-${i}`)
  const lines = fitColumns(
    [
      ['arm', 'label', ...titles],
      ['1', 'median', ...titles.map(() => '0.5')],
    ],
    { keys: 2, indent: 10 },
  )
  const text = lines.join('\n')

  assert.ok(widthOf(lines) <= 90)
  assert.deepEqual(text.match(/metric-\d+/g), titles)
  for (const table of text.split('\n\n')) assert.match(table, /^arm +label .*\n1 +median +0\.5/)
})
