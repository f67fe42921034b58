import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeActivity } from '../../../../src/results/dashboard/progress-line.ts'
import type { DaemonStatus } from '../../../../src/results/status/status.ts'

test('a peer is never said to wait for itself', () => {
  const status: Partial<DaemonStatus> = {
    peer: 'a',
    doing: 'exchanging',
    members: [],
    names: { a: 'Oslo', b: 'Rome' },
  }
  const activity = (waitingFor: string[]) => describeActivity({ ...status, waitingFor } as DaemonStatus)

  assert.equal(activity(['a', 'b']), 'exchanging, waiting for Rome')
  assert.equal(activity(['a']), 'exchanging')
})
