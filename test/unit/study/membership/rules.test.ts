import assert from 'node:assert/strict'
import { test } from 'node:test'
import { acceptRun } from '../../../../src/study/acceptance.ts'
import { changedStudy, siteNumber } from '../../../../src/study/membership/changed-study.ts'
import type { DecidedChange, SiteChange } from '../../../../src/study/membership/site-change.ts'
import { findSiteChangeProblem, withDecidedChange } from '../../../../src/study/membership/vote-rules.ts'
import { settingsOfRun } from '../../../../src/study/run-settings.ts'
import { type Study, siteName } from '../../../../src/study/study-file.ts'
import { acceptedStudy, signedDescription } from '../accepted-study.ts'
import { everybody } from '../mock-sites.ts'
import { changeOf, decidedBy, idOf, studyAfter, three } from './voting.ts'

const study = acceptedStudy('study.leaveOneOut.f=0')
const addBasel = changeOf(study, [], ['Basel'])
const passes = (before: Study, decided: DecidedChange) => withDecidedChange(before, decided) !== undefined

test('a change needs floor((n + f) / 2) + 1 valid votes of different present sites', () => {
  assert.ok(passes(study, decidedBy(['Geneva', 'Lugano', 'Zurich'], addBasel)))
  assert.ok(!passes(study, decidedBy(['Bern', 'Geneva'], addBasel)))
  assert.ok(!passes(study, decidedBy(['Bern', 'Geneva', 'Geneva'], addBasel)))
  assert.ok(!passes(study, decidedBy(['Bern', 'Geneva', 'Basel'], addBasel)))
  const later = studyAfter(study, ['Zurich'], ['Basel'])
  assert.ok(passes(later, decidedBy(['Bern', 'Geneva', 'Basel'], changeOf(later, [], ['Chur']))))
  assert.ok(!passes(later, decidedBy(['Bern', 'Geneva', 'Zurich'], changeOf(later, [], ['Chur']))))
})

test('votes count for no other change, list of sites or study', () => {
  const decided = decidedBy(three, addBasel)
  for (const other of [{ peer: idOf('Chur') }, { name: 'Chur' }]) {
    const change = { ...addBasel, in: [{ peer: idOf('Basel'), name: 'Basel', ...other }] }
    assert.ok(!passes(study, { ...decided, change }))
  }
  for (const other of [studyAfter(study, ['Zurich']), acceptedStudy('name=other')]) {
    assert.ok(!passes(other, decided))
    assert.ok(!passes(other, { ...decided, change: changeOf(other, [], ['Basel']) }))
    assert.ok(passes(other, decidedBy(three, changeOf(other, [], ['Basel']))))
  }
})

test('later votes confirm the first run of a change, and a later change cannot come before it', () => {
  const [early, late] = [studyAfter(study, ['Zurich'], [], 3), studyAfter(study, ['Zurich'], [], 4)]
  const next = changeOf(early, [], ['Basel'])
  assert.ok(passes(early, decidedBy(three, next, 3)))
  assert.ok(!passes(early, decidedBy(three, next, 2)))
  assert.ok(!passes(late, decidedBy(three, next, 4)))
})

test('in a study of edition 2, every site that stays must vote', () => {
  const old = acceptedStudy('edition=2')
  assert.ok(!passes(old, decidedBy(three, changeOf(old, [], ['Basel']))))
  assert.ok(passes(old, decidedBy(everybody, changeOf(old, [], ['Basel']))))
  assert.ok(passes(old, decidedBy(three, changeOf(old, ['Zurich']))))
  assert.ok(!passes(old, decidedBy(['Bern', 'Geneva', 'Zurich'], changeOf(old, ['Zurich']))))
  assert.ok(!passes(old, decidedBy(['Bern', 'Geneva'], changeOf(old, ['Lugano', 'Zurich']))))
})

