import assert from 'node:assert/strict'
import { test } from 'node:test'
import { expectedNumber } from '../../../../src/daemon/membership/member-number.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'

test('a joiner knows its number in advance if the settings list exactly the members', () => {
  const { settings } = resolveSwarm({ defaults: 'plain', n: 4 })
  const numbers = (...peers: string[]) => {
    const listed = { ...settings, membership: { ...settings.membership, policy: 'listed' as const, peers } }
    return ['a', 'b', 'Z'].map((self) => expectedNumber(listed, 'founder', self))
  }
  assert.deepEqual(numbers('b', 'Z', 'a'), [3, 4, 2])
  assert.deepEqual(numbers('b', 'founder', 'Z', 'a'), [3, 4, 2])
  assert.deepEqual(numbers('b', 'Z', 'a', 'spare'), [undefined, undefined, undefined])
  assert.equal(expectedNumber(settings, 'founder', 'b'), undefined)
  assert.equal(expectedNumber({ ...settings, n: 2 }, 'founder', 'b'), 2)
})
