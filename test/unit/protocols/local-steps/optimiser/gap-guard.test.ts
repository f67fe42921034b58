/** The premise of the bound on momentum in src/agreement/PROOFS.md, "With a server optimiser". */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { maxResultNorm } from '../../../../../src/protocols/local-steps/optimiser/gap-guard.ts'

const honest = [1, 3, 2, 1, 2]

test('f false claims cannot let a result of more than twice the longest honest training enter the momentum', () => {
  assert.equal(maxResultNorm([1e30, ...honest, 1e9], 2), 2 * Math.max(...honest))
})

test('f claims of no training cannot turn the momentum off', () => {
  assert.equal(maxResultNorm([0, ...honest, 0], 2), 4)
})
