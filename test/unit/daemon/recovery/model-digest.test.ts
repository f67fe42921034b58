import assert from 'node:assert/strict'
import { test } from 'node:test'
import { digestOfModel } from '../../../../src/daemon/recovery/model-digest.ts'
import { sha256, toHex } from '../../../../src/util/digest.ts'
import { bytesOf } from '../../../../src/util/typed-array.ts'

test('a member keeps answering while it hashes a large model', async (t) => {
  let nowMs = 0
  t.mock.method(performance, 'now', () => (nowMs += 100))
  const parameters = new Float32Array(600_000).map((_, i) => i)
  const answer = t.mock.fn()
  setImmediate(answer)
  assert.equal(await digestOfModel({ step: 1, parameters }), toHex(sha256(bytesOf(parameters))))
  assert.equal(answer.mock.callCount(), 1)
})
