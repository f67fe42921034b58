/** Tells a member that others speak another wire version. Otherwise they would only look absent. */
import type { IdentifyResult } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { foreignWireVersion } from '../../gossip/wire.ts'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import type { Cleanup } from '../../util/cleanup.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { wireVersionError } from '../errors.ts'
import type { Host } from '../host/host.ts'
import type { RosterHistory } from './roster-history.ts'

interface WatchingPeer {
  readonly log: Log
  /** Ends the run with the error. */
  readonly fail: (error: Error) => void
  readonly cleanup: Cleanup
}

/** A peer stays so long before it ends, so that the others learn its version too. */
const lingerMs: Milliseconds = 2_000

/**
 * Checks the protocols that a member names on each connection. A member of another version gets one line in the log.
 * If most of the others have another version, this peer is the one that does not fit, and ends with that error. They
 * must be more than f, so that attackers cannot end it.
 */
export async function watchWireVersions(
  { log, fail, cleanup }: WatchingPeer,
  { node }: Pick<Host, 'node'>,
  history: Pick<RosterHistory, 'current'>,
): Promise<void> {
  const foreign = new Set<PeerId>()
  const reported = new Set<PeerId>()
  let ending: NodeJS.Timeout | undefined

  const check = (peer: PeerId, protocols: readonly string[]): void => {
    const { members, f } = history.current
    if (ending !== undefined || !members.some((member) => member.peer === peer)) return

    const theirs = foreignWireVersion(protocols)
    if (theirs === undefined) {
      foreign.delete(peer)
      return
    }

    foreign.add(peer)
    const error = wireVersionError(peer, theirs)
    const count = members.filter((member) => foreign.has(member.peer)).length
    if (count > f && 2 * count > members.length - 1) ending = setTimeout(() => fail(error), lingerMs)
    else if (!reported.has(peer)) log.error(...logLineOf(error))
    reported.add(peer)
  }

  const onIdentify = ({ detail }: CustomEvent<IdentifyResult>) => check(`${detail.peerId}`, detail.protocols)
  node.addEventListener('peer:identify', onIdentify)
  cleanup.add(() => {
    node.removeEventListener('peer:identify', onIdentify)
    clearTimeout(ending)
  })

  // A returning member has dialled the others while it was loading.
  for (const { peer } of history.current.members) {
    const known = await node.peerStore.get(peerIdFromString(peer)).catch(() => undefined)
    if (known !== undefined) check(peer, known.protocols)
  }
}
