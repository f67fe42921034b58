/** Small swarms with short messages, for the tests of the simulator. */

import { type SimOptions, type SimWorld, simulate } from '../../../../src/lab/simulator/world.ts'
import { bytes } from '../../../../src/messaging/codec.ts'
import type { Delivery, Mesh, Tag, TagPattern } from '../../../../src/messaging/mesh.ts'

export const note = (step: number, round = 0): Tag => ({ step, phase: 'note', kind: 'value', round })

/** A swarm that allows every tag. Messages of the phase `share` are for single recipients, all others for everybody. */
export function swarm(options: Omit<SimOptions, 'describe'>): SimWorld {
  return simulate({
    ...options,
    describe: () => (tag) => ({
      maxBytes: 1 << 20,
      codec: bytes,
      audience: tag.phase === 'share' ? 'recipients' : 'all',
    }),
  })
}

export interface Arrival {
  readonly to: string
  readonly from: string
  readonly round: number
  readonly atMs: number
}

/** Collects everything that `meshes` receive until `signal` aborts. */
export async function arrivals(
  meshes: readonly Mesh[],
  pattern: TagPattern,
  signal: AbortSignal,
): Promise<readonly Arrival[]> {
  const arrived: Arrival[] = []
  const listen = async (mesh: Mesh) => {
    for await (const { from, tag } of mesh.listen(pattern, { signal }))
      arrived.push({ to: mesh.self, from, round: tag.round, atMs: mesh.clock.now() })
  }
  await Promise.all(meshes.map(listen))
  return arrived
}

/** Runs `body`, waits until `ms` of virtual time have passed, and returns what members received from each other. */
export async function receivedWithin(
  { clock, meshes }: SimWorld,
  ms: number,
  body: () => Promise<void>,
): Promise<readonly Arrival[]> {
  const over = new AbortController()
  clock.after(ms, () => over.abort())
  const [arrived] = await clock.until(Promise.all([arrivals(meshes, {}, over.signal), body()]))
  return arrived.filter(({ to, from }) => to !== from)
}

/** Returns the first `count` deliveries that match `pattern`. */
export async function receive(mesh: Mesh, pattern: TagPattern, count: number): Promise<readonly Delivery[]> {
  const enough = new AbortController()
  const received: Delivery[] = []
  for await (const delivery of mesh.listen(pattern, { signal: enough.signal })) {
    received.push(delivery)
    if (received.length === count) enough.abort()
  }
  return received
}

/** Every member publishes its name in three rounds and waits for all others. */
export async function exchangeNames({ clock, meshes }: SimWorld): Promise<void> {
  const talk = async (mesh: Mesh) => {
    for (const round of [0, 1, 2]) {
      await mesh.publish(note(1, round), new TextEncoder().encode(mesh.self))
      await receive(mesh, note(1, round), meshes.length)
    }
  }
  await clock.until(Promise.all(meshes.map(talk)))
}
