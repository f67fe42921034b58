/**
 * Lets the heartbeats of a large swarm follow the peer's own time. Each one sends lists of ids to eight members. By the
 * wall clock, an overloaded machine would spend much of a long round on them.
 */
import type { GossipSub } from '@chainsafe/libp2p-gossipsub'
import { gossipHeartbeatMs, isLargeSwarm } from '../../messaging/relay-times.ts'
import { skipHeartbeats } from '../base/internals.ts'
import { ownTimeMs } from '../base/own-time.ts'
import { maxSkippedHeartbeats } from '../limits/gossip.ts'

/** A skipped heartbeat does not age the messages, so each is still listed equally often. */
export function paceHeartbeats(gossip: Pick<GossipSub, 'getPeers'>, now = ownTimeMs): void {
  let last = now()
  let skipped = 0
  skipHeartbeats(gossip, () => {
    // Timers are inexact, so half an interval is enough.
    const isEarly = now() - last < gossipHeartbeatMs / 2
    if (isEarly && skipped < maxSkippedHeartbeats && isLargeSwarm(gossip.getPeers().length + 1)) {
      skipped++
      return true
    }
    last = now()
    skipped = 0
    return false
  })
}
