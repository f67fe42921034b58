/** When a member rebuilds the list of a closing, and when it asks for it. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as settle } from 'node:timers/promises'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import { ClosingLists } from '../../../../../src/protocols/local-steps/commitments/closing-lists.ts'
import { closingFor } from '../../../../../src/protocols/local-steps/commitments/commitment-messages.ts'
import { a, b, c, commitmentOf, d, listOf, ScriptedSwarm, trainers } from './scripted-swarm.ts'

const update = Uint8Array.of(1)
const list = listOf(update, [a, b])

function listsWith(answer: Uint8Array) {
  const asked: string[] = []
  const counted: string[][] = []
  const mesh = wrapMesh(new ScriptedSwarm().meshOf(a), {
    async ask(peer) {
      asked.push(peer)
      return answer
    },
  })
  const lists = new ClosingLists(mesh, 1, trainers, (listed) => counted.push([...listed.keys()]))
  return {
    asked,
    counted,
    commit: (from: string) => lists.addCommitment({ from, payload: commitmentOf(update, from) }),
    close: (from: string) => lists.add({ from, payload: closingFor(trainers, list) }),
    reveal: () => lists.startAsking(new AbortController().signal),
  }
}

test('a member with the same commitments counts each closing once, in any order, and asks nobody', () => {
  const { asked, counted, commit, close, reveal } = listsWith(list)
  commit(a)
  close(b)
  commit(c)
  assert.deepEqual(counted, [])
  commit(b)
  reveal()
  close(c)
  commit(d)
  assert.deepEqual(counted, Array(2).fill([a, b]))
  assert.deepEqual(asked, [])
})

test('from the reveal on, a member asks for unknown lists, and counts each closing once', async () => {
  const { asked, counted, close, reveal } = listsWith(list)
  close(b)
  assert.deepEqual(asked, [])
  reveal()
  close(c)
  await settle()
  assert.deepEqual(asked, [b, c])
  assert.deepEqual(counted, Array(2).fill([a, b]))
})

test('a list that does not match the digest counts for nothing', async () => {
  const { counted, close, reveal } = listsWith(listOf(Uint8Array.of(2), [a, b]))
  close(b)
  reveal()
  await settle()
  assert.deepEqual(counted, [])
})
