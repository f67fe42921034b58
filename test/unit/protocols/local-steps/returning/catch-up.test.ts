import assert from 'node:assert/strict'
import { test } from 'node:test'
import { catchUp, firstProgress } from '../../../../../src/protocols/local-steps/returning/catch-up.ts'
import type { MissedRounds } from '../../../../../src/protocols/local-steps/returning/missed-rounds.ts'
import type { LocalStepsRun } from '../../../../../src/protocols/local-steps/stages.ts'

const w = Float32Array.of(4)

/** A member has saved round 5, and its replay gets as far as `replayedUntil`. Returns the round that it takes. */
function resume(missedUntil: number | undefined, replayedUntil: number, isClosing = false) {
  const leaving = new AbortController()
  const run = {
    mesh: { advance() {}, clock: { async sleep() {} } },
    exchange: { reached: 9, beginTraining: () => !isClosing },
    options: {
      resumed: { step: 5, missedUntil },
      returns: { onDiverged: () => leaving.abort(new Error('diverged')) },
      signal: leaving.signal,
    },
  } as unknown as LocalStepsRun
  const rounds = { replay: async () => ({ step: replayedUntil + 1, w }) } as unknown as MissedRounds
  return catchUp(run, rounds, { next: 5, w })
}

test('a member takes its saved round without a replay, and without training if the round is closing', async () => {
  assert.deepEqual(await resume(undefined, 8), { step: 5, w, isTooLateToTrain: false })
  assert.deepEqual(await resume(undefined, 8, true), { step: 5, w, isTooLateToTrain: true })
})

test('a member with a saved round replays all that it has missed, or leaves; it never estimates', async () => {
  assert.equal((await resume(6, 6)).step, 7)
  await assert.rejects(resume(6, 5), /diverged/)
})

test('a returning member counts rounds as missed unless its model is the one before its first round', () => {
  const progressOf = (modelStep: number, isBehind = true) => {
    const { next, missed } = firstProgress(
      { options: { firstStep: 7, modelStep, isBehind } } as LocalStepsRun,
      w,
    )
    return [next, missed]
  }
  assert.deepEqual(progressOf(5), [7, 0])
  assert.deepEqual(progressOf(5, false), [7, undefined])
  assert.deepEqual(progressOf(6), [7, undefined])
  assert.deepEqual(progressOf(7), [8, undefined])
})
