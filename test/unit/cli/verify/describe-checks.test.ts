import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeChecks } from '../../../../src/cli/verify/describe-checks.ts'
import { type Journal, noteCheck } from '../../../../src/results/record/journal.ts'

test('the card clears only a member that was checked, and keeps earlier findings', () => {
  const journal: Journal = {
    roster: '',
    scripts: [],
    members: [],
    reported: { fixed: ['FINDING_EXCHANGED'] },
  }
  noteCheck(journal, 'fixed', { codes: [], isChecked: true })
  noteCheck(journal, 'gone', { codes: ['FINDING_UNITS'], isChecked: false })
  noteCheck(journal, 'old', { codes: [] })
  noteCheck(journal, 'sound', { codes: [], isChecked: true })
  noteCheck(journal, 'zeros', { codes: [], isChecked: false })
  assert.deepEqual(
    describeChecks(journal, ['fixed', 'old', 'silent', 'sound', 'zeros'], String).slice(0, -1),
    [
      'fixed: in earlier rounds, the labels of two of its classes look swapped. At the end, no finding.',
      'gone: one of its columns may have another unit; labels not checked.',
      'old: unknown, because medoid 0.4.0 does not record whether the check could run.',
      'silent: unknown, because no published check is available.',
      'sound: no finding.',
      'zeros: labels not checked.',
    ],
  )
})

test('invented codes cannot fill the journal', () => {
  const journal: Journal = { roster: '', scripts: [], members: [] }
  for (let i = 0; i < 100; i++) noteCheck(journal, 'liar', { codes: [`${i}`] })
  assert.equal(journal.everReported?.liar?.length, 32)
})
