import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MemberHistories } from '../../../src/daemon/status/member-history.ts'

test('a vector is ignored by its weight, or by its distance if the rule has no weights', () => {
  const histories = new MemberHistories()
  const honest = ['a', { distance: 1, weight: 0.5 }] as const
  for (const influence of [
    { distance: 9, weight: 0.5 },
    { distance: 1, weight: 0.01 },
    { distance: 9 },
    { distance: 2 },
  ])
    histories.addStep(new Map([honest, ['b', influence]]), [])
  histories.addStep(new Map([honest]), ['b'])
  assert.partialDeepStrictEqual(histories.of('b').history, { recent: 'ciicm', counted: 2, ignored: 2 })
  for (let i = 0; i < 95; i++) histories.addStep(new Map([honest]), [])
  assert.partialDeepStrictEqual(histories.of('a').history, { recent: 'c'.repeat(30), counted: 100 })
})

test('a member is back only if it was connected before', () => {
  const histories = new MemberHistories()
  for (const [i, present] of ['ab', 'a', 'abc', 'abc'].entries())
    histories.setPresent(new Set(present), i + 1)
  assert.partialDeepStrictEqual(histories.of('b').history, { returns: 1, returnStep: 3 })
  assert.deepEqual([histories.of('a'), histories.of('c')], [{}, {}])
})

test('a member is warned if it was ignored in more than two thirds of at least ten steps', () => {
  const warningAfter = (weights: readonly number[]) => {
    const histories = new MemberHistories()
    for (const weight of weights) histories.addStep(new Map([['a', { distance: 1, weight }]]), [])
    return histories.warningFor('a')?.message
  }
  const steps = (ignored: number, counted: number) => [...Array(ignored).fill(0), ...Array(counted).fill(1)]
  assert.match(warningAfter(steps(7, 3)) ?? '', /^DAEMON_MOSTLY_IGNORED.* 7 of 10 steps/)
  assert.deepEqual([warningAfter(steps(9, 0)), warningAfter(steps(8, 4))], [undefined, undefined])
})
