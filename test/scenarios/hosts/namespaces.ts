/**
 * Several hosts on one Linux machine. Each host is a network namespace, and none has a route to the machine's network.
 *
 *     const network = await TestNetwork.create()
 *     const host = await network.addHost()
 *     await network.connect(host, { bridge: 'lan', addresses: ['192.0.2.1/24'] })
 *     host.spawn(process.execPath, ['src/cli.ts', 'up'])
 *     await network.close()
 *
 * Needs util-linux, iproute2 and nftables. It needs no root where users may create user namespaces. The namespaces have
 * no names, and the kernel kills their processes when this process ends. So nothing stays behind, even after SIGKILL.
 */
import { type ChildProcessWithoutNullStreams, type SpawnOptionsWithoutStdio, spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'

const isRoot = process.getuid?.() === 0
/** A process that keeps its namespaces alive until its input closes. */
const holder = ['sh', '-c', 'echo ready && exec cat']

/** One network namespace. All hosts of a network share their mounts, which the machine does not see. */
export class Host {
  /** The process that holds the namespace. `ip link set DEVICE netns PID` takes this number. */
  readonly pid: number
  readonly #children = new Set<ChildProcessWithoutNullStreams>()

  private constructor(process: ChildProcessWithoutNullStreams, pid: number) {
    this.pid = pid
    this.#track(process)
  }

  /** The host of a `holder` process, as soon as this process is in its own namespace. */
  static async of(process: ChildProcessWithoutNullStreams): Promise<Host> {
    await once(process, 'spawn')
    const failure = await Promise.race([once(process.stdout, 'data').then(() => {}), text(process.stderr)])
    if (failure !== undefined || process.pid === undefined)
      throw new Error(`Cannot create a namespace: ${failure}Run as root, or allow user namespaces.`)
    const host = new Host(process, process.pid)
    await host.run('ip link set lo up')
    return host
  }

  /** Starts a program on this host. The child is the program itself, so signals reach it. */
  spawn(program: string, args: readonly string[], options: SpawnOptionsWithoutStdio = {}) {
    const user = isRoot ? [] : ['--user', '--preserve-credentials']
    const enter = [`--target=${this.pid}`, ...user, '--net', '--mount']
    const start = ['setpriv', '--pdeathsig=KILL', 'env', `--chdir=${options.cwd ?? process.cwd()}`]
    return this.#track(spawn('nsenter', [...enter, ...start, program, ...args], options))
  }

  /** Runs a shell script on this host and returns its output. Rejects at the first command that fails. */
  async run(script: string): Promise<string> {
    const child = this.spawn('sh', ['-ec', `PATH=$PATH:/usr/sbin:/sbin\n${script}`])
    const [out, errors, [code]] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, 'close'),
    ])
    if (code !== 0) throw new Error(`"${script}" ended with ${code}: ${errors}`)
    return out
  }

  /** Replaces a table of nftables, such as `inet firewall`, in one transaction. Without chains, it filters nothing. */
  async setTable(table: string, chains = ''): Promise<void> {
    await this.run(
      `nft -f - <<'END'\ntable ${table}\ndelete table ${table}\ntable ${table} {\n${chains}\n}\nEND`,
    )
  }

  /** The path under which this process reaches an absolute path of the host, including the host's mounts. */
  path(absolute: string): string {
    return `/proc/${this.pid}/root${absolute}`
  }

  /** Kills the processes that `spawn` started, and waits for their end. */
  async close(): Promise<void> {
    await Promise.all([...this.#children].map((child) => child.kill('SIGKILL') && once(child, 'exit')))
  }

  #track(child: ChildProcessWithoutNullStreams): ChildProcessWithoutNullStreams {
    this.#children.add(child)
    return child.once('exit', () => this.#children.delete(child))
  }
}

/** A cable from a host to a bridge. */
export interface Link {
  /** The name of the bridge, at most 15 characters. The first link to a bridge creates it. */
  readonly bridge: string
  /** IPv4 or IPv6 addresses with the length of their prefix. */
  readonly addresses: readonly string[]
  /** @default 'eth0' */
  readonly device?: string
  /** The speed in each direction, in Mbit/s. A queue holds the packets of 50 ms. @default no limit */
  readonly mbit?: number | undefined
}

/** Hosts and the bridges between them. A router is a host with two links. */
export class TestNetwork {
  /** The namespace of the bridges. */
  readonly hub: Host
  readonly #hosts: Host[] = []
  readonly #bridges = new Map<string, Promise<unknown>>()
  #ports = 0

  private constructor(hub: Host) {
    this.hub = hub
  }

  /** A network without hosts. */
  static async create(): Promise<TestNetwork> {
    const user = isRoot ? [] : ['--map-root-user']
    return new TestNetwork(await Host.of(spawn('unshare', [...user, '--net', '--mount', ...holder])))
  }

  /** A new host that has only a loopback device. */
  async addHost(): Promise<Host> {
    const host = await Host.of(this.hub.spawn('unshare', ['--net', ...holder]))
    this.#hosts.push(host)
    return host
  }

  /** Connects `host` to a bridge. */
  async connect(host: Host, { bridge, addresses, device = 'eth0', mbit }: Link): Promise<void> {
    if (!this.#bridges.has(bridge))
      this.#bridges.set(bridge, this.hub.run(`ip link add name ${bridge} up type bridge mcast_snooping 0`))
    await this.#bridges.get(bridge)
    const port = `port${this.#ports++}`
    await this.hub.run(
      `ip link add name ${port} up master ${bridge} type veth peer name ${device} netns ${host.pid}`,
    )
    // Without `nodad`, an IPv6 address is unusable for its first seconds.
    const add = (address: string) =>
      `ip address add ${address} dev ${device} ${address.includes(':') ? 'nodad' : ''}`
    await host.run([...addresses.map(add), `ip link set dev ${device} up`].join('\n'))
    if (mbit === undefined) return
    const shape = (end: string) => `tc qdisc add dev ${end} root tbf rate ${mbit}mbit burst 32k latency 50ms`
    await Promise.all([host.run(shape(device)), this.hub.run(shape(port))])
  }

  /** Ends all hosts and their processes. */
  async close(): Promise<void> {
    await Promise.all(this.#hosts.map((host) => host.close()))
    await this.hub.close()
  }
}
