/** A study keeps the limits of docs/reference/LIMITS.md, "Studies". */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseSiteChange } from '../../src/commands/study/parse-site-change.ts'
import type { StudyRun } from '../../src/study/history.ts'
import { findSiteChangeProblem } from '../../src/study/membership/vote-rules.ts'
import { planBatch } from '../../src/study/queue.ts'
import { asCause } from '../../src/study/run-book.ts'
import { acceptedStudy } from './accepted-study.ts'
import { changeOf, studyAfter } from './membership/voting.ts'

const study = acceptedStudy()

test('run 2,000 is the last, even if the earlier ones were cancelled', () => {
  const planAfter = (number: number) => {
    const last: StudyRun = { number, request: { set: {} }, state: 'cancelled', sites: {} }
    return planBatch({ study, runs: [last] }, { grid: {} }, false)
  }
  assert.equal(planAfter(1999)[0]?.number, 2000)
  assert.throws(() => planAfter(2000), /STUDY_OUTSIDE.*at most 2000/)
})

test('the sites change at most 256 times', () => {
  let changed = study
  const problemOfNextChange = () => findSiteChangeProblem(changed, changeOf(changed, [], ['Basel']))
  for (let count = 0; count < 255; count++) changed = studyAfter(changed, [])
  assert.equal(problemOfNextChange(), undefined)
  changed = studyAfter(changed, [])
  assert.match(`${problemOfNextChange()}`, /at most 256 changes/)
})

test('one change names at most 16 sites', () => {
  const remove = (count: number) =>
    parseSiteChange(study, ['remove', ...Array(count).fill('Geneva')], { name: [], size: [] })
  assert.equal(remove(16).out.length, 16)
  assert.throws(() => remove(17), /STUDY_BAD_CHANGE.*at most 16 sites/)
})

test('a long cause of a failure is cut to 1,000 characters', () => {
  assert.equal(asCause('x'.repeat(5000)).length, 1000)
})
