import assert from 'node:assert/strict'
import { test } from 'node:test'
import { paceHeartbeats } from '../../../../src/peer/host/gossip-heartbeats.ts'

/** Returns how many of twelve heartbeats take place, if the peer gets this much own time in each interval. */
async function heartbeatsOf(members: number, ownMs: number): Promise<number> {
  let [now, count] = [0, 0]
  const gossip = { getPeers: () => new Array(members - 1), heartbeat: async () => count++ }
  paceHeartbeats(gossip, () => now)
  for (let interval = 0; interval < 12; interval++) {
    now += ownMs
    await gossip.heartbeat()
  }
  return count
}

test('an overloaded member of a large swarm skips heartbeats, but keeps every fourth', async () => {
  assert.equal(await heartbeatsOf(10, 900), 12)
  assert.equal(await heartbeatsOf(10, 300), 6)
  assert.equal(await heartbeatsOf(10, 0), 3)
  assert.equal(await heartbeatsOf(9, 0), 12)
})
