import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runNumberSchema } from '../../../src/study/history.ts'

test('a founder has at most 2,000 run numbers, as docs/threat-model.md says', () => {
  const accepted = [0, 1, 2000, 2001].filter((number) => runNumberSchema.safeParse(number).success)
  assert.deepEqual(accepted, [1, 2000])
})
