/** Runs any protocol in the simulator on the quadratic learner. The test defines the attackers. */

import { parseAgreementRule } from '../../../src/agreement/rule.ts'
import type { StepReport } from '../../../src/agreement/step-report.ts'
import type { Link } from '../../../src/lab/simulator/links.ts'
import { type Latency, uniform } from '../../../src/lab/simulator/links.ts'
import type { TraceSink } from '../../../src/lab/simulator/trace.ts'
import { type SimWorld, simLimits, simulate } from '../../../src/lab/simulator/world.ts'
import { Attendance } from '../../../src/messaging/deadlines/attendance.ts'
import { defaultWindow, type Mesh } from '../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../src/messaging/wrap-mesh.ts'
import type { Learner } from '../../../src/model/learner.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import type { Protocol, ProtocolPlan, RunOptions, Traffic } from '../../../src/protocols/protocol.ts'
import { parseProtocol } from '../../../src/protocols/protocol-table.ts'
import { listRoles } from '../../../src/protocols/roles.ts'
import { seededRandom } from '../../../src/util/prng.ts'

export const dimension = 6

/** Replaces the mesh or the learner of a member that runs the protocol. With neither, the member runs nothing. */
export interface Attacker {
  readonly mesh?: (mesh: Mesh, world: SimWorld, plan: ProtocolPlan) => Mesh
  readonly learner?: (honest: Learner) => Learner
}

/** Runs no protocol, so it is silent. */
export const silent: Attacker = {}

export interface ProtocolSwarm {
  /** The text of the protocol, as in a swarm file. */
  readonly protocol: string
  /** Number of members that train. The protocol's servers come before them. */
  readonly n: number
  readonly f: number
  readonly steps: number
  readonly seed?: number
  readonly late?: number
  readonly rule?: string
  readonly modelRule?: string
  readonly policy?: 'synchronous' | 'quorum'
  readonly deadlineMs?: number
  readonly latency?: Latency
  readonly link?: Partial<Link> | ((from: number, to: number) => Partial<Link>)
  readonly workMs?: (member: number) => Latency
  /** Standard deviation of the honest members' optima around 1. @default 0.3 */
  readonly apart?: number
  /** Standard deviation of the noise on gradients. @default 0 */
  readonly noise?: number
  readonly rate?: number
  /** Number of parameters of the model. @default 6 */
  readonly dimension?: number
  /** By position among all members. Servers come first. */
  readonly attackers?: ReadonlyMap<number, Attacker>
  /** Replaces the mesh of each honest member. */
  readonly honestMesh?: (mesh: Mesh) => Mesh
  readonly honestLearner?: (learner: Learner) => Learner
  /** Options of the run beside the plan. */
  readonly options?: Partial<RunOptions>
  readonly honestOptions?: Partial<RunOptions>
  /** Also receives the trace, so that a failing test can show its last lines. */
  readonly onTrace?: TraceSink
  /** A member stops after the first report for which this returns true. @default after the last step */
  readonly isEnough?: (report: StepReport) => boolean
}

export interface ProtocolRun {
  readonly protocol: Protocol
  readonly world: SimWorld
  /** By position; empty for attackers. */
  readonly reports: readonly (readonly StepReport[])[]
  /** Final models of the honest members that keep the result, by position. */
  readonly models: ReadonlyMap<number, Float32Array>
  /** The mean of the honest trainers' optima, where their mean loss is smallest. */
  readonly best: Float64Array
  readonly trace: readonly string[]
}

