import assert from 'node:assert/strict'
import { test } from 'node:test'
import { uncheckedLabelLines } from '../../src/page/label-check-text.ts'

test('only Python scripts are advised to return labels and scores', () => {
  const [line = ''] = uncheckedLabelLines([{ name: 'Geneva', labelCheck: 'no-labels' }])
  assert.match(line, /Python script can return them.*JavaScript client has no label check/)
})
