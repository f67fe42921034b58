/** Members of all releases must agree on these tags and bytes. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  closingFor,
  commitmentLengths,
  decodeList,
  describeCommitments,
  encodeList,
  sendersIn,
} from '../../../../../src/protocols/local-steps/commitments/commitment-messages.ts'
import { sha256, toHex } from '../../../../../src/util/digest.ts'
import { planOf } from '../../protocol-swarm.ts'
import { tagOf } from './scripted-swarm.ts'

const trainers = [...'abcdefghij']
const plan = { ...planOf({ protocol: 'local-steps', n: 9, f: 1, steps: 1 }), commitReveal: true }
/** A digest may contain zeros. */
const commitment = new Uint8Array(32).fill(1, 31)
const listed = [...'achj']
const list = encodeList(trainers, new Map(listed.map((peer) => [peer, commitment])))

test('a list has 32 bytes for each trainer: its commitment, or zeros', () => {
  assert.deepEqual(
    [...list],
    trainers.flatMap((peer) => [...(listed.includes(peer) ? commitment : new Uint8Array(32))]),
  )
  assert.deepEqual(decodeList(trainers, list), new Map(listed.map((peer) => [peer, toHex(commitment)])))
})

test('a closing is the digest of its list, and a bit for each listed trainer from the lowest bit on', () => {
  const closing = Uint8Array.of(...sha256(list), 0b1000_0101, 0b10)
  assert.deepEqual(closingFor(trainers, list), closing)
  assert.deepEqual(sendersIn(trainers, closing), listed)
  assert.deepEqual(sendersIn(trainers, closing.subarray(0, 33)), [...'ach'])
})

test('a closing grows by a byte for each eight trainers', () => {
  assert.deepEqual(commitmentLengths(plan), [32, 34])
  assert.deepEqual(commitmentLengths({ ...plan, evaluators: new Set('z') }), [32, 33])
})

test('commitments and closings go to all members, and lists only to those that ask', () => {
  const describe = (kind: string) => describeCommitments(plan, tagOf(kind))
  assert.partialDeepStrictEqual(describe('commit'), { maxBytes: 32, audience: 'all' })
  assert.partialDeepStrictEqual(describe('close'), { maxBytes: 34, audience: 'all' })
  assert.partialDeepStrictEqual(describe('list'), {
    maxBytes: 9 * 32,
    audience: 'recipients',
    isPublic: true,
  })
  assert.equal(describe('update'), undefined)
})

test('a swarm has these messages only with commitReveal and f > 0', () => {
  for (const other of [
    { ...plan, f: 0 },
    { ...plan, commitReveal: false },
  ]) {
    assert.deepEqual(commitmentLengths(other), [])
    assert.equal(describeCommitments(other, tagOf('commit')), undefined)
  }
})
