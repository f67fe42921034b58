import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RecentRounds } from '../../../../src/daemon/exact-returns/recent-rounds.ts'
import { VirtualClock } from '../../../../src/lab/simulator/virtual-clock.ts'
import { answered, failed } from '../../../../src/peer/membership/json-call.ts'
import type { Witnesses } from '../../../../src/peer/services/witnesses.ts'

const trainers = ['self', 'a', 'b', 'c']
const inputs = { senders: '0111', digest: 'ab' }
const agreed = { ...inputs, senders: ['a', 'b', 'c'] }
const graceMs = 2_500
const { signal } = new AbortController()

function scene() {
  const virtual = new VirtualClock()
  const clock = virtual.forMember(0)
  const usual = {
    self: 'self',
    trainers,
    f: 1,
    quorum: 3,
    graceMs,
    clock,
    isConnected: () => true,
    firstStepOf: () => 1,
  }
  const member = (ask: Witnesses['ask'], changes: Partial<Witnesses> = {}) =>
    new RecentRounds({ ...usual, ask, ...changes }, 0, 8)
  return { virtual, clock, member }
}

test('failed calls do not count as members that know no inputs, however long they fail', async () => {
  const { virtual, clock, member } = scene()
  const rounds = member(async (peer) =>
    peer === 'a' || clock.now() > 100_000 ? answered({ inputs }) : failed,
  )
  assert.deepEqual(await virtual.until(rounds.ofOthers(2, signal)), agreed)
})

test('a member that fails, lacks the round or claims the first turn delays only briefly', async () => {
  for (const result of [failed, answered({}), answered({ turn: 0 })]) {
    const { virtual, clock, member } = scene()
    const rounds = member(async (peer) =>
      peer === 'a' ? result : answered({ inputs: { ...inputs, digest: peer } }),
    )
    assert.equal(await virtual.until(rounds.ofOthers(2, signal, true)), undefined)
    assert.ok(clock.now() < 4 * graceMs)
  }
})

test('a member that reaches nobody does not conclude that its own inputs were right', async () => {
  const { virtual, member } = scene()
  const rounds = member(async () => failed, { isConnected: () => false })
  rounds.add(2, agreed)
  assert.equal(await virtual.until(rounds.hasDivergedIn(2, signal)), true)
})

test('members that ask each other take turns, so the late one gets the inputs of the others', async () => {
  const { virtual, clock, member } = scene()
  const ask: Witnesses['ask'] = async (peer) => answered(all.get(peer)?.attest({ step: 2, changes: 0 }) ?? {})
  const all = new Map(trainers.map((self) => [self, member(ask, { self })]))
  const endRound = async ([peer, rounds]: [string, RecentRounds]) => {
    const isLate = peer === 'self'
    const theirs = peer === 'a' ? undefined : await rounds.ofOthers(2, signal, isLate)
    rounds.add(2, theirs ?? (isLate ? { ...agreed, digest: 'late' } : agreed))
  }
  await virtual.until(Promise.all([...all].map(endRound)))
  for (const rounds of all.values()) assert.deepEqual(rounds.own(2), agreed)
  assert.ok(clock.now() < graceMs)
})

test('a liar that names the true updates cannot choose their digest', async () => {
  for (const liar of ['a', 'b', 'c']) {
    const { virtual, member } = scene()
    const rounds = member(async (peer) =>
      answered({ inputs: peer === liar ? { ...inputs, digest: 'forged' } : inputs }),
    )
    assert.deepEqual(await virtual.until(rounds.ofOthers(2, signal)), agreed, liar)
  }
})
