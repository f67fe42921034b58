import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LagDetector } from '../../../../src/peer/messages/lag-detector.ts'

function lagWith(f: number): { lag: LagDetector; noticed: number[] } {
  const noticed: number[] = []
  const roleOf = (peer: string) => (peer === 'server' ? 'server' : 'worker')
  const fOfRole = (role: string) => (role === 'server' ? 0 : f)
  return {
    lag: new LagDetector({ roleOf, f: fOfRole, onTooFarBehind: (step) => noticed.push(step) }),
    noticed,
  }
}

test('messages for later steps from only f members are ignored', () => {
  const { lag, noticed } = lagWith(2)
  for (const step of [50, 60, 70]) for (const attacker of ['a', 'b']) lag.observe(attacker, step, 10)
  assert.deepEqual(noticed, [])
})

test('f + 1 members beyond the window are reported once, with a step that an honest member has reached', () => {
  const { lag, noticed } = lagWith(2)
  lag.observe('attacker', 900, 10)
  lag.observe('other attacker', 800, 10)
  lag.observe('honest', 12, 10)
  lag.observe('honest too', 13, 10)
  assert.deepEqual(noticed, [12])
})

test('a member no longer counts when this peer has caught up with it', () => {
  const { lag, noticed } = lagWith(1)
  lag.observe('a', 11, 10)
  lag.observe('b', 25, 20)
  assert.deepEqual(noticed, [])
  lag.observe('a', 22, 20)
  assert.deepEqual(noticed, [22])
})

test('members are counted by role, and one server is enough if f = 0 for servers', () => {
  const { lag, noticed } = lagWith(1)
  lag.observe('a', 40, 10)
  assert.deepEqual(noticed, [])
  lag.observe('server', 30, 10)
  assert.deepEqual(noticed, [30])
})
