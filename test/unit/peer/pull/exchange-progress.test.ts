import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ExchangeProgress } from '../../../../src/peer/pull/exchange-progress.ts'

const tag = { step: 1, phase: 'gradient', kind: 'value', round: 0 }

test('an open exchange counts as arriving only while all missing messages keep pace', async () => {
  const progress = new ExchangeProgress({
    self: 'a',
    inbox: { isDelivered: (peer) => peer === 'a', isAwaited: () => true },
    presence: { present: new Set(['a', 'b', 'c']) },
  })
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
