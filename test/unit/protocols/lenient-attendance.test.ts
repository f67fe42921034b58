/** Attendance that distinguishes late members from silent ones. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Attendance } from '../../../src/messaging/deadlines/attendance.ts'
import { LenientAttendance } from '../../../src/protocols/papers/lenient-attendance.ts'

const missLimit = 2

test('after the limit, members wait for a silent member for one more deadline', () => {
  const attendance = new LenientAttendance(new Attendance(missLimit))
  let waits = 0
  for (let exchange = 0; exchange < 20; exchange++) {
    if (attendance.isWaitedFor('silent')) waits += 1
    attendance.recordMissed('silent')
  }
  assert.equal(waits, missLimit + 1)
})

test('members always wait for a member that is late but not silent', () => {
  const attendance = new LenientAttendance(new Attendance(missLimit))
  for (let exchange = 0; exchange < 20; exchange++) {
    attendance.recordMissed('late')
    attendance.noteMessage('late')
    assert.ok(attendance.isWaitedFor('late'))
    assert.equal(attendance.debtOf('late'), 0)
  }
})

test('a message in time reduces the debt as usual', () => {
  const inner = new Attendance(missLimit)
  const attendance = new LenientAttendance(inner)
  for (let exchange = 0; exchange < 4; exchange++) attendance.recordMissed('peer')
  assert.ok(!attendance.isWaitedFor('peer'))
  const debt = inner.debtOf('peer')
  attendance.recordReceived('peer')
  assert.ok(inner.debtOf('peer') < debt)
  for (let exchange = 0; exchange < 30; exchange++) attendance.recordReceived('peer')
  assert.ok(attendance.isWaitedFor('peer'))
})
