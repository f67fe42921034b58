/** The verdicts of src/protocols/local-steps/README.md, "Commit, then reveal", at member a. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Decoder } from '../../../../../src/messaging/codec.ts'
import { Quorums } from '../../../../../src/messaging/quorums.ts'
import { type MeshOverrides, wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import { Closings } from '../../../../../src/protocols/local-steps/commitments/closings.ts'
import {
  commitmentTo,
  decodeList,
} from '../../../../../src/protocols/local-steps/commitments/commitment-messages.ts'
import { RevealedUpdates } from '../../../../../src/protocols/local-steps/commitments/revealed-updates.ts'
import type { Update } from '../../../../../src/protocols/local-steps/updates/updates.ts'
import { finishPass } from '../../../../../src/util/block-pass.ts'
import { sha256, toHex } from '../../../../../src/util/digest.ts'
import type { ScratchSpace } from '../../../../../src/util/stored-data.ts'
import { a, b, c, d, evaluator, listOf, ScriptedSwarm, tolerance, trainers } from './scripted-swarm.ts'

const update = Uint8Array.of(1)
const decoder: Decoder<Update> = {
  decode: (payload) =>
    payload.length === 1
      ? { value: { before: '', after: '', size: 0, payload } }
      : { fault: 'CODEC_WRONG_LENGTH' },
}

function roundOf(overrides: MeshOverrides = {}) {
  const swarm = new ScriptedSwarm()
  const quorums = new Quorums([...trainers, evaluator], tolerance)
  const closings = new Closings(quorums)
  const events: string[] = []
  const record = (event: string) => (peer: string) => events.push(`${peer} ${event}`)
  const mesh = wrapMesh(swarm.meshOf(a), { blame: ({ peer, kind }) => record(kind)(peer), ...overrides })
  const wait = { addUpdate: record('revealed'), accept: record('holds'), refuse: record('refused') }
  const own = { update, commitment: commitmentTo(toHex(sha256(update)), a, 1) }
  const updates = new RevealedUpdates({
    mesh,
    step: 1,
    quorums,
    decoder,
    closings,
    own,
    wait,
    onChange: () => {},
  })
  const end = new AbortController()
  void updates.follow(end.signal)
  return {
    events,
    end,
    reveal: (peer: string, payload = update) => swarm.send([peer], 'update', payload),
    close(count: number, listed = trainers) {
      for (let i = 0; i < count; i++) closings.count(decodeList(trainers, listOf(update, listed)))
      updates.review()
    },
  }
}

test('an update holds once, whether it arrives before its witnesses or after them', async () => {
  const { events, reveal, close } = roundOf()
  await reveal(b)
  close(2)
  assert.deepEqual(events.splice(0), [`${b} revealed`])
  close(1)
  await reveal(c)
  assert.deepEqual(events.splice(0), [`${b} holds`, `${c} revealed`, `${c} holds`])
  close(1)
  assert.deepEqual(events, [])
})

test('a member that has committed late is refused before its update arrives, and is not blamed', async () => {
  const { events, reveal, close } = roundOf()
  close(2, [a, b, c])
  await reveal(d)
  assert.deepEqual(events, [`${d} refused`, `${d} revealed`])
})

test('an update that breaks its commitment is refused, and its sender is blamed by the others', async () => {
  const { events, reveal, close } = roundOf()
  close(3)
  await reveal(d, Uint8Array.of(2))
  assert.deepEqual(events.splice(0), [`${d} revealed`, `${d} refused`, `${d} AGREEMENT_BROKEN_COMMITMENT`])
  await reveal(a, Uint8Array.of(2))
  assert.deepEqual(events, [`${a} revealed`, `${a} refused`])
})

test('the own update holds without being hashed again', async () => {
  const passes: string[] = []
  const run: ScratchSpace['run'] = async (pass, input) => {
    passes.push(pass.name)
    return finishPass(pass, input)
  }
  const { events, reveal, close } = roundOf({ scratch: { run } as ScratchSpace })
  close(3)
  await reveal(a)
  assert.deepEqual([events, passes], [[`${a} revealed`, `${a} holds`], ['compare bytes']])
})

test('a malformed update is refused, and does not count as revealed', async () => {
  const { events, reveal } = roundOf()
  await reveal(d, Uint8Array.of(1, 2))
  assert.deepEqual(events, [`${d} CODEC_WRONG_LENGTH`, `${d} refused`])
})

test("an evaluator's update counts towards no threshold, whether it is well-formed or not", async () => {
  const [valid, invalid] = [roundOf(), roundOf()]
  await valid.reveal(evaluator)
  await invalid.reveal(evaluator, Uint8Array.of(1, 2))
  assert.deepEqual([valid.events, invalid.events], [[], [`${evaluator} CODEC_WRONG_LENGTH`]])
})

test('an update that another thread is still hashing when the wait ends gets no verdict', async () => {
  const run = async () => {
    end.abort()
    return toHex(sha256(update))
  }
  const { events, end, reveal, close } = roundOf({ scratch: { run } as unknown as ScratchSpace })
  close(3)
  await reveal(b)
  assert.deepEqual(events, [])
})
