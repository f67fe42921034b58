import assert from 'node:assert/strict'
import { test } from 'node:test'
import { endOfExit, endOfScriptFailure, isWorthRestart } from '../../../src/study/run-ends.ts'
import { RunProblems } from '../../../src/study/run-problems.ts'

test('a run ends only if its script fails in a row, and an older run is more patient', () => {
  const endsAfter = (pauses: readonly number[], ageMs: number) => {
    const problems = new RunProblems()
    for (const seconds of pauses)
      problems.read(
        JSON.stringify({ code: 'MODEL_TRAINER_EXITED', msg: 'Meier', restartsInMs: 1000 * seconds }),
      )
    return endOfScriptFailure('Bern', problems.scriptFailure ?? assert.fail(), ageMs)?.cause
  }
  assert.equal(endsAfter([1, 1, 2, 1, 2], 0), undefined)
  assert.equal(endsAfter([1, 2, 4], 0), 'Bern: MODEL_TRAINER_EXITED, 3 times in a row')
  assert.equal(endsAfter([1, 2, 4, 8, 16, 32, 60, 60, 60], 3_600_000), undefined)
  assert.match(endsAfter([1, 2, 4, 8, 16, 32, 60, 60, 60, 60], 3_600_000) ?? '', /10 times/)
})

test("other sites learn nothing of an error's text", () => {
  const causeOf = (...lines: string[]) => {
    const problems = new RunProblems()
    for (const line of lines) problems.read(line)
    return endOfExit('Bern', { status: 1, ...problems.error }).cause
  }
  assert.equal(causeOf('MODEL_TRAINER_EXITED: It printed:', 'ANNA_MEIER: 1961'), 'Bern: MODEL_TRAINER_EXITED')
  assert.equal(causeOf('cannot read /srv/meier.dcm'), 'Bern: medoid up ended with exit code 1')
})

test('a script that wastes the privacy budget is not started again', () => {
  assert.ok(isWorthRestart({ status: 1, code: 'MODEL_TRAINER_EXITED' }))
  assert.ok(!isWorthRestart({ status: 1, code: 'MODEL_TRAINER_WASTES_BUDGET' }))
})
