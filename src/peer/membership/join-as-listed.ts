/**
 * Joins a swarm whose roster has every listed peer. Any member that has the roster admits such a peer. So a founder
 * that refuses it, or lets it wait, cannot keep it out if it has the address of another member.
 */
import type { Libp2p } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { isCodedError } from '../../util/coded-error.ts'
import { withChildSignal } from '../../util/signal.ts'
import { systemClock } from '../base/system.ts'
import { peerError } from '../errors.ts'
import { admissionRequestTimeoutMs, candidatePauseMs } from '../limits/membership.ts'
import { parseAddresses } from '../network/invitation.ts'
import { type JoinOptions, join, peerOf, requestRosterAt, withInvited } from './admission-client.ts'
import type { CompleteSwarm } from './admission-frames.ts'

/** No honest member gives a listed peer one of these answers. */
const refusals = new Set(['PEER_NOT_LISTED', 'PEER_SWARM_FULL', 'PEER_OTHER_SWARM'])
const invalidAnswers = new Set(['PEER_BAD_ROSTER', 'PEER_BAD_ANSWER'])

/** Like `join`, but meanwhile asks the members other than the founder for the roster. @throws PEER_KEPT_OUT */
export function joinAsListed(host: Libp2p, options: JoinOptions): Promise<CompleteSwarm> {
  const invited = parseAddresses(options.address)
  const others = invited.filter((target) => peerOf(target) !== options.document.founder)
  return withChildSignal(options.signal, async (signal) => {
    const polled = pollForRoster(host, others, { ...options, signal }).then((swarm) => ({
      ...swarm,
      addresses: withInvited(swarm.addresses, invited),
    }))
    const joined = join(host, { ...options, signal }).catch((cause) => {
      if (!isCodedError(cause) || !(refusals.has(cause.code) || invalidAnswers.has(cause.code))) throw cause
      const problem = refusals.has(cause.code)
        ? peerError({ code: 'PEER_KEPT_OUT', answer: cause.code }, { cause })
        : cause
      if (others.length === 0) throw problem
      options.onRetry?.(problem)
      return polled
    })
    return Promise.race([joined, polled])
  })
}

/** Asks the members at `targets` in turn, until one has the roster. Rejects when `signal` aborts. */
async function pollForRoster(
  host: Libp2p,
  targets: readonly Multiaddr[],
  options: JoinOptions,
): Promise<CompleteSwarm> {
  const ask = async (addresses: readonly Multiaddr[]) => {
    const signal = AbortSignal.any([options.signal, AbortSignal.timeout(admissionRequestTimeoutMs)])
    const swarm = await requestRosterAt(host, addresses, { ...options, signal })
    if (swarm !== undefined) options.verify?.(swarm)
    return swarm
  }
  for (;;) {
    await systemClock.sleep(candidatePauseMs, options)
    options.signal.throwIfAborted()
    for (const addresses of Map.groupBy(targets, peerOf).values()) {
      // `join` reports the failures.
      const swarm = await ask(addresses).catch(() => undefined)
      if (swarm !== undefined) return swarm
    }
  }
}
