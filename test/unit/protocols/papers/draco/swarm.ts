/** Simulates DRACO, one server and its workers, on the quadratic learner. Some workers may be attackers. */

import type { Progress } from '../../../../../src/agreement/step-report.ts'
import { type Latency, uniform } from '../../../../../src/lab/simulator/links.ts'
import { memberName, type SimWorld, simulate } from '../../../../../src/lab/simulator/world.ts'
import { Attendance } from '../../../../../src/messaging/deadlines/attendance.ts'
import type { Mesh } from '../../../../../src/messaging/mesh.ts'
import { type MeshOverrides, wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import type { Learner } from '../../../../../src/model/learner.ts'
import { quadraticLearner } from '../../../../../src/model/quadratic-learner.ts'
import type { DracoCode } from '../../../../../src/protocols/papers/draco/assess.ts'
import { dracoServer, dracoWorker } from '../../../../../src/protocols/papers/draco/draco.ts'
import { describeDraco } from '../../../../../src/protocols/papers/draco/messages.ts'
import type { DracoReport } from '../../../../../src/protocols/papers/draco/report.ts'
import { seededRandom } from '../../../../../src/util/prng.ts'
import { loadBytes } from '../../../../../src/util/stored-data.ts'

export const dimension = 6

/** Changes the learner or the mesh of a worker. With neither, the worker runs nothing. */
export interface Attacker {
  readonly learner?: (honest: Learner) => Learner
  readonly mesh?: (mesh: Mesh) => MeshOverrides
}

export const silent: Attacker = {}

export interface DracoSwarm {
  readonly code: DracoCode
  /** Number of workers, without the server. */
  readonly n: number
  readonly f: number
  readonly seed: number
  readonly steps: number
  /** By the worker's position, from 0. */
  readonly attackers?: ReadonlyMap<number, Attacker>
  readonly latency?: Latency
  /** Virtual time that a worker needs for each gradient. @default 0 */
  readonly workMs?: (worker: number) => number
  readonly onProgress?: (progress: Progress) => void
  readonly onWorld?: (world: SimWorld) => void
}

export interface DracoRun {
  readonly world: SimWorld
  /** Of the server. */
  readonly reports: readonly DracoReport[]
  /** Of all workers that ran. */
  readonly workerReports: readonly (readonly DracoReport[])[]
  /** The server's final model. */
  readonly model: Float32Array
  /** The final models of the honest workers. */
  readonly models: readonly Float32Array[]
  readonly trace: readonly string[]
}

/** The member p000 is the server. */
export const workerName = (worker: number) => memberName(worker + 1)

export async function trainWithDraco(swarm: DracoSwarm): Promise<DracoRun> {
  const { n, f, code, steps, seed, latency = uniform(1, 20), workMs, onProgress } = swarm
  const attackers = swarm.attackers ?? new Map<number, Attacker>()
  const trace: string[] = []
  const describe = describeDraco(dimension, { code })
  const world = simulate({
    n: n + 1,
    seed,
    describe: () => describe,
    latency,
    ...(workMs && { workMs: (position) => () => (position === 0 ? 0 : workMs(position - 1)) }),
    onTrace: (line) => trace.push(line),
  })
  swarm.onWorld?.(world)
  const [serverMesh, ...workerMeshes] = world.meshes.map(withRoles)
  const options = { code, f, steps, signal: new AbortController().signal }
  const learner = createLearner(seed)
  const waiting = { deadlineMs: 200, attendance: new Attendance(2) }
  const server = dracoServer(serverMesh as Mesh, learner, {
    ...options,
    ...waiting,
    ...(onProgress && { onProgress }),
  })

  const learners = workerMeshes.map((_, worker) => {
    const honest = createLearner(seed)
    return attackers.get(worker)?.learner?.(honest) ?? honest
  })
  const workers = workerMeshes.flatMap((mesh, worker) => {
    const attacker = attackers.get(worker)
    if (attacker !== undefined && attacker.learner === undefined && attacker.mesh === undefined) return []
    const wrapped = attacker?.mesh === undefined ? mesh : withRoles(wrapMesh(mesh, attacker.mesh(mesh)))
    return [dracoWorker(wrapped, learners[worker] as Learner, options)]
  })
  const all = [server, ...workers].map(readAll)
  const [reports = [], ...workerReports] = await world.clock.until(Promise.all(all))
  const honest = learners.filter((_, worker) => !attackers.has(worker))
  return {
    world,
    reports,
    workerReports,
    model: await learner.parameters(),
    models: await Promise.all(honest.map((one) => one.parameters())),
    trace,
  }
}

function withRoles(mesh: Mesh): Mesh {
  const members = mesh.members.map(({ peer }, i) => ({ peer, role: i === 0 ? 'server' : 'worker' }))
  return { ...wrapMesh(mesh, {}), members }
}

/** The same learner for all members, because they hold the same data. */
export function createLearner(seed: number): Learner {
  const random = seededRandom(seed, 'center')
  const center = Float32Array.from({ length: dimension }, () => 1 + random.normal())
  const noise = { deviation: 1, seed, member: 0 }
  return quadraticLearner({ center, schedule: { kind: 'constant', rate: 0.2 }, noise })
}

/** Adds normal noise to every gradient. */
export function noisy(deviation: number, seed: number): Attacker {
  const random = seededRandom(seed, 'lie', deviation)
  return {
    learner: (honest) => ({
      ...honest,
      gradient: async (options) =>
        (await honest.gradient(options)).map((value) => value + deviation * random.normal()),
    }),
  }
}

/** Adds `shift` to the gradient of batch `position` in every step. Several attackers can agree on it. */
export function poisoning(position: number, n: number, shift: number): Attacker {
  return {
    learner: (honest) => ({
      ...honest,
      gradient: async (options) => {
        const gradient = await honest.gradient(options)
        return (options.step - 1) % n === position ? gradient.map((value) => value + shift) : gradient
      },
    }),
  }
}

/** Replaces each payload of one kind, whether it is sent or offered. */
export function changing(kind: string, forge: (payload: Uint8Array) => Uint8Array): Attacker {
  return {
    mesh: (mesh) => ({
      publish: (tag, payload, options) =>
        mesh.publish(tag, tag.kind === kind ? forge(payload) : payload, options),
      offer: (tag, payload) =>
        mesh.offer(tag, (asker) => {
          const honest = typeof payload === 'function' ? payload(asker) : payload
          return honest !== undefined && tag.kind === kind ? forge(loadBytes(honest)) : honest
        }),
    }),
  }
}

async function readAll<T>(source: AsyncIterable<T>): Promise<readonly T[]> {
  const items: T[] = []
  for await (const item of source) items.push(item)
  return items
}
