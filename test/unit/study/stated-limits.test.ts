/** A study keeps the limits of docs/reference/LIMITS.md, "Studies", and of docs/guides/studies.md. */
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { parseSiteChange } from '../../../src/cli/study/parse-site-change.ts'
import { readSiteRemarks } from '../../../src/study/fidelity/site-remarks.ts'
import type { StudyRun } from '../../../src/study/history.ts'
import { findSiteChangeProblem } from '../../../src/study/membership/vote-rules.ts'
import { planBatch } from '../../../src/study/queue.ts'
import { asCause } from '../../../src/study/run-book.ts'
import { completeTerms } from '../../../src/study/study-file.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'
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

test('a site names at most 8 unread settings', async () => {
  await using folder = await makeTemporaryDirectory('medoid-limits-')
  const unread = [...'abcdefghi'].map((name) => `config.${name}`)
  const varied = acceptedStudy(
    ...unread.map((path) => `${path}=1`),
    `study.vary={${unread.map((path) => `${path}: [1, 2]`).join(', ')}}`,
  )
  const report = join(folder.path, 'report.json')
  await writeFile(report, JSON.stringify({ scriptUsage: { unread, hasTrained: true } }))
  assert.deepEqual(await readSiteRemarks(varied, report, []), { unread: unread.slice(0, 8) })
})

test('terms that the file leaves out have the defaults of the reference', () => {
  const { founder } = study.terms
  const defaults = { vary: {}, runs: 100, hoursPerRun: 48, hoursToJoin: 24, diskGB: 50, pauseAfter: 3 }
  assert.deepEqual(completeTerms({ founder }), { founder, ...defaults })
})

test('a private study has no folds', () => {
  const planFolds = (...set: string[]) => {
    const withFolds = acceptedStudy('study.leaveOneOut={f: 0}', 'agreement.rule=history>clamp', ...set)
    return planBatch({ study: withFolds, runs: [] }, { grid: {}, leaveOneOut: true }, true)
  }
  assert.equal(planFolds().length, study.sites.length)
  assert.throws(() => planFolds('privacy.epsilon=8'), /SWARM_BAD_VALUE.*membership\.evaluators/)
})
