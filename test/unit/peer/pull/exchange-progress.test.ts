import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ExchangeProgress } from '../../../../src/peer/pull/exchange-progress.ts'

const tag = { step: 1, phase: 'gradient', kind: 'value', round: 0 }

test('an open exchange counts as arriving only while all missing messages keep pace', async () => {
  const progress = new ExchangeProgress(
    {
      self: 'a',
      inbox: { isDelivered: (peer) => peer === 'a', isAwaited: () => true, *delivered() {} },
      presence: { present: new Set(['a', 'b', 'c']) },
    },
    { now: () => 0 },
  )
  const download = Promise.withResolvers<void>()
  const followed = progress.follow({ from: 'b', tag }, download.promise, () => true)
  assert.equal(progress.stateOf(tag), 'held-up')

  let isFast = false
  void progress.follow({ from: 'c', tag }, new Promise(() => {}), () => isFast)
  assert.equal(progress.stateOf(tag), 'held-up')
  isFast = true
  assert.equal(progress.stateOf(tag), 'arriving')

  download.reject(new Error('given up'))
  await assert.rejects(followed)
  assert.equal(progress.stateOf(tag), 'held-up')
})

test('attackers keep an exchange arriving for at most two honest downloads, however large their payloads are', async () => {
  const [honest, early, last] = [['b', 'c', 'd', 'e'], 'x', 'y']
  const delivered = new Set(['a'])
  let now = 0
  const progress = new ExchangeProgress(
    {
      self: 'a',
      inbox: { isDelivered: (peer) => delivered.has(peer), isAwaited: () => true, *delivered() {} },
      presence: { present: new Set(['a', ...honest, early, last]) },
    },
    { now: () => now },
  )
  const begin = (from: string) => {
    const download = Promise.withResolvers<void>()
    const followed = progress.follow({ from, tag }, download.promise, () => true)
    return () => {
      download.resolve()
      delivered.add(from)
      return followed
    }
  }

  const [finishEarly, ...finishHonest] = [early, ...honest].map(begin)
  now = 100
  for (const finish of finishHonest) await finish()
  now = 5_000
  await finishEarly?.()

  begin(last)
  now = 5_200
  assert.equal(progress.stateOf(tag), 'arriving')
  now = 5_201
  assert.equal(progress.stateOf(tag), 'held-up')
})
