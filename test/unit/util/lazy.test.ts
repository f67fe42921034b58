import assert from 'node:assert/strict'
import { it } from 'node:test'
import { lazy } from '../../../src/util/lazy.ts'

it('computes nothing until it is asked, and then once', () => {
  let computed = 0
  const value = lazy(() => {
    computed += 1
    return undefined
  })
  assert.equal(computed, 0)
  assert.deepEqual([value(), value()], [undefined, undefined])
  assert.equal(computed, 1)
})

it('computes again where it failed', () => {
  let isBroken = true
  const value = lazy(() => {
    if (isBroken) throw new Error('broken')
    return 7
  })
  assert.throws(value, { message: 'broken' })
  isBroken = false
  assert.equal(value(), 7)
})
