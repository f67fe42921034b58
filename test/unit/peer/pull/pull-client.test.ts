import assert from 'node:assert/strict'
import { test } from 'node:test'
import { streamPair } from '@libp2p/utils'
import { maxPullTimeouts } from '../../../../src/peer/limits/pulls.ts'
import { heapMemory, StepMemory, Transfer } from '../../../../src/peer/pull/payload.ts'
import { pull, RequestLimiter } from '../../../../src/peer/pull/pull-client.ts'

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

test('a pull outlives its timeouts while it is the fastest, but not for ever', async () => {
  const [tag, digest] = [{ step: 1, phase: 'note', kind: 'value', round: 0 }, new Uint8Array(32)]
  const envelope = { rosterDigest: digest, from: 'origin', tag, digest, byteLength: 1 }
  for (const [end, stallTimeoutMs, chunkTimeoutMs, overtakenAt] of [
    ['stalled', 1, 60_000, 3],
    ['slow', 60_000, 1, 1_000],
  ] as const) {
    const [stream] = await streamPair()
    let checks = 0
    const outcome = await pull(stream, new Transfer(envelope, new StepMemory(heapMemory)), {
      stallTimeoutMs,
      chunkTimeoutMs,
      onChunk: () => {},
      isFastest: () => ++checks < overtakenAt,
      signal: new AbortController().signal,
    })
    assert.deepEqual([outcome, checks], [{ end }, Math.min(overtakenAt, maxPullTimeouts - 1)])
  }
})
