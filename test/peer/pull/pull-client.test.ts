import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RequestLimiter } from '../../../src/peer/pull/pull-client.ts'

test('requests run in order, and not more than the limit at once', async () => {
  const limiter = new RequestLimiter(2)
  const done: string[] = []
  let running = 0
  let most = 0
  const visit = (name: string) =>
    limiter.run('a', async () => {
      most = Math.max(most, ++running)
      await new Promise((resolve) => setImmediate(resolve))
      running -= 1
      done.push(name)
    })
  await Promise.all(['1', '2', '3', '4', '5'].map(visit))
  assert.equal(most, 2)
  assert.deepEqual(done, ['1', '2', '3', '4', '5'])
})

test('keys have separate limits, and a failed request frees its slot', async () => {
  const limiter = new RequestLimiter(1)
  const { promise, resolve } = Promise.withResolvers<void>()
  const blocked = limiter.run('a', () => promise)
  assert.equal(await limiter.run('b', async () => 'through'), 'through')
  resolve()
  await blocked
  await assert.rejects(limiter.run('a', async () => Promise.reject(new Error('failed'))))
  assert.equal(await limiter.run('a', async () => 'again'), 'again')
})
