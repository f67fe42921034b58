/** A simulated swarm: members, their meshes and the links between them, in virtual time, from one seed. */
import type { InboxLimits } from '../../messaging/inbox.ts'
import {
  type DescribeTag,
  defaultWindow,
  type Fault,
  type Member,
  type Milliseconds,
  type PeerId,
} from '../../messaging/mesh.ts'
import { seededRandom } from '../../util/prng.ts'
import { AsynchronousTransport, type AsynchronousTransportOptions } from './asynchronous-transport.ts'
import { checkPartition, type Partition } from './connections.ts'
import type { Transport } from './links.ts'
import { checkLink, type Latency, type Link, type LinkOf, TimedTransport, uniform } from './links.ts'
import { deriveSeed } from './message-random.ts'
import { Network } from './network.ts'
import type { StorePayload } from './payload-files.ts'
import { SimMesh } from './sim-mesh.ts'
import { Trace, type TraceSink } from './trace.ts'
import type { DaemonBytes } from './traffic.ts'
import { type ProcessState, VirtualClock } from './virtual-clock.ts'

export interface SimOptions {
  readonly n: number
  readonly seed: number
  /** The role of each member, in the order of the members. @default `peer` for all */
  readonly roles?: readonly string[] | undefined
  readonly describe: (member: number) => DescribeTag
  readonly limits?: InboxLimits
  /** The latency of links for which `link` gives none. @default uniform from 5 to 100 ms */
  readonly latency?: Latency
  /**
   * Link properties such as bandwidth and loss: one value for all links, or a function of the sender's and receiver's
   * indices.
   */
  readonly link?: Partial<Link> | ((from: number, to: number) => Partial<Link>)
  /**
   * Replaces the links with an adversary that chooses which message arrives next. `patience` limits how long it can
   * hold a message back.
   */
  readonly asynchronous?: Pick<AsynchronousTransportOptions, 'schedule' | 'patience' | 'choiceMs'>
  readonly partitions?: readonly Partition[]
  /** Virtual time that each computation of a member takes, such as a gradient. @default 0 */
  readonly workMs?: (member: number) => Latency
  /** Whether the member with this index relays other members' broadcasts. @default every member does */
  readonly forwards?: (member: number) => boolean
  /**
   * Whether to skip copying the payloads that a member publishes. Safe only if the member never modifies them
   * afterwards. @default false
   */
  readonly zeroCopy?: (member: number) => boolean
  /** Writes a large payload to a file. @default all payloads stay in memory */
  readonly storePayload?: StorePayload | undefined
  /** Corrects the count of bytes for payloads that daemons would encode more briefly. @default no correction */
  readonly daemonBytes?: DaemonBytes | undefined
  /** Ticks of virtual time in a millisecond. Fewer ticks make the simulation faster. @default 1000 */
  readonly ticksPerMs?: number
  readonly onTrace?: TraceSink
}

/** A fault with its reporter and the time of the report. */
export interface ReportedFault extends Fault {
  readonly by: PeerId
  readonly atMs: Milliseconds
}

export interface SimWorld {
  readonly clock: VirtualClock
  readonly network: Network
  readonly trace: Trace
  /** The meshes in the order of the members. A restarted member has a new mesh. */
  readonly meshes: readonly SimMesh[]
  readonly blames: readonly ReportedFault[]
  /**
   * Ends the process of the member with this index. The process sends and receives nothing more, and none of its
   * pending calls settle.
   */
  crash(position: number): void
  /**
   * Restarts the member with this index, which loses all its state. The other members resend the messages that they
   * still hold.
   */
  restart(position: number): SimMesh
}

export const simLimits: InboxLimits = {
  window: defaultWindow,
  maxPendingPerPeer: 1024,
  maxPendingBytesPerPeer: Number.POSITIVE_INFINITY,
}

/** Returns the name of a simulated member: `p000`, `p001`, and so on. Zero padding makes the names sort by index. */
export function memberName(position: number, n = 1000): PeerId {
  return `p${String(position).padStart(Math.max(3, String(n - 1).length), '0')}`
}

/** @throws SIM_BAD_LINK, SIM_BAD_PARTITION */
export function simulate(options: SimOptions): SimWorld {
  const { n, seed, roles, limits = simLimits, ticksPerMs = 1000, partitions = [] } = options
  const clock = new VirtualClock({ ticksPerMs })
  const peers = Array.from({ length: n }, (_, i) => memberName(i, n))
  const members: readonly Member[] = peers.map((peer, i) => ({ peer, role: roles?.[i] ?? 'peer' }))
  const trace = new Trace(clock, peers, options.onTrace)
  const network = new Network({
    members,
    seed,
    transport: createTransport(options, clock, peers),
    trace,
    clock,
    window: limits.window,
    storePayload: options.storePayload,
    daemonBytes: options.daemonBytes,
  })
  const blames: ReportedFault[] = []
  const processes: ProcessState[] = []

  const start = (position: number, ...incarnation: readonly number[]) => {
    const self = peers[position] ?? ''
    const process = { hasEnded: false }
    processes[position] = process
    return new SimMesh({
      network,
      members,
      position,
      describe: options.describe(position),
      limits,
      clock: clock.forMember(position, process, workOf(options, position)),
      random: seededRandom(seed, 'mesh', self, ...incarnation),
      forwards: options.forwards?.(position) ?? true,
      zeroCopy: options.zeroCopy?.(position) ?? false,
      process,
      onFault: (fault) => blames.push({ ...fault, by: self, atMs: clock.now() }),
    })
  }
  const meshes = peers.map((_, i) => start(i))
  for (const { sides, fromMs, untilMs } of partitions.map((partition) => checkPartition(partition, n)))
    clock.after(fromMs, () => clock.after(untilMs - fromMs, network.partition(sides)))

  let restarts = 0
  return {
    clock,
    network,
    trace,
    meshes,
    blames,
    crash(position) {
      const process = processes[position]
      if (process !== undefined) process.hasEnded = true
      network.crash(position)
    },
    restart(position) {
      const mesh = start(position, ++restarts)
      meshes[position] = mesh
      return mesh
    },
  }
}

function createTransport(options: SimOptions, clock: VirtualClock, peers: readonly PeerId[]): Transport {
  const { latency = uniform(5, 100), link = {}, asynchronous } = options
  if (asynchronous !== undefined) return new AsynchronousTransport({ clock, peers, ...asynchronous })
  if (typeof link !== 'function') {
    const same = checkLink({ latency, ...link })
    return new TimedTransport(clock, () => same)
  }
  const linkOf: LinkOf = (from, to) => checkLink({ latency, ...link(from, to) })
  return new TimedTransport(clock, linkOf)
}

/**
 * Returns a function that picks a random duration for a member's next computation; undefined if computations take no
 * time.
 */
function workOf({ workMs, seed }: SimOptions, position: number): (() => Milliseconds) | undefined {
  if (workMs === undefined) return undefined
  const takes = workMs(position)
  const random = seededRandom(deriveSeed(seed, 'work'), position)
  return () => takes(random)
}
