import assert from 'node:assert/strict'
import { test } from 'node:test'
import { protocolId, topicOf, wireVersion, wireVersionOf } from '../../../src/gossip/wire.ts'

test('protocol ids contain the wire version', () => {
  assert.equal(protocolId('pull'), `/medoid/${wireVersion}/pull`)
  assert.equal(wireVersionOf(protocolId('admission', 7)), 7)
  for (const foreign of ['/ipfs/id/1.0.0', '/medoid/x/pull', '/medoid/1', 'medoid/1/pull'])
    assert.equal(wireVersionOf(foreign), undefined)
})

test('each roster has a topic of its own', () => {
  const [a, b] = [new Uint8Array(32).fill(1), new Uint8Array(32).fill(2)]
  assert.equal(topicOf(a), `medoid/${wireVersion}/unsigned/${'01'.repeat(32)}`)
  assert.notEqual(topicOf(a), topicOf(b))
})