/** Rejects with the error of an honest member's protocol, or with SIM_STALLED if no event is left. */
export async function runProtocol(swarm: ProtocolSwarm): Promise<ProtocolRun> {
  const { n, steps, seed = 1, policy = 'synchronous', deadlineMs = 200 } = swarm
  const protocol = parseProtocol(swarm.protocol)
  const roles = listRoles(protocol, n)
  const attackers = swarm.attackers ?? new Map<number, Attacker>()
  const plan = planOf(swarm)
  const trace: string[] = []
  const window = Math.max(defaultWindow, protocol.window?.(plan) ?? 0)
  const fullPlan = { ...plan, ...swarm.options }
  const describe = protocol.describe(fullPlan, membersOf(roles))
  const world: SimWorld = simulate({
    n: roles.length,
    roles,
    seed,
    describe: () => describe,
    latency: swarm.latency ?? uniform(1, 20),
    limits: { ...simLimits, window },
    forwards: (position) => !attackers.has(position),
    ...(swarm.link && { link: swarm.link }),
    ...(swarm.workMs && { workMs: swarm.workMs }),
    onTrace: (line) => {
      trace.push(line)
      swarm.onTrace?.(line)
    },
  })
  const first = protocol.servers.length
  const learners = roles.map((_, position) => {
    const learner = learnerOf(swarm, protocol, position - first)
    return attackers.get(position)?.learner?.(learner) ?? swarm.honestLearner?.(learner) ?? learner
  })
  const over = new AbortController()
  const take = async (position: number): Promise<readonly StepReport[]> => {
    const mesh = world.meshes[position] as Mesh
    const attacker = attackers.get(position)
    const seen = attacker?.mesh?.(wrapMesh(mesh, {}), world, fullPlan) ?? swarm.honestMesh?.(mesh) ?? mesh
    const options: RunOptions = {
      ...plan,
      steps,
      window,
      wait: policy === 'synchronous' ? { policy, deadlineMs, attendance: new Attendance(2) } : { policy },
      signal: over.signal,
      ...swarm.options,
      ...(attacker === undefined && swarm.honestOptions),
    }
    const reports: StepReport[] = []
    for await (const report of protocol.run(seen, learners[position] as Learner, options)) {
      reports.push(report)
      if (swarm.isEnough?.(report)) break
    }
    return reports
  }
  const positions = [...roles.keys()]
  const isActive = (position: number) => {
    const attacker = attackers.get(position)
    return attacker === undefined || attacker.mesh !== undefined || attacker.learner !== undefined
  }
  const lying = Promise.allSettled(positions.filter((i) => attackers.has(i) && isActive(i)).map(take))
  const honest = positions.filter((i) => !attackers.has(i))
  const taken = await world.clock.until(Promise.all(honest.map(take)))
  over.abort(new Error('the honest members are done'))
  // The signal ends the attackers' runs, but they may still need virtual time to stop.
  await world.clock.until(lying)

  const models = new Map<number, Float32Array>()
  for (const position of honest)
    if (roles[position] === protocol.resultRole)
      models.set(position, await (learners[position] as Learner).parameters())
  const trainers = honest.filter((position) => position >= first).map((position) => position - first)
  const centers = trainers.map((worker) => centerOf(swarm, protocol, worker))
  const best = Float64Array.from(
    { length: plan.dimension },
    (_, k) => centers.reduce((sum, center) => sum + (center[k] ?? 0), 0) / centers.length,
  )
  return {
    protocol,
    world,
    reports: positions.map((position) => taken[honest.indexOf(position)] ?? []),
    models,
    best,
    trace,
  }
}

/** The settings that the guard and the cost formulas receive. */
export function planOf(swarm: ProtocolSwarm): ProtocolPlan {
  const { n, f, late = 0, policy = 'synchronous', rule = 'trmean', modelRule = 'trmean' } = swarm
  const rules = { rule: parseAgreementRule(rule), modelRule: parseAgreementRule(modelRule) }
  return { n, f, late, policy, dimension: swarm.dimension ?? dimension, profile: 'practical', ...rules }
}

export function membersOf(roles: readonly string[]) {
  return roles.map((role, i) => ({ peer: `p${String(i).padStart(3, '0')}`, role }))
}

function centerOf(
  { seed = 1, apart = 0.3, dimension: length = dimension }: ProtocolSwarm,
  { data }: Protocol,
  worker: number,
): Float32Array {
  const random = seededRandom(seed, 'center', data === 'shared' ? 0 : Math.max(0, worker))
  return Float32Array.from({ length }, () => 1 + apart * random.normal())
}

/** Returns the learner of a member. A server has a `worker` below 0 and cannot compute gradients. */
function learnerOf(swarm: ProtocolSwarm, protocol: Protocol, worker: number): Learner {
  const { seed = 1, noise = 0, rate = 0.2 } = swarm
  const member = protocol.data === 'shared' ? 0 : Math.max(0, worker)
  const learner = quadraticLearner({
    center: centerOf(swarm, protocol, worker),
    schedule: { kind: 'constant', rate },
    ...(noise === 0 ? {} : { noise: { deviation: noise, seed, member } }),
  })
  if (worker >= 0) return learner
  return {
    ...learner,
    gradient: async () => {
      throw new Error('a server has no data')
    },
  }
}

/** Number of messages and payload bytes delivered in a step, from the trace. */
export function trafficIn(trace: readonly string[], step: number): Traffic {
  const lengths = trace
    .map((line) => line.split(' '))
    .filter(([, , , tag]) => tag?.startsWith(`${step}/`))
    .map(([, , , , , length]) => Number(length))
  return { messages: lengths.length, bytes: lengths.reduce((sum, length) => sum + length, 0) }
}

/** The lines of a trace without the digests of payloads, which change with any rounding. */
export function withoutDigests(trace: readonly string[]): string[] {
  return trace.map((line) => line.slice(0, line.lastIndexOf(' ')))
}

/** Messages and bytes that members sent each other directly, without relays, for each step and link: `1 p000>p003`. */
export function trafficByLink(trace: readonly string[]): Map<string, Traffic> {
  const traffic = new Map<string, Traffic>()
  for (const [, link = '', origin = '', tag = '', , length] of trace.map((line) => line.split(' '))) {
    if (!link.startsWith(`${origin}>`)) continue
    const place = `${tag.split('/')[0]} ${link}`
    const { messages, bytes } = traffic.get(place) ?? { messages: 0, bytes: 0 }
    traffic.set(place, { messages: messages + 1, bytes: bytes + Number(length) })
  }
  return traffic
}

/** Largest L2 distance of a model from `point`. */
export function farthestFrom(point: ArrayLike<number>, models: Iterable<Float32Array>): number {
  return Math.max(
    ...[...models].map((model) => Math.hypot(...model.map((x, k) => x - (point[k] ?? Number.NaN)))),
  )
}
