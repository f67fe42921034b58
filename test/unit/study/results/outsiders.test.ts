/** In an evaluation, a site is held out if its data have not trained the model. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ComparedRun } from '../../../../src/results/dashboard/study/results.ts'
import type { StudyRequest, StudyRun } from '../../../../src/study/history.ts'
import { compareRun } from '../../../../src/study/results/compare-run.ts'
import type { Study } from '../../../../src/study/study-file.ts'
import { aachen, bonn, cork, entryOf, evidenceOf, study } from './sample-study.ts'

interface Training {
  readonly request?: Partial<StudyRequest>
  /** The site that was a member of the run in no round. */
  readonly without?: string
  readonly isAbsent?: boolean
}

/** Returns the held-out sites and the pooled ones, in an evaluation of the last of these runs. */
function evaluate(of: Study, ...trainings: Training[]) {
  const runs: StudyRun[] = []
  const rows: ComparedRun[] = []
  const last: Training = { request: { from: trainings.length, evaluates: true } }
  for (const [i, { request, without, isAbsent }] of [...trainings, last].entries()) {
    const evidence = evidenceOf(request?.leftOut)
    const { status } = evidence
    const attendance = { absentAtStart: [without], absentThroughout: [without], toleratedAttackers: 0 }
    Object.assign(
      status,
      isAbsent ? { attendance } : { members: status.members.filter(({ peer }) => peer !== without) },
    )
    const run = entryOf(i + 1, { request: { set: {}, ...request } })
    runs.push(run)
    rows.push(compareRun({ study: of, isRunning: true, runs }, run, evidence, rows))
  }
  const { sites, trainers } = rows.at(-1) ?? assert.fail()
  return [sites.flatMap(({ name, role }) => (role === 'held-out' ? name : [])), trainers?.sites]
}

const corkIsHeldOut = [['Cork'], ['Aachen', 'Bonn']]
const allHaveTrained = [[], ['Aachen', 'Bonn', 'Cork']]

/** Cork joins after run 1. */
function withNewCork(...out: string[]): Study {
  const before = { ...study, sites: [aachen, bonn, ...out] }
  const change = { after: '', out, in: [{ peer: cork }] }
  return { ...study, changed: { before, change, firstRun: 2, signatures: [], listId: '' } }
}

test('a site that was absent from the evaluated run is not pooled with its trainers', () => {
  assert.deepEqual(evaluate(study, { without: cork, isAbsent: true }), corkIsHeldOut)
})

test('a site that has trained the source of the evaluated run is not held out', () => {
  const continued = { request: { from: 1 }, without: cork, isAbsent: true }
  assert.deepEqual(evaluate(study, {}, continued), allHaveTrained)
  assert.deepEqual(evaluate(study, { request: { leftOut: cork } }, continued), corkIsHeldOut)
})

test('a site that has joined since is held out, unless it replaces a trainer, whose data it may have', () => {
  assert.deepEqual(evaluate(withNewCork(), { without: cork }), corkIsHeldOut)
  assert.deepEqual(evaluate(withNewCork('former'), { without: cork }), allHaveTrained)
})

test('a site that joined the evaluated run before it joined the study is not held out', () => {
  assert.deepEqual(evaluate(withNewCork(), {}), allHaveTrained)
})
