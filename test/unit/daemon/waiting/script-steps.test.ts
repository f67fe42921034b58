import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ScriptSteps } from '../../../../src/daemon/waiting/script-steps.ts'
import type { ScriptHealth } from '../../../../src/model/learner.ts'
import { Trainer } from '../../../../src/model/trainer/trainer.ts'

function recorded(health: ScriptHealth = 'sound', isPrivate = false) {
  const script = { hasSkipped: false, health: () => health }
  // Only a `Trainer` can skip a round.
  Object.setPrototypeOf(script, Trainer.prototype)

  const marks: string[] = []
  const histories = {
    addTrained: (step: number) => marks.push(`${step} trained`),
    addUntrained: (step: number, cause: string) => marks.push(`${step} ${cause}`),
  }
  return { script, marks, steps: new ScriptSteps({ script, isPrivate, histories }) }
}

test('an overtaken script explains the steps until it answers, and only the changes are urgent', () => {
  const { steps, marks } = recorded()
  assert.deepEqual([steps.record(1, 'overtaken'), steps.record(2, 'overtaken')], [true, false])
  assert.deepEqual([steps.isOvertaken, steps.isInFirstTraining], [true, true])

  assert.deepEqual([steps.record(4, 'answered'), steps.record(6, 'answered')], [true, false])
  assert.deepEqual([steps.isOvertaken, steps.isInFirstTraining], [false, false])
  assert.deepEqual(marks, ['1 slow', '2 slow', '3 slow', '4 trained', '6 trained'])
})

test('a step counts as trained if any answer was in time', () => {
  const { steps, marks } = recorded()
  steps.record(1, 'answered')
  steps.record(1, 'late')
  steps.record(2, 'late')
  assert.deepEqual(marks, ['1 trained', '1 trained', '2 slow'])
})

test('the answer of a script that has failed or left is no training', () => {
  for (const health of ['restarting', 'left'] as const) {
    const { steps, marks } = recorded(health)
    steps.record(1, 'answered')
    assert.deepEqual(marks, [health === 'left' ? '1 left' : '1 failed'])
  }
})

test('a skipped round and the next one are urgent', () => {
  const { script, steps, marks } = recorded()
  script.hasSkipped = true
  assert.equal(steps.record(1, 'answered'), true)

  script.hasSkipped = false
  assert.deepEqual([steps.record(2, 'answered'), marks], [true, ['1 left', '2 trained']])
})

test('a private member hides that its script restarts or skips', () => {
  assert.equal(recorded('restarting').steps.isRestarting, true)
  assert.equal(recorded('restarting', true).steps.isRestarting, false)

  const { script, steps, marks } = recorded('sound', true)
  script.hasSkipped = true
  assert.deepEqual([steps.record(1, 'answered'), marks], [false, ['1 trained']])
})
