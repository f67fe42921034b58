import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OwnClaim, type OwnClaimOptions, type OwnRounds } from '../../../../src/daemon/waiting/own-claim.ts'
import { WorkTimer } from '../../../../src/messaging/waiting/work-timer.ts'

const training = { step: 2, isLoading: false, isTakingPart: true, isDone: false }
const loading = { ...training, isLoading: true, isTakingPart: false }
const usual: OwnClaimOptions = {
  clock: { now: () => 0 },
  tracker: training,
  script: { isRestarting: false, isOvertaken: false },
  votes: { voteMs: 5 },
  isPrivate: false,
  waitsForSlow: true,
  maxLoadingMs: 1,
  size: () => 100,
  hasBegun: () => true,
  isTimed: () => true,
  isSilentIn: () => false,
}
const timed: OwnRounds = {
  isInUse: true,
  isWorking: true,
  isAgreeing: false,
  isOutsideRounds: false,
  work: new WorkTimer(),
}

const claimOf = (options: Partial<OwnClaimOptions>, rounds: Partial<OwnRounds> = {}) =>
  new OwnClaim({ ...usual, ...options }).current({ ...timed, ...rounds })

const overtaken = { script: { isRestarting: false, isOvertaken: true } }
const silent = { isSilentIn: (step: number) => step === 3 }

test('with a timetable, a member works from its start, unless it is overdue, silent or restarts its script', () => {
  assert.equal(claimOf({ tracker: loading }, { isInUse: false }).isWorking, true)
  assert.equal(claimOf(overtaken).isWorking, true)
  assert.equal(claimOf({}, { isWorking: false }).isWorking, false)
  assert.equal(claimOf(silent).isWorking, false)
  assert.equal(claimOf({ script: { isRestarting: true, isOvertaken: false } }).isWorking, false)
})

test('without a timetable, a member works only on the current step', () => {
  const isWorking = (options: Partial<OwnClaimOptions>) =>
    claimOf({ ...options, isTimed: () => false }, { isInUse: false }).isWorking

  assert.deepEqual([{}, { ...silent, waitsForSlow: false }].map(isWorking), [true, true])
  assert.deepEqual([{ tracker: loading }, overtaken, silent].map(isWorking), [false, false, false])
})

test('a member that has left does not work, and one vote keeps the other', () => {
  const claim = new OwnClaim(usual)
  claim.vote({ limitVoteMs: 7 })
  claim.leave()
  assert.partialDeepStrictEqual(claim.current(timed), { isWorking: false, voteMs: 5, limitVoteMs: 7 })
})

test('loading counts as measuring only after a restart, with a timetable, and for a limited time', () => {
  assert.equal(claimOf({}, { isOutsideRounds: true }).isMeasuring, true)
  assert.equal(claimOf({ tracker: loading }).isMeasuring, true)

  for (const change of [
    { hasBegun: () => false },
    { isTimed: () => false },
    { maxLoadingMs: 0 },
    { tracker: training },
  ])
    assert.equal(claimOf({ tracker: loading, ...change }).isMeasuring, undefined)
})

test('a member that is done no longer says that it agrees on models', () => {
  assert.equal(claimOf({}, { isAgreeing: true }).isAgreeing, true)
  assert.equal(
    claimOf({ tracker: { ...training, isDone: true } }, { isAgreeing: true }).isAgreeing,
    undefined,
  )
})

test('the training time is rounded up to two digits, and a private member states none', () => {
  const work = new WorkTimer()
  work.start(0)
  work.finish(12_345)
  assert.equal(claimOf({}, { work }).trainingMs, 13_000)
  assert.equal(claimOf({ isPrivate: true }, { work }).trainingMs, undefined)
})
