import assert from 'node:assert/strict'
import { test } from 'node:test'
import { doubtsAmong } from '../../../../src/lab/stress/run-case.ts'

const warnings = [
  { code: 'MODEL_TRAINER_REPLACED', message: 'replaced' },
  { code: 'MODEL_TRAINER_IGNORES_MODEL', message: 'ignored' },
  { code: 'ATTACK_NO_EFFECT', message: 'no effect' },
  { code: 'FINDING_LEFT_OUT', message: 'left out' },
]

test('a script is blamed for discarding the model only in runs without an attacker', () => {
  assert.deepEqual(doubtsAmong(warnings, []), ['replaced', 'ignored', 'no effect'])
  assert.deepEqual(doubtsAmong(warnings, ['oppose']), ['no effect'])
})
