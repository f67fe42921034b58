/** Simulates workers, two servers and a dealer on the quadratic learner. Any member can be an attacker. */
import { type Pipeline, parseRule } from '../../../../../src/gar/pipeline.ts'
import { uniform } from '../../../../../src/lab/simulator/links.ts'
import { type SimWorld, simulate } from '../../../../../src/lab/simulator/world.ts'
import { Attendance } from '../../../../../src/messaging/deadlines/attendance.ts'
import type { Delivery, Mesh } from '../../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import type { Learner } from '../../../../../src/model/learner.ts'
import { quadraticLearner } from '../../../../../src/model/quadratic-learner.ts'
import { describeTwoServer } from '../../../../../src/protocols/papers/two-server/messages.ts'
import type { TwoServerReport } from '../../../../../src/protocols/papers/two-server/options.ts'
import {
  defaultFixedPoint,
  type FixedPoint,
} from '../../../../../src/protocols/papers/two-server/range-check.ts'
import type { Ring } from '../../../../../src/protocols/papers/two-server/ring/ring.ts'
import { roleNames } from '../../../../../src/protocols/papers/two-server/step-channel.ts'
import { twoServer } from '../../../../../src/protocols/papers/two-server/two-server.ts'
import { mapAsync } from '../../../../../src/util/channel.ts'
import { seededRandom } from '../../../../../src/util/prng.ts'

export interface SwarmOptions {
  /** Number of workers. They are the first members, followed by the first server, the second server and the dealer. */
  readonly n: number
  readonly f: number
  readonly seed: number
  readonly steps?: number
  readonly dimension?: number
  readonly rule?: string | Pipeline
  readonly fixedPoint?: FixedPoint
  readonly checksRange?: boolean
  readonly ring?: Ring
  /** By worker: replaces the gradient of a step. If it returns undefined, the learner computes the gradient. */
  readonly gradients?: readonly ((step: number) => Float32Array | undefined)[]
  /** Wraps the mesh of the member at a position. */
  readonly wrap?: (mesh: Mesh, position: number) => Mesh
  /** Members that run nothing. */
  readonly silent?: readonly number[]
  readonly onTrace?: (line: string) => void
}

export interface Outcome {
  readonly world: SimWorld
  /** By position: workers, first server, second server, dealer. */
  readonly reports: readonly (readonly TwoServerReport[])[]
  readonly models: readonly Float32Array[]
  /** Everything that a member can know: the messages from others and its own random numbers. */
  readonly transcripts: readonly Transcript[]
}

export interface Transcript {
  readonly received: Delivery[]
  readonly drawn: Uint8Array[]
}

const never = new AbortController().signal

export async function runTwoServer(options: SwarmOptions): Promise<Outcome> {
  const { n, f, seed, steps = 1, dimension = 6, silent = [], wrap = (mesh) => mesh } = options
  const { rule = 'multikrum', fixedPoint = defaultFixedPoint, checksRange = true, ring } = options
  const describe = describeTwoServer(dimension, { workers: n, fixedPoint, checksRange })
  const world = simulate({
    n: n + 3,
    seed,
    describe: () => describe,
    latency: uniform(1, 20),
    ...(options.onTrace && { onTrace: options.onTrace }),
  })
  const transcripts = world.meshes.map((): Transcript => ({ received: [], drawn: [] }))
  const meshes = world.meshes.map((mesh, i) =>
    wrap(record(withRoles(mesh, n), transcripts[i] as Transcript), i),
  )
  const learners = meshes.map((_, i) => learnerOf(i, dimension, seed, options.gradients?.[i]))
  const run = async (mesh: Mesh, i: number) => {
    const reports: TwoServerReport[] = []
    if (silent.includes(i)) return reports
    const wait = { deadlineMs: 200, attendance: new Attendance(2) }
    const common = {
      steps,
      f,
      rule: typeof rule === 'string' ? parseRule(rule) : rule,
      fixedPoint,
      checksRange,
      wait,
      signal: never,
    }
    const steppings = twoServer(mesh, learners[i] as Learner, { ...common, ...(ring && { ring }) })
    for await (const report of steppings) reports.push(report)
    return reports
  }
  const reports = await world.clock.until(Promise.all(meshes.map(run)))
  const models = await Promise.all(learners.map((learner) => learner.parameters()))
  return { world, reports, models, transcripts }
}

/** Assigns the roles that a roster would assign. */
export function withRoles(mesh: Mesh, n: number): Mesh {
  const others = [roleNames.first, roleNames.second, roleNames.dealer]
  const members = mesh.members.map(({ peer }, i) => ({ peer, role: others[i - n] ?? roleNames.worker }))
  return { ...wrapMesh(mesh, {}), members }
}

/** Records the messages that a member receives from others, and its random numbers. */
function record(mesh: Mesh, { received, drawn }: Transcript): Mesh {
  const seen = new Set<string>()
  const keep = (delivery: Delivery) => {
    const { from, tag, payload } = delivery
    const name = `${from} ${JSON.stringify(tag)}`
    if (from !== mesh.self && !seen.has(name)) received.push({ from, tag, payload: payload.slice() })
    seen.add(name)
    return delivery
  }
  const random = {
    ...mesh.random,
    bytes(length: number) {
      const bytes = mesh.random.bytes(length)
      drawn.push(bytes)
      return bytes
    },
  }
  const listening = wrapMesh(mesh, {
    listen: (pattern, options) => mapAsync(mesh.listen(pattern, options), keep),
  })
  return { ...listening, random }
}

/** The minimum of a worker's own loss. It differs between workers, like their data. */
export function optimumOf(member: number, dimension: number, seed: number): Float32Array {
  const random = seededRandom(seed, 'center', member)
  return Float32Array.from({ length: dimension }, () => 1 + 0.3 * random.normal())
}

function learnerOf(
  member: number,
  dimension: number,
  seed: number,
  gradient: ((step: number) => Float32Array | undefined) | undefined,
): Learner {
  const center = optimumOf(member, dimension, seed)
  const honest = quadraticLearner({ center, schedule: { kind: 'constant', rate: 0.2 } })
  return { ...honest, gradient: async (options) => gradient?.(options.step) ?? honest.gradient(options) }
}
