import assert from 'node:assert/strict'
import { test } from 'node:test'
import { WorkTimer } from '../../../../src/messaging/waiting/work-timer.ts'

test('the longest finished training counts, without the waits in between', () => {
  const work = new WorkTimer()
  const longest = [0, 30, 20, 40].map((ms, round) => {
    work.start(100 * round)
    work.finish(100 * round + ms)
    return work.longestMs
  })
  assert.deepEqual(longest, [0, 30, 30, 40])
  assert.equal(work.elapsedMs(1000), 0)
})

test('cancelled work is not measured', () => {
  const work = new WorkTimer()
  work.start(10)
  assert.equal(work.elapsedMs(15), 5)
  work.cancel()
  assert.deepEqual([work.elapsedMs(20), work.longestMs], [0, undefined])
})

test('an overtaken training spans the rounds that pass meanwhile', () => {
  const work = new WorkTimer()
  work.start(10)
  work.isOvertaken = true
  work.finish(20)
  work.start(30)
  assert.equal(work.longestMs, undefined)
  work.isOvertaken = false
  work.finish(50)
  assert.equal(work.longestMs, 40)
})
