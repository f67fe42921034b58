/** What the dialers of all members (connections.ts) share: the available relays, and the pace of dials through them. */
import type { Connection } from '@libp2p/interface'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { IdleTimer } from '../base/own-time.ts'
import { maxCircuitDials } from '../limits/relays.ts'
import { relayOf } from '../network/addresses.ts'
import { type Neighbours, neighboursOf } from '../network/relay-choice.ts'
import type { Host } from './host.ts'

/** A dial gives up its place after this time, so that a relay that stalls dials cannot hold up the others for long. */
const placeMs: Milliseconds = 1_000

export class RelayPool {
  /** The other members that have an address. They are not necessarily connected. */
  readonly expected: readonly PeerId[]
  readonly #host: Host
  readonly #waiting: (() => void)[] = []
  #running = 0
  #neighbours: Neighbours | undefined

  constructor(host: Host, addresses: Readonly<Record<PeerId, readonly string[]>>, signal: AbortSignal) {
    this.#host = host
    this.expected = Object.keys(addresses).filter((peer) => peer !== host.self && addresses[peer]?.length)
    const onChange = ({ detail }: CustomEvent<Connection>) => {
      if (relayOf(detail) === undefined) this.#neighbours = undefined
    }
    for (const event of ['connection:open', 'connection:close'] as const)
      host.node.addEventListener(event, onChange, { signal })
  }

  get neighbours(): Neighbours {
    const { node, gater, links } = this.#host
    this.#neighbours ??= neighboursOf(
      node,
      (peer) => gater.isMember(peer),
      ({ remotePeer }) =>
        this.expected.includes(`${remotePeer}`) || links.addressesOf(`${remotePeer}`).length > 0,
    )
    return this.#neighbours
  }

  /** Whether another relay than `current` seems faster. If all are slow, this peer or the whole swarm is overloaded. */
  hasFasterThan(current: PeerId | undefined): boolean {
    const { node, links } = this.#host
    const { reachable, others } = this.neighbours
    const circuits = Map.groupBy(node.getConnections(), relayOf)
    return [...reachable, ...others].some((relay) => {
      const through = circuits.get(relay) ?? []
      return relay !== current && through.filter((one) => links.isSlow(one)).length <= through.length / 3
    })
  }

  /** Runs `dial` once fewer than `maxCircuitDials` others are running. All at once, they would miss their time limit. */
  async paced<T>(dial: () => Promise<T>): Promise<T> {
    if (this.#running < maxCircuitDials) this.#running += 1
    else await new Promise<void>((resolve) => this.#waiting.push(resolve))
    const { promise: isOver, resolve } = Promise.withResolvers<void>()
    const timer = new IdleTimer(placeMs, resolve).unref()
    void isOver.then(() => {
      timer.stop()
      const next = this.#waiting.shift()
      if (next === undefined) this.#running -= 1
      else next()
    })
    return dial().finally(resolve)
  }
}