test("f and the folds' f fall with n, and return to those of the file, but never rise above them", () => {
  const bounds = ({ settings: { n, f }, terms }: Study) => [n, f, terms.leaveOneOut?.f]
  const smaller = studyAfter(study, ['Zurich'])
  assert.deepEqual(bounds(smaller), [3, 0, 0])
  assert.deepEqual(bounds(studyAfter(smaller, [], ['Basel', 'Chur'])), [5, 1, 0])
  assert.deepEqual(bounds(studyAfter(acceptedStudy('f=0'), [], ['Basel'])), [5, 0, undefined])
  const peers = (['Geneva', 'Lugano', 'Zurich', 'Basel'] as const).map(idOf)
  const five = acceptedStudy('n=5', `membership.peers=[${peers}]`, 'study.leaveOneOut.f=1')
  assert.deepEqual(bounds(studyAfter(five, ['Zurich'])), [4, 1, 0])
  assert.deepEqual(bounds(studyAfter(five, ['Zurich'], ['Chur'])), [5, 1, 1])
  assert.deepEqual(bounds(studyAfter(study, ['Geneva', 'Lugano', 'Zurich'])), [1, 0, 0])
})

test('a site keeps its number, and only a replacement gets the number of a former site', () => {
  const later = studyAfter(studyAfter(studyAfter(study, ['Geneva']), [], ['Basel']), ['Lugano'], ['Chur'])
  assert.deepEqual(
    later.sites.map((peer) => `${siteName(later, peer)} ${siteNumber(later, peer)}`),
    ['Bern 1', 'Chur 3', 'Zurich 4', 'Basel 5'],
  )
  assert.equal(siteName(later, idOf('Geneva')), 'Geneva')
})

test('each run has the names and sizes of its own sites', () => {
  const sized = acceptedStudy(...everybody.map((name, i) => `membership.sizes.${idOf(name)}=${i + 1}`))
  const change = { ...changeOf(sized, ['Zurich']), in: [{ peer: idOf('Basel'), name: 'Basel', size: 9 }] }
  const later = changedStudy(sized, decidedBy([], change, 5))
  const [before, after] = [4, 5].map((number) => settingsOfRun(later, { number, request: { set: {} } }))
  assert.deepEqual(before, settingsOfRun(sized, { number: 4, request: { set: {} } }))
  assert.deepEqual(Object.values(after?.membership.names ?? {}), ['Bern', 'Geneva', 'Lugano', 'Basel'])
  assert.deepEqual(Object.values(after?.membership.sizes ?? {}), [1, 2, 3, 9])
})

test('a site refuses a run with other sites than its own list has', () => {
  const later = studyAfter(study, ['Zurich'], ['Basel'], 5)
  const offer = (number: number, signed: Study) => () => {
    const run = { number, request: { set: {} } }
    const document = { description: signedDescription(settingsOfRun(signed, run)), founder: idOf('Bern') }
    return acceptRun(later, { ...run, document }, { runs: [], now: 0 })
  }
  assert.doesNotThrow(offer(5, later))
  assert.doesNotThrow(offer(4, study))
  assert.throws(offer(5, study), /STUDY_OUTSIDE: membership\.peers/)
  assert.throws(offer(5, studyAfter(study, ['Zurich'], ['Chur'], 5)), /STUDY_OUTSIDE: membership\.peers/)
})

test('no majority removes the founder, brings back a removed key, or reuses a name', () => {
  const later = studyAfter(study, ['Zurich'])
  const named = (name: string) => ({ ...changeOf(later, []), in: [{ peer: idOf('Basel'), name }] })
  const cases: [SiteChange, RegExp][] = [
    [changeOf(later, ['Bern']), /founder/],
    [changeOf(later, [], ['Zurich']), /needs a new key/],
    [changeOf(later, ['Zurich']), /Zurich is not a member/],
    [changeOf(later, [], ['Geneva']), /member already/],
    [changeOf(later, [], ['Basel', 'Basel']), /twice/],
    [changeOf(later, []), /no site/],
    [named('Zürich'), /looks like "Zurich"/],
    [{ ...changeOf(later, []), in: [{ peer: idOf('Basel'), size: 3 }] }, /no membership\.sizes/],
  ]
  for (const [change, reason] of cases) {
    assert.match(findSiteChangeProblem(later, change) ?? '', reason)
    assert.ok(!passes(later, decidedBy(three, change)))
  }
})
