/**
 * Recovers the roster for a founder that has lost its state directory but still has its key. Such a founder must not
 * sign a second roster. Instead, it waits until members reconnect and asks them for the original roster, which it
 * recognises by its own signature.
 */
import type { Connection, Libp2p } from '@libp2p/interface'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { systemClock } from '../base/system.ts'
import { admissionRequestTimeoutMs } from '../limits/membership.ts'
import { type JoinOptions, requestRoster } from './admission-client.ts'
import type { CompleteSwarm } from './admission-frames.ts'

/**
 * The pause before this peer asks the next connected peer for the roster. This peer asks once on every new connection.
 * Without the pause, strangers could keep this peer busy by reconnecting again and again.
 */
const pauseMs: Milliseconds = 1_000

export interface LostRosterOptions extends Pick<JoinOptions, 'document' | 'roles' | 'signal'> {
  /** Whether `peer` is a joiner that waits for admission. Such a peer has no roster to give. */
  readonly isWaiting: (peer: PeerId) => boolean
  /** The maximum number of attackers among all members. */
  readonly f: number
}

/**
 * Recovers a founder's lost roster by asking the connected peers, one by one. Rejects when `signal` aborts.
 *
 * The founder's signature is not enough, because an attacker could send a signed roster from an earlier run of the
 * swarm. So a roster is accepted only when f + 1 of its members have sent it. At least one of those members is honest,
 * and an honest member sends only the current roster.
 */
export async function findLostRoster(host: Libp2p, options: LostRosterOptions): Promise<CompleteSwarm> {
  const asked = new WeakSet<Connection>()
  const sendersByRun = new Map<string, Set<PeerId>>()
  for (;;) {
    await systemClock.sleep(pauseMs, options)
    options.signal.throwIfAborted()
    const connection = host
      .getConnections()
      .find((one) => one.status === 'open' && !asked.has(one) && !options.isWaiting(`${one.remotePeer}`))
    if (connection === undefined) continue
    asked.add(connection)
    const signal = AbortSignal.any([options.signal, AbortSignal.timeout(admissionRequestTimeoutMs)])
    // Most peers have no roster, and need not answer.
    const swarm = await requestRoster(host, connection, { ...options, signal }).catch(() => undefined)
    const sender = `${connection.remotePeer}`
    if (!swarm?.signed.roster.members.some(({ peer }) => peer === sender)) continue
    const { run } = swarm.signed.roster
    const senders = sendersByRun.get(run) ?? new Set()
    sendersByRun.set(run, senders.add(sender))
    if (senders.size > options.f) return swarm
  }
}
