import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Attendance } from '../../../../../src/messaging/deadlines/attendance.ts'
import { roundTimes, waitingOf } from '../../../../../src/protocols/local-steps/commitments/round-times.ts'
import { limited } from '../../../messaging/waiting/example-times.ts'
import { planOf } from '../../protocol-swarm.ts'

test('Y covers whole models of 32 bits for each parameter, and X the quantised updates', () => {
  const plan = planOf({ protocol: 'local-steps', n: 4, f: 1, steps: 1, dimension: 1_000_000 })
  const { updatesMs, modelsMs } = roundTimes(limited, plan, 8)
  // At 1 Mbit/s, each bit of a parameter takes a second. An update also has scales and digests.
  assert.equal(modelsMs, 20_000 + 3 * 32_000)
  assert.ok(updatesMs > 20_000 + 3 * 8_000 && updatesMs < 20_000 + 3 * 9_000)
})

test("a program's own wait policy keeps its deadline", () => {
  const own = { policy: 'synchronous', deadlineMs: 500, attendance: new Attendance(2) } as const
  assert.deepEqual(waitingOf(own).settings, { deadlineMs: 500 })
  assert.deepEqual(waitingOf({ ...own, rounds: { settings: limited } }).settings, limited)
  assert.deepEqual(waitingOf({ policy: 'quorum' }).settings, { deadlineMs: 'auto' })
})
