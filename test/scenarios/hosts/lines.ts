/**
 * Hosts far from each other. Each has a line of its own to one router, which delays all packets.
 *
 *     const lines = await Lines.create(network, 2)
 *     await lines.set({ mbit: 400, roundTripMs: 200 })
 *     lines.host(0).spawn(process.execPath, ['src/cli.ts', 'up', '--listen', `/ip4/${addressOf(0)}/tcp/0`])
 *
 * Needs `cc` and /dev/net/tun. Everything ends with the network.
 */
import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'
import type { Host, TestNetwork } from './namespaces.ts'

export interface Line {
  /** The rate in each direction, with the headers of Ethernet, IP and TCP. */
  readonly mbit: number
  /** Between any two hosts, while the queues are empty. */
  readonly roundTripMs: number
}

export const addressOf = (host: number) => `10.0.0.${host + 1}`
const gateway = '10.0.0.254'
/** Linux's 4 MB for sending would hold a stream below 160 Mbit/s at 200 ms. */
const tcpBufferBytes = 64 * 2 ** 20

/** A host's own queue drops nothing: TCP keeps it short, as before a real network card. */
const ownQueueMs = 2_000

/** By default the queue holds one round trip, and at least 50 ms. A burst of 8 ms makes up for late timers. */
function shape(device: string, { mbit, roundTripMs }: Line, queueMs = Math.max(50, roundTripMs)): string {
  const burstBytes = Math.max(2 ** 14, Math.round(mbit * 1000))
  return `tc qdisc replace dev ${device} root tbf rate ${mbit}mbit burst ${burstBytes} latency ${queueMs}ms`
}

/**
 * Lets TCP hand over 4 ms of the line at once: single segments would keep the processors busy. `tcp_tso_rtt_log` allows
 * that for distant hosts too, and the flush tells open connections.
 */
function batch({ mbit }: Line): string {
  const bytes = Math.min(2 ** 16, Math.max(2 ** 12, Math.round(mbit * 500)))
  return `ip link set eth0 gso_max_size ${bytes} && ip route flush cache`
}

export class Lines {
  readonly hosts: Host[] = []
  readonly #router: Host
  readonly #delay: ChildProcessWithoutNullStreams

  private constructor(router: Host, program: string) {
    this.#router = router
    // Busy hosts must not lengthen the line. Without the right to, `nice` only warns.
    this.#delay = router.spawn('nice', ['-n', '-20', program])
  }

  /** Adds `count` hosts to the network. Their lines have no limit and no delay until `set`. */
  static async create(network: TestNetwork, count: number, congestionControl = 'cubic'): Promise<Lines> {
    await using directory = await makeTemporaryDirectory('medoid-lines-')
    const program = join(directory.path, 'delay')
    const router = await network.addHost()
    await router.run(`cc -O2 -o '${program}' '${join(import.meta.dirname, 'delay.c')}'
      sysctl net.ipv4.ip_forward=1 net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.default.rp_filter=0
      ip address add ${gateway} dev lo
      ip tuntap add delay mode tun vnet_hdr
      ip link set delay up txqueuelen 10000
      ip route add default dev delay table 1`)
    const lines = new Lines(router, program)
    await lines.#setDelay(0)
    for (let index = 0; index < count; index++) {
      const host = await network.addHost()
      await router.run(`ip link add name line${index} up type veth peer name eth0 netns ${host.pid}
        ip route add ${addressOf(index)} dev line${index}
        ip rule add iif line${index} table 1`)
      await host.run(`ip address add ${addressOf(index)} dev eth0
        ip link set eth0 up
        ip route add 10.0.0.0/24 via ${gateway} dev eth0 onlink congctl ${congestionControl}
        sysctl net.ipv4.tcp_tso_rtt_log=31 net.ipv4.tcp_slow_start_after_idle=0
        sysctl net.ipv4.tcp_wmem='4096 16384 ${tcpBufferBytes}' net.ipv4.tcp_rmem='4096 131072 ${tcpBufferBytes}'`)
      lines.hosts.push(host)
    }
    return lines
  }

  host(index: number): Host {
    const host = this.hosts[index]
    if (!host) throw new RangeError(`There is no host ${index}.`)
    return host
  }

  /** Changes all lines, also while they are in use. `mbitOf` gives single hosts another rate. */
  async set(line: Line, mbitOf: Readonly<Record<number, number>> = {}): Promise<void> {
    await this.#setDelay(line.roundTripMs)
    for (const [index, host] of this.hosts.entries()) {
      const own = { ...line, mbit: mbitOf[index] ?? line.mbit }
      await Promise.all([
        host.run(batch(line)),
        host.run(shape('eth0', own, ownQueueMs)),
        this.#router.run(shape(`line${index}`, own)),
      ])
    }
  }

  /** The bytes that each host's line has carried since the first `set`, with headers. */
  traffic(): Promise<{ sent: number; received: number }[]> {
    const bytes = async (host: Host, device: string) =>
      Number(/Sent (\d+)/.exec(await host.run(`tc -s qdisc show dev ${device}`))?.[1])
    return Promise.all(
      this.hosts.map(async (host, index) => ({
        sent: await bytes(host, 'eth0'),
        received: await bytes(this.#router, `line${index}`),
      })),
    )
  }

  async #setDelay(roundTripMs: number): Promise<void> {
    this.#delay.stdin.write(`${Math.round(roundTripMs * 500)}\n`)
    await once(this.#delay.stdout, 'data', { signal: AbortSignal.timeout(10_000) })
  }
}
