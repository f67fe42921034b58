import assert from 'node:assert/strict'
import { test } from 'node:test'
import { assessExchange } from '../../../src/agreement/assess-exchange.ts'

/** Assesses an exchange among the members a to g, with f = 2. Each letter of an argument is a member. */
function assess({ missing = '', away = '', attackers = '' }) {
  const received = [...'abcdefg']
    .filter((peer) => !missing.includes(peer))
    .map((peer) => ({ peer, value: 0 }))
  const knownFaults = {
    isAway: (peer: string) => away.includes(peer),
    isAttacker: (peer: string) => attackers.includes(peer),
  }
  return assessExchange(
    { received, missing: [...missing], invalid: [] },
    { n: 7, f: 2, policy: 'synchronous', step: 1, knownFaults },
  )
}

test('a missing member is late, unless it is away or a known attacker', () => {
  assert.deepEqual(assess({ missing: 'a' }), { late: 1, factor: 1 })
  assert.deepEqual(assess({ missing: 'ab', away: 'a', attackers: 'b' }), {
    late: 0,
    absent: 1,
    factor: 2 / 3,
  })
})

test('an absent member cannot take a place in f that a known attacker holds', () => {
  assert.deepEqual(assess({ missing: 'a', away: 'a', attackers: 'bc' }), { late: 1, factor: 1 })
})

test('attackers beyond f excuse no missing vector', () => {
  assert.deepEqual(assess({ missing: 'a', attackers: 'abc' }), { late: 1, factor: 1 })
})

test('a member that leaves after it has sent its vector is not absent', () => {
  assert.deepEqual(assess({ away: 'abc' }), { late: 0, factor: 2 / 3 })
})
