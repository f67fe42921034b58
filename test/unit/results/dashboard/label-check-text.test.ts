import assert from 'node:assert/strict'
import { test } from 'node:test'
import { labelCheckText, uncheckedLabelLines } from '../../../../src/results/dashboard/label-check-text.ts'

test('unchecked labels get a remark only if the check has seen class labels', () => {
  const states = ['checked', 'not-run', 'no-labels', 'one-class', 'few-samples', 'inconclusive'] as const
  const lines = uncheckedLabelLines(states.map((labelCheck) => ({ name: labelCheck, labelCheck })))
  assert.deepEqual(
    lines.map((line) => /^The labels of (\S+) were not checked/.exec(line)?.[1]),
    ['one-class', 'few-samples', 'inconclusive'],
  )
})

test('the texts that regressions and built-in models get blame no client', () => {
  for (const state of ['not-run', 'no-labels'] as const) assert.doesNotMatch(labelCheckText(state), /client/)
  assert.match(labelCheckText('no-labels'), /normal for a regression/)
})
