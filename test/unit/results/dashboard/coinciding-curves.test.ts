import assert from 'node:assert/strict'
import { test } from 'node:test'
import { groupCoinciding } from '../../../../src/results/dashboard/coinciding-curves.ts'

test('curves are grouped if they hide each other, but not if they part once or a value is not finite', () => {
  const values = {
    own: [0.1, 0.5, 0.9],
    close: [0.1, 0.505, 0.9],
    behind: [0.1, 0.5],
    apart: [0.1, 0.6, 0.9],
    new: [0.1],
    broken: [0.1, 0.5],
  }
  const curves = Object.entries(values).map(([label, all]) => ({
    label,
    points: all.map((accuracy, step) => ({ step, figures: { accuracy } })),
    notFiniteSteps: label === 'broken' ? [2] : [],
  }))
  assert.deepEqual(
    groupCoinciding(curves, 'accuracy', (value) => value).map((group) => group.map(({ label }) => label)),
    [['own', 'close', 'behind'], ['apart'], ['new'], ['broken']],
  )
})
