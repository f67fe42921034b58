import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  type StateTransferOptions,
  witnessesOf,
} from '../../../../src/daemon/recovery/open-state-transfer.ts'
import { initSwarm, likeScript } from '../../../harness/init-swarm.ts'

test('a returning member gives each other one a quarter of the deadline, but 0.5 to 2.5 s', () => {
  const graceUnder = (deadlineMs: number) => {
    const swarm = initSwarm(likeScript(8), { synchrony: { deadlineMs } })
    const mesh = { self: 'a', members: ['a', 'b', 'c', 'd'] }
    return witnessesOf({ swarm, mesh } as unknown as StateTransferOptions).graceMs
  }
  assert.deepEqual([1_000, 4_000, 60_000].map(graceUnder), [500, 1_000, 2_500])
})
