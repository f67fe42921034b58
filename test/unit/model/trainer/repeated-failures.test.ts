import assert from 'node:assert/strict'
import { test } from 'node:test'
import { modelError } from '../../../../src/model/errors.ts'
import { RepeatedFailures } from '../../../../src/model/trainer/repeated-failures.ts'

/** A capital is a request that fails, and a small letter one that is answered: `t` trains, and `e` evaluates. */
function warningsAfter(requests: string): string {
  const failures = new RepeatedFailures()
  for (const letter of requests) {
    failures.noteRequest(letter.toLowerCase() === 't' ? 'train' : 'evaluate')
    if (letter === letter.toLowerCase()) failures.noteAnswer()
    else failures.add(modelError({ code: 'MODEL_CLOSED' }))
  }
  return failures.warnings.join()
}

test('only an answer to the same kind of request ends a series of failures', () => {
  assert.match(warningsAfter('TeTe'), /failed 2 times since it last could train/)
  assert.match(warningsAfter('EtEtEt'), /failed 3 times since it last could evaluate/)
  for (const requests of ['T', 'TE', 'TTt', 'EeE', 'EEe']) assert.equal(warningsAfter(requests), '', requests)
})
