import assert from 'node:assert/strict'
import { test } from 'node:test'
import { uncheckedLabelLines } from '../../../src/dashboard/label-check-text.ts'

test('unchecked labels get a remark only if the check has seen class labels', () => {
  const states = ['checked', 'not-run', 'no-labels', 'one-class', 'few-samples', 'inconclusive'] as const
  const lines = uncheckedLabelLines(states.map((labelCheck) => ({ name: labelCheck, labelCheck })))
  assert.deepEqual(
    lines.map((line) => /^The labels of (\S+) were not checked/.exec(line)?.[1]),
    ['one-class', 'few-samples', 'inconclusive'],
  )
})
