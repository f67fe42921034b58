/** Finds the members of a swarm in the local network, by multicast DNS. Only `--mdns` loads this module. */
import type { Socket } from 'node:dgram'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { isStartable, type Libp2p, stop } from '@libp2p/interface'
import { mdns } from '@libp2p/mdns'
import type { Milliseconds } from '../../messaging/mesh.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { abortable } from '../../util/signal.ts'
import { componentsOf } from '../base/internals.ts'
import { systemClock } from '../base/system.ts'
import { dropBeyondShare } from '../base/work-budget.ts'
import { mdnsWorkPerSecondMs } from '../limits/cpu-time.ts'
import { maxAddresses, maxInvitedAddresses } from '../limits/network.ts'
import { dialableAddresses } from './addresses.ts'
import { formatAddresses } from './invitation.ts'

/**
 * The interval between a joiner's discovery queries. After the first answer, the joiner also waits this long for more.
 */
const searchIntervalMs: Milliseconds = 1_000
/**
 * The time between the mDNS queries that a member sends. A member only needs to answer, but `@libp2p/mdns` always sends
 * queries too, so the interval is long.
 */
const memberIntervalMs: Milliseconds = 3_600_000

/** The mDNS service name of a swarm. It contains only a hash of the swarm's id, so it does not reveal the id. */
function serviceOf(swarmId: string): string {
  return `_medoid-${toHex(sha256(Buffer.from(swarmId))).slice(0, 8)}._udp.local`
}

/**
 * Starts an mDNS service and returns its UDP socket. Limits the processor time spent on incoming packets, because
 * anybody can send them. The mDNS library does not expose the socket, so this function gets it from Node.js's
 * diagnostics channel `udp.socket`.
 */
export async function startMdnsWithCpuLimit(
  service: unknown,
  workPerSecondMs = mdnsWorkPerSecondMs,
): Promise<Socket> {
  const sockets: Socket[] = []
  const onSocket = (message: unknown) => sockets.push((message as { socket: Socket }).socket)
  subscribe('udp.socket', onSocket)
  const started = isStartable(service) && service.start()
  unsubscribe('udp.socket', onSocket)
  await started
  const [socket] = sockets
  if (socket === undefined) throw new Error('the mDNS service has opened no socket')
  for (const listener of socket.listeners('message') as ((...args: unknown[]) => void)[])
    socket.off('message', listener).on('message', dropBeyondShare(workPerSecondMs / 1_000, listener))
  return socket
}

/**
 * Advertises this peer's private addresses to peers that search for the swarm. Returns a function that stops
 * advertising.
 */
export async function advertise(node: Libp2p, swarmId: string): Promise<() => Promise<void>> {
  const service = mdns({ serviceTag: serviceOf(swarmId), interval: memberIntervalMs })(componentsOf(node))
  await startMdnsWithCpuLimit(service)
  return () => stop(service)
}

/**
 * Searches the local network for members of the swarm by mDNS, and returns their multiaddrs, separated by commas.
 * Anybody can answer the search, so the caller must verify the swarm's id.
 */
export async function discover(node: Libp2p, swarmId: string, signal: AbortSignal): Promise<string> {
  const options = { serviceTag: serviceOf(swarmId), interval: searchIntervalMs, broadcast: false }
  const service = mdns(options)(componentsOf(node))
  const found = new Map<string, readonly string[]>()
  const first = Promise.withResolvers<void>()
  service.addEventListener('peer', ({ detail: { id, multiaddrs } }) => {
    const addresses = dialableAddresses(id.toString(), multiaddrs.slice(0, maxAddresses).map(String), false)
    if (addresses.length === 0 || found.size >= maxInvitedAddresses) return
    found.set(id.toString(), addresses)
    first.resolve()
  })
  await startMdnsWithCpuLimit(service)
  try {
    await abortable(first.promise, signal)
    await systemClock.sleep(searchIntervalMs, { signal })
    return formatAddresses([...found.values()])
  } finally {
    await stop(service)
  }
}
