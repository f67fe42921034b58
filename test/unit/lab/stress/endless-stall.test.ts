import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isStalledForGood } from '../../../../src/lab/rehearsal/endless-stall.ts'

test('only a stall for an invalid update, in a swarm that needs every update, ends a rehearsal', () => {
  const fault = { peer: 'attacker', code: 'CODEC_NOT_FINITE', message: '', count: 1 }
  const stall = { swarm: { f: 0 }, stalled: true, waitingFor: ['attacker'], faults: [fault] }
  assert.ok(isStalledForGood(stall, 'attacker'))
  const passing = [
    { swarm: { f: 1 } },
    { stalled: false },
    { waitingFor: ['slow'] },
    { faults: [{ ...fault, code: 'MESH_STALE' }] },
  ]
  for (const change of passing)
    assert.ok(!isStalledForGood({ ...stall, ...change }, 'attacker'), JSON.stringify(change))
})
