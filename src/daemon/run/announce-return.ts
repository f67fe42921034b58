/**
 * Tells the others that a restarted member is back while it still loads its script or checks its data. They then wait
 * for it as for a member that trains, and so for at most the round limit.
 */

import { protocolId } from '../../gossip/wire.ts'
import { timeoutSignal } from '../../peer/base/own-time.ts'
import { keepConnected } from '../../peer/host/connections.ts'
import { notePauseMs } from '../../peer/limits.ts'
import { attestationProtocol, exchangeAttestations } from '../../peer/services/attestations.ts'
import { type Note, noteProtocol } from '../../peer/services/member-notes.ts'
import { shareWithMembers } from '../../peer/services/share-with-members.ts'
import { hasTimetable } from '../../settings/defences.ts'
import { readAllChanges, readRunState } from '../../state/run-state.ts'
import { readEndVote } from '../../state/state-directory.ts'
import { ownFeatures } from '../../swarm-file/features.ts'
import { canChangeRoster, historyOf } from '../../swarm-file/resize-swarm.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import { readVotes } from '../run/open-pace.ts'
import type { PeerContext } from '../start/open-peer.ts'
import { startOverdueAfterMs } from '../waiting/overdue.ts'

/**
 * Returns the function that ends this, once the member can speak for itself. Undefined if nobody would wait.
 *
 * Without a round limit, the script may load for four training times, and at least two minutes.
 */
export async function announceReturn(
  { data, openHost, cleanup, log, expectRosterChanges }: PeerContext,
  swarm: KnownSwarm,
): Promise<(() => Promise<void>) | undefined> {
  const { membership, settings } = swarm
  if (membership === undefined || (await readRunState(data)).kind === 'finished') return undefined
  const changes = await readAllChanges(data, membership)
  const { members, f } = historyOf(swarm, membership.signed.roster, changes).current
  if (!hasTimetable({ ...settings, f })) return undefined
  const { run } = membership.signed.roster
  const note: Note = {
    size: settings.privacy === undefined ? null : 0,
    ...{ isWorking: true, isMeasuring: true, untrained: [], yours: [], missedYou: 0 },
    ...(await readVotes(data, settings, run)),
    wantsEnd: await readEndVote(data, run),
    features: ownFeatures,
  }
  const host = await openHost()
  const addresses = Object.fromEntries(members.map(({ peer }) => [peer, membership.addresses[peer] ?? []]))
  if (canChangeRoster(swarm)) expectRosterChanges()
  host.setMembers((peer) => Object.hasOwn(addresses, peer))
  let longestMs = 0
  const notes = shareWithMembers(host, noteProtocol, {
    valueFor: () => note,
    onValue(_, { trainingMs = 0 }) {
      longestMs = Math.max(longestMs, trainingMs)
    },
  })
  await notes.serve()
  // Without an answer, a member that has just restarted too would take this one for an earlier release.
  await exchangeAttestations(host, run, async () => ({ unawareStep: 0 }))
  notes.changed()
  const connections = keepConnected(host, addresses)

  const giveUp = () => {
    note.isWorking = false
    notes.changed()
  }
  const startedAt = performance.now()
  const timer = setInterval(() => {
    const overdueMs = startOverdueAfterMs(settings.synchrony, longestMs)
    if (!note.isWorking || performance.now() - startedAt < overdueMs) return
    log.warn('this member has still not joined its round, so the others no longer wait for it')
    giveUp()
  }, notePauseMs).unref()
  const close = () => {
    clearInterval(timer)
    connections.close()
    notes.close()
  }
  // If the start fails, the others go on at once.
  cleanup.add(async () => {
    giveUp()
    await notes.settled(timeoutSignal(notePauseMs))
    close()
  })
  return () => {
    close()
    return host.node.unhandle([noteProtocol.name, attestationProtocol.name].map((name) => protocolId(name)))
  }
}
