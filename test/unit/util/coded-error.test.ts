import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createErrorFactory, isCodedError, printable, reasonOf } from '../../../src/util/coded-error.ts'

type Problem = { readonly code: 'TEST_TOO_LARGE'; readonly bytes: number } | { readonly code: 'TEST_GONE' }

const testError = createErrorFactory<Problem>({
  TEST_TOO_LARGE: ({ bytes }) => `${bytes} bytes are too many; send fewer`,
  TEST_GONE: () => 'it is gone; start again',
})

test('an error has its code in the message, and its problem and cause as properties', () => {
  const cause = new Error('below')
  const error = testError({ code: 'TEST_TOO_LARGE', bytes: 9 }, { cause })
  assert.equal(error.message, 'TEST_TOO_LARGE: 9 bytes are too many; send fewer')
  assert.deepEqual(error.problem, { code: 'TEST_TOO_LARGE', bytes: 9 })
  assert.equal(error.cause, cause)
})

test('isCodedError compares codes', () => {
  const error = testError({ code: 'TEST_GONE' })
  assert.ok(isCodedError(error) && isCodedError(error, 'TEST_GONE'))
  assert.ok(!isCodedError(error, 'TEST_TOO_LARGE') && !isCodedError(new Error('TEST_GONE')))
})

test('printable shortens text and replaces characters that could move the cursor or start a new line', () => {
  assert.equal(printable('a\u001b[31m\nb\u202e'), 'a?[31m?b?')
  assert.equal(printable('x'.repeat(300)).length, 259)
})

test('whatever a library throws has a reason that people can read', () => {
  const refused = new Error('refused')
  const thrown = [
    refused,
    new Event('close'),
    new AggregateError([refused, refused, 'late']),
    { error: refused },
    {},
  ]
  assert.deepEqual(
    thrown.map((cause) => reasonOf(cause)),
    ['refused', 'the connection was closed', 'refused; late', 'refused', 'no reason was given'],
  )
})
