/**
 * Converts the network settings of an arm (one combination of a scenario's settings) to options of the simulator, and
 * describes them in words.
 */

import { formatBytes } from '../../util/format.ts'
import type { ArmSettings } from '../scenarios/scenario-schema.ts'
import { adversarialOrder, type DeliveryOrder, randomOrder } from '../simulator/asynchronous-transport.ts'
import { constant, exponential, type Latency, logNormal, uniform } from '../simulator/links.ts'
import { memberName, type SimOptions } from '../simulator/world.ts'

/**
 * Returns the options of the simulator for the links between members.
 *
 * During a partition, a side with n - f members continues. The other side can never catch up once it is further behind
 * than the window of rounds for which members keep messages.
 *
 * @param roles the role of each member; servers come first
 * @param attacks the attack of each attacker, by its index in the member list
 */
export function linkOptions(
  settings: ArmSettings,
  roles: readonly string[],
  attacks: ReadonlyMap<number, unknown>,
): Pick<SimOptions, 'latency' | 'link' | 'partitions' | 'asynchronous'> {
  const { n, network } = settings
  const { order, patience, partitions } = network
  if (order === 'timely') return { ...timedLinksOf(network, roles.length - n), partitions }
  return { partitions, asynchronous: { schedule: orderOf(order, settings, roles, attacks), patience } }
}

function timedLinksOf(
  network: ArmSettings['network'],
  servers: number,
): Pick<SimOptions, 'latency' | 'link'> {
  const { bytesPerSecond, loss, lossyMembers, retransmitMs } = network
  const limit = bytesPerSecond === 0 ? {} : { bytesPerSecond }
  const latency = latencyOf(network)
  const lossy = { loss, retransmitMs, ...limit }
  if (lossyMembers === 'all') return { latency, link: lossy }
  const sound = { ...lossy, loss: 0 }
  const isLossy = (position: number) => position >= servers && position < servers + lossyMembers
  return { latency, link: (from, to) => (isLossy(from) || isLossy(to) ? lossy : sound) }
}

function orderOf(
  order: Exclude<ArmSettings['network']['order'], 'timely'>,
  { f, seed }: ArmSettings,
  roles: readonly string[],
  attacks: ReadonlyMap<number, unknown>,
): DeliveryOrder {
  if (order === 'random') return randomOrder(seed)
  const peers = roles.map((_, position) => memberName(position, roles.length))
  const attackers = new Set(peers.filter((_, position) => attacks.has(position)))
  return adversarialOrder({
    honest: peers.filter((peer) => !attackers.has(peer)),
    attackers,
    f,
    seed: order === 'random-misses' ? seed : undefined,
  })
}

/** Returns the simulator option that sets how long each member computes. Empty if computing takes no time. */
export function workOptions({ workMs, slow }: ArmSettings): Pick<SimOptions, 'workMs'> {
  const own = new Map(slow.flatMap(({ members, workMs }) => members.map((position) => [position, workMs])))
  if (workMs === 0 && own.size === 0) return {}
  return { workMs: (position) => constant(own.get(position) ?? workMs) }
}

function latencyOf({ latency, latencyMs, jitterMs, sigma }: ArmSettings['network']): Latency {
  switch (latency) {
    case 'constant':
      return constant(latencyMs)
    case 'uniform':
      return uniform(latencyMs, latencyMs + jitterMs)
    case 'exponential':
      return exponential(jitterMs, latencyMs)
    case 'log-normal':
      return logNormal(latencyMs, sigma)
    default:
      return latency satisfies never
  }
}

type Facts = Pick<ArmSettings, 'network' | 'workMs' | 'slow'>

/**
 * Returns a description of links and computations, such as `links of 20 ms, 12.5 MB/s on each, nothing is lost; each
 * computation takes 5 ms`.
 */
export function describeNetwork({ network, workMs, slow }: Facts): string {
  const { partitions } = network
  const split = partitions.length === 0 ? [] : [`partitions: ${partitions.length}`]
  const links = [...(network.order === 'timely' ? timedInWords(network) : orderInWords(network)), ...split]
  const computing = workMs === 0 ? 'computing takes no time' : `each computation takes ${workMs} ms`
  const slower = slow.map(({ members, workMs }) => `, ${workMs} ms at ${members.join(', ')}`)
  return `${links.join(', ')}; ${computing}${slower.join('')}`
}

function timedInWords(network: Facts['network']): string[] {
  const { bytesPerSecond } = network
  const bandwidth =
    bytesPerSecond === 0 ? 'no limit on bandwidth' : `${formatBytes(bytesPerSecond)}/s on each`
  return [`links of ${latencyInWords(network)}`, bandwidth, lossInWords(network)]
}

function orderInWords({ order }: Facts['network']): string[] {
  return [`one message arrives each millisecond, in ${order} order`]
}

function latencyInWords({ latency, latencyMs, jitterMs, sigma }: Facts['network']): string {
  switch (latency) {
    case 'constant':
      return `${latencyMs} ms`
    case 'uniform':
      return `${latencyMs} to ${latencyMs + jitterMs} ms`
    case 'exponential':
      return `${latencyMs} ms and an exponential time of mean ${jitterMs} ms`
    case 'log-normal':
      return `a log-normal time of median ${latencyMs} ms, sigma ${sigma}`
    default:
      return latency satisfies never
  }
}

function lossInWords({ loss, lossyMembers, retransmitMs }: Facts['network']): string {
  if (loss === 0 || lossyMembers === 0) return 'nothing is lost'
  const where = lossyMembers === 'all' ? '' : ` at ${lossyMembers} members`
  return `${Number((100 * loss).toPrecision(3))} % lost${where} and repeated after ${retransmitMs} ms`
}
