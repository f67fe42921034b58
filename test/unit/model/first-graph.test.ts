import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readGraph } from '../../../src/model/graph/read.ts'
import { writeGraph } from '../../../src/model/graph/write.ts'
import { firstGraphParts } from '../../../src/model/training/first-graph.ts'
import { openModel } from '../../../src/model/training/open-model.ts'
import { sha256, toHex } from '../../../src/util/digest.ts'

const notes = new Map(Object.entries({ loss: 'cross-entropy', accuracy: '0.99', accuracyStep: '10' }))
const trained = { ...(await openModel('mlp', { seed: 1 })), notes }
const digestOf = (parts: readonly Uint8Array[]) => toHex(sha256(...parts))

test("the first model of a new swarm does not have the accuracy of the founder's trained file", async () => {
  const parts = await firstGraphParts(trained, 'none')
  assert.deepEqual(readGraph(Buffer.concat(parts)).notes, new Map([['loss', 'cross-entropy']]))
})

test('a swarm that has begun keeps its first model, with or without the accuracy', async () => {
  for (const signed of [digestOf([writeGraph(trained)]), digestOf(await firstGraphParts(trained, 'none'))])
    assert.equal(digestOf(await firstGraphParts(trained, 'none', signed)), signed)
})
