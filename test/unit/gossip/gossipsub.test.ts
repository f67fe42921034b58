import assert from 'node:assert/strict'
import { test } from 'node:test'
import { gossipsubOptions } from '../../../src/gossip/gossipsub.ts'

const settings = gossipsubOptions(new Set(['ours']))

test('a message under another topic is rejected', () => {
  const data = Uint8Array.of(1)
  assert.equal(settings.dataTransform?.inboundTransform('ours', data), data)
  assert.throws(() => settings.dataTransform?.inboundTransform('theirs', data))
})

test('messages with the same content have the same id, whoever relays them', () => {
  const idOf = (topic: string, ...data: number[]) =>
    settings.msgIdFn?.({ type: 'unsigned', topic, data: Uint8Array.from(data) })
  assert.deepEqual(idOf('ours', 1, 2), idOf('ours', 1, 2))
  assert.notDeepEqual(idOf('ours', 1, 2), idOf('ours', 1, 3))
})
