import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findIgnored } from '../../../../src/daemon/status/influence.ts'
import { type Mark, MemberHistories } from '../../../../src/daemon/status/member-history.ts'

const noNews = { untrained: [], yours: [], missedYou: 0 }

/** The histories of the member `a` with f = 1, after steps in which it has seen these marks of `peer`. */
function after(peer: string, marks: readonly Mark[]): MemberHistories {
  const histories = new MemberHistories('a', () => 1)
  for (const [i, mark] of marks.entries()) histories.addStep(i + 1, new Map([[peer, mark]]))
  return histories
}
const times = (count: number, mark: Mark): Mark[] => Array(count).fill(mark)

test('a vector is ignored by its weight, or by its distance if the rule has no weights', () => {
  const influences = [
    { distance: 9, weight: 0.5 },
    { distance: 9, weight: 0.01 },
    { distance: 9 },
    { distance: 2 },
  ]
  assert.deepEqual(findIgnored(influences, 1), [false, true, true, false])
})

test('under a rule that weighs sizes, neither a small site nor a shortened large one is ignored', () => {
  const sizes = [17_834, 5200, 3900, 2800, 2100, 1500, 900, 190]
  const weights = [0.02, 0.2, 0, 0.2, 0.2, 0.2, 0.2, 0.012]
  const influences = weights.map((weight, i) => ({ weight, distance: i === 0 ? 8 : 1 }))
  assert.deepEqual(
    findIgnored(influences, 2, sizes),
    weights.map((weight) => weight === 0),
  )
})

test('the history shows the last steps, and counts all', () => {
  const short = after('b', ['counted', 'ignored', 'ignored', 'counted', 'away']).of('b')
  assert.partialDeepStrictEqual(short, { missed: 1, history: { recent: 'ciicm', counted: 2, ignored: 2 } })
  const long = after('b', ['late', ...times(100, 'counted')]).of('b')
  assert.partialDeepStrictEqual(long, { missed: 1, history: { recent: 'c'.repeat(30), counted: 100 } })
})

test('a step without training is not counted, whether the note comes before or after the step, or twice', () => {
  const histories = after('b', ['counted', 'late', 'away'])
  const untrained = [1, 2, 3, 4, 1000].map((step): [number, 'slow'] => [step, 'slow'])
  for (const _ of [1, 2]) histories.hear('b', { ...noNews, untrained })
  for (const step of [4, 5]) histories.addStep(step, new Map([['b', 'counted']]))
  const { missedBy, history } = histories.of('b')
  assert.deepEqual([missedBy, history?.recent, history?.counted], [{ away: 1, slow: 3 }, 'mmmmc', 1])
})

test('this peer has missed a step if more than f members say so, however often one of them repeats it', () => {
  const histories = after('a', times(3, 'counted'))
  const late: [number, 'late'] = [2, 'late']
  histories.hear('b', { ...noNews, yours: [late, late], missedYou: 500 })
  assert.equal(histories.of('a').missed, 0)
  histories.hear('c', { ...noNews, yours: [late], missedYou: 1 })
  assert.partialDeepStrictEqual(histories.of('a'), { missed: 1, history: { recent: 'cmc', counted: 2 } })
})

test('a long absence of this peer counts in full, although notes list only its last steps', () => {
  const histories = after('b', times(500, 'counted'))
  for (const peer of 'bc') histories.hear(peer, { ...noNews, yours: [[499, 'silent']], missedYou: 400 })
  assert.deepEqual(histories.of('a').missedBy, { silent: 400 })
})

test('this peer was not absent if it took every step, and each member missed it in another one', () => {
  const histories = after('a', times(6, 'counted'))
  histories.hear('b', { ...noNews, yours: [[1, 'late']], missedYou: 1 })
  histories.hear('c', { ...noNews, yours: [[4, 'late']], missedYou: 1 })
  assert.equal(histories.of('a').missed, 0)
})

test('the end names a member that has missed many steps, with the causes', () => {
  const warnings = (peer: string, marks: readonly Mark[]) =>
    after(peer, marks)
      .missWarnings()
      .map(({ message }) => message)
      .join()
  assert.match(
    warnings('b', ['away', 'failed', 'failed', ...times(7, 'counted')]),
    /The member b missed 3 of 10 rounds: in 2 its script had failed, in 1 it was not connected\.$/,
  )
  assert.match(warnings('a', ['slow', 'counted']), /This member missed 1 of 2 rounds.*members patience/)
  // A restarted member is connected while it waits for the next block of rounds.
  assert.doesNotMatch(warnings('b', ['away', ...times(7, 'late'), 'counted']), /patience|^$/)
  assert.match(warnings('b', ['away', 'counted', ...times(7, 'late')]), /patience/)
  assert.match(warnings('b', ['away', ...times(39, 'late')]), /patience/)
  assert.equal(warnings('b', ['late', ...times(4, 'counted')]), '')
  assert.equal(warnings('b', [...times(9, 'late'), ...times(91, 'counted')]), '')
})

test('a member is back only if it was connected before', () => {
  const histories = after('a', [])
  for (const [i, present] of ['ab', 'a', 'abc', 'abc'].entries())
    histories.setPresent(new Set(present), i + 1)
  assert.partialDeepStrictEqual(histories.of('b').history, { returns: 1, returnStep: 3 })
  assert.deepEqual([histories.of('a'), histories.of('c')], [{ missed: 0 }, { missed: 0 }])
})

test("a member's own word takes no ignored step out of the record", () => {
  const histories = after('b', ['ignored', 'counted'])
  const heard: unknown[] = []
  histories.onMark = (_, ...correction) => heard.push(correction)
  for (const cause of ['late', 'slow'] as const)
    histories.hear('b', {
      ...noNews,
      untrained: [
        [1, cause],
        [2, 'late'],
      ],
    })
  histories.addStep(1, new Map([['b', 'ignored']]))
  assert.deepEqual(heard, [[2, 'late', 'counted']])
})

test('a longer wait is advised only if lateness explains more misses than refused vectors', () => {
  const adviceAfter = (invalid: number, late: number) =>
    after('b', [...times(invalid, 'invalid'), ...times(late, 'late')])
      .missWarnings()
      .join()
  assert.doesNotMatch(adviceAfter(4, 1), /wait longer/)
  assert.match(adviceAfter(1, 4), /wait longer/)
})

test('under an asynchronous policy, only a member that is mostly late is named, and no vote is advised', () => {
  const warningsAfter = (marks: readonly Mark[]) =>
    after('b', [...marks, ...times(10 - marks.length, 'counted')]).missWarnings({ isAsynchronous: true })

  assert.deepEqual(warningsAfter(times(4, 'late')), [])
  assert.equal(warningsAfter(times(4, 'away')).length, 1)
  assert.match(warningsAfter(times(9, 'late')).join(), /synchrony.policy: synchronous\.$/)
})
