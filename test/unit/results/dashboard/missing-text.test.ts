import assert from 'node:assert/strict'
import { test } from 'node:test'
import { toleranceText } from '../../../../src/results/dashboard/attendance-text.ts'
import { missingNotes, missingSentences } from '../../../../src/results/dashboard/missing-text.ts'
import type { DaemonStatus } from '../../../../src/results/status/status.ts'

const notesOf = (status: Partial<DaemonStatus>) =>
  missingNotes({ swarm: { f: 1 }, unprovenRounds: 0, outsideProof: false, ...status } as DaemonStatus)

test('only a present shortage of members is urgent', () => {
  const urgencies = (status: Partial<DaemonStatus>) => notesOf(status).map(({ isUrgent }) => isUrgent)
  assert.deepEqual(urgencies({ quorum: { met: true, lapses: 0 } }), [])
  assert.deepEqual(urgencies({ quorum: { met: true, lapses: 1 }, unprovenRounds: 14 }), [false, false])
  assert.deepEqual(urgencies({ quorum: { met: false, lapses: 1 } }), [true])
  assert.deepEqual(urgencies({ quorum: { met: false, lapses: 2 } }), [true, false])
  assert.deepEqual(urgencies({ quorum: { met: false, lapses: 1 }, phase: 'done' }), [false])
})

test('late and absent members come first, and the condition of the proof follows once', () => {
  const [late, absent, ...rest] = missingSentences(notesOf({ unprovenRounds: 14, exchangesWithAbsences: 1 }))
  assert.match(`${late}`, /^Training went on without a late member in 14 exchanges\./)
  assert.match(`${absent}`, /^Training went on without an absent member in 1 exchange\./)
  assert.match(rest.join('\n'), /^The proof covers .* at most 1 member was missing or attacking.*$/)
})

test('a lowered tolerance is shown as that of the rounds which lacked members', () => {
  assert.equal(toleranceText(1, 1), '1 attacker tolerated')
  assert.equal(toleranceText(0, 0), 'no attacker tolerated')
  assert.equal(toleranceText(0, 1), 'some rounds lacked members, with no attacker tolerated in those')
})
