import assert from 'node:assert/strict'
import { test } from 'node:test'
import { splitWarning } from '../../../../src/results/dashboard/split-warning.ts'

test("a warning's headline ends at its first full stop or colon, but not within or right after a name", () => {
  const cases = [
    [
      'St. Mary got no weight. This accuses nobody: ask.',
      'St. Mary got no weight.',
      'This accuses nobody: ask.',
    ],
    ['St. Mary: The masks look empty: all are 0.', 'St. Mary: The masks look empty.', 'All are 0.'],
    ['Bonn has an AUC of 0.5.', 'Bonn has an AUC of 0.5.', ''],
  ] as const
  for (const [text, headline, details] of cases)
    assert.deepEqual(splitWarning(text, ['Bonn', 'St. Mary']), { headline, details })
})
