import assert from 'node:assert/strict'
import { test } from 'node:test'
import { attendanceOf } from '../../../../src/results/record/attendance.ts'

const stating = (count: number, absent: string[], toleratedAttackers: number) =>
  Array.from({ length: count }, () => ({
    predicate: { attendance: { absentAtStart: absent, absentThroughout: absent, toleratedAttackers } },
  }))

/** Ten members with f = 3, of which one is absent and two lie. */
const honest = stating(7, ['Riga'], 2)
const truth = { absentAtStart: ['Riga'], absentThroughout: ['Riga'], toleratedAttackers: 2 }

test('liars can neither hide an absence, nor invent one, nor change the tolerated attackers', () => {
  for (const liars of [stating(2, [], 200), stating(2, Array(9).fill('Bern'), 0)])
    assert.deepEqual(attendanceOf([...honest, ...liars], 3), truth)
})

test('a member that few honest signers have missed does not become absent with the help of liars', () => {
  const statements = [...stating(6, [], 3), ...stating(1, ['Bern'], 3), ...stating(3, ['Bern'], 0)]
  assert.deepEqual(attendanceOf(statements, 3), {
    absentAtStart: [],
    absentThroughout: [],
    toleratedAttackers: 3,
  })
})

test('members that were absent at the start count, even if they arrive before the first round', () => {
  assert.equal(attendanceOf(stating(10, ['Riga', 'Bern'], 3), 3)?.toleratedAttackers, 1)
})

test('liars cannot hide an absence by leaving honest statements out of the record', () => {
  const liars = stating(3, [], 3)
  for (const kept of [1, 2, 3])
    assert.equal(attendanceOf([...honest.slice(0, kept), ...liars, { predicate: {} }], 3), undefined)
  assert.deepEqual(attendanceOf([...honest.slice(0, 4), ...liars], 3), truth)
})
