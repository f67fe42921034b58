import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AskedListers } from '../../../../src/peer/host/gossip-requests.ts'
import { listerDoublingMs, maxListedIds } from '../../../../src/peer/limits/gossip.ts'

const peers = Array.from({ length: 24 }, (_, i) => `peer${i}`)

test('a listed message is requested from one member, and then from twice as many in each interval', () => {
  const listers = new AskedListers()
  const askedAfter = (intervals: number) =>
    peers.filter((peer) => listers.mayAsk('id', peer, intervals * listerDoublingMs)).length
  assert.deepEqual([0, 0.5, 1, 2, 3, 4, 5].map(askedAfter), [1, 1, 2, 4, 8, 16, 24])
})

test('23 attackers that list a message first, and again and again, delay it by five intervals', () => {
  const listers = new AskedListers()
  const asksHonest = (intervals: number) => {
    const now = intervals * listerDoublingMs
    for (const peer of [...peers.slice(1), ...peers.slice(1)]) listers.mayAsk('id', peer, now)
    return listers.mayAsk('id', 'honest', now)
  }
  assert.equal([0, 1, 2, 3, 4, 5, 6].findIndex(asksHonest), 5)
})

test('a flood of invented ids holds back no message', () => {
  const listers = new AskedListers()
  for (let i = 0; i < maxListedIds; i++) listers.mayAsk(`invented${i}`, 'attacker', 0)
  assert.ok(listers.mayAsk('id', 'attacker', 0))
  assert.ok(listers.mayAsk('id', 'honest', 0))
})
