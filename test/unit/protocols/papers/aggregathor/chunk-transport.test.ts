/** How long the server waits for chunks, and from whom it accepts them. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { constant } from '../../../../../src/lab/simulator/links.ts'
import { type SimWorld, simulate } from '../../../../../src/lab/simulator/world.ts'
import { Attendance } from '../../../../../src/messaging/deadlines/attendance.ts'
import type { Mesh, PeerId } from '../../../../../src/messaging/mesh.ts'
import {
  type GatheredChunks,
  gatherChunks,
} from '../../../../../src/protocols/papers/aggregathor/chunk-transport.ts'
import {
  chunksPerGradient,
  chunkTag,
  describeAggregathor,
} from '../../../../../src/protocols/papers/aggregathor/chunks.ts'

/** Five coordinates in chunks of two: three chunks, the last one with a single coordinate. */
const chunking = { dimension: 5, length: 2 }
const parts = chunksPerGradient(chunking)
const deadlineMs = 100
const never = new AbortController().signal

/** A server and four workers. Links from the workers at `lossyFrom` lose almost all lossy messages. */
function worldOf(lossyFrom: readonly number[] = [], loss = 0.9999): SimWorld {
  return simulate({
    n: 5,
    seed: 1,
    roles: ['server', 'worker', 'worker', 'worker', 'worker'],
    latency: constant(10),
    link: (from) => ({ loss: lossyFrom.includes(from) ? loss : 0, retransmitMs: 0 }),
    describe: () => describeAggregathor(chunking.dimension, chunking),
  })
}

const server = ({ meshes }: SimWorld) => meshes[0] as Mesh
const workersOf = ({ meshes }: SimWorld): PeerId[] => meshes.slice(1).map(({ self }) => self)

/** Publishes chunks of a vector of ones, as lossy messages by default. */
async function say(mesh: Mesh, which: readonly number[], { lossy = true, value = 1 } = {}): Promise<void> {
  for (const part of which) {
    const chunk = new Float32Array(part === parts - 1 ? 1 : 2).fill(value)
    await mesh.publish(chunkTag(1, part), new Uint8Array(chunk.buffer), { to: ['p000'], lossy })
  }
}

async function gather(world: SimWorld, { quorum = 3, attendance = new Attendance(2) } = {}) {
  const stalls: boolean[] = []
  const gathered = gatherChunks(server(world), 1, {
    chunking,
    from: workersOf(world),
    deadlineMs,
    attendance,
    quorum,
    onWaiting: (_, isStalled) => stalls.push(isStalled),
    signal: never,
  })
  return { gathered, stalls }
}

const counts = ({ vectors }: GatheredChunks) => vectors.map(([peer, { count }]) => [peer, count])

test('it ends once all chunks of all workers have arrived', async () => {
  const world = worldOf()
  const { gathered } = await gather(world)
  for (const mesh of world.meshes.slice(1)) await say(mesh, [2, 0, 1])
  assert.deepEqual(counts(await world.clock.until(gathered)), [
    ['p001', 3],
    ['p002', 3],
    ['p003', 3],
    ['p004', 3],
  ])
  assert.equal(world.clock.now(), 10)
})

test('with a missing chunk it ends at the deadline', async () => {
  const world = worldOf()
  const { gathered } = await gather(world)
  for (const mesh of world.meshes.slice(1, 4)) await say(mesh, [0, 1, 2])
  await say(world.meshes[4] as Mesh, [0, 2])
  const { vectors } = await world.clock.until(gathered)
  assert.equal(world.clock.now(), deadlineMs)
  assert.deepEqual(vectors[3]?.[1].missing(), [1])
  assert.deepEqual([...(vectors[3]?.[1].values ?? [])], [1, 1, 0, 0, 1])
})

test('a silent worker counts as missing, and is no longer waited for after two deadlines', async () => {
  const world = worldOf()
  const attendance = new Attendance(2)
  for (let round = 1; round <= 2; round++) attendance.recordMissed('p004')
  const { gathered } = await gather(world, { attendance })
  for (const mesh of world.meshes.slice(1, 4)) await say(mesh, [0, 1, 2])
  assert.equal(counts(await world.clock.until(gathered)).length, 3)
  assert.equal(world.clock.now(), 10)
})

test('a worker that loses chunks is still waited for', async () => {
  const world = worldOf()
  const attendance = new Attendance(1)
  const { gathered } = await gather(world, { attendance })
  for (const mesh of world.meshes.slice(1, 4)) await say(mesh, [0, 1, 2])
  await say(world.meshes[4] as Mesh, [1])
  await world.clock.until(gathered)
  assert.ok(attendance.isWaitedFor('p004'))
})

test('if everything is lost, the server requests the first chunk from silent workers', async () => {
  const world = worldOf([1, 2, 3, 4])
  const { gathered, stalls } = await gather(world)
  for (const mesh of world.meshes.slice(1)) {
    mesh.offer(chunkTag(1, 0), new Uint8Array(8))
    await say(mesh, [0, 1, 2])
  }
  const { vectors } = await world.clock.until(gathered)
  assert.equal(world.clock.now(), 2 * deadlineMs)
  for (const [peer, arrival] of vectors) assert.deepEqual(arrival.missing(), [1, 2], peer)
  assert.equal(vectors.length, 4)
  assert.ok(stalls.includes(true))
})

test('slow workers are waited for, f silent ones are not', async () => {
  const world = worldOf()
  const { gathered } = await gather(world)
  const slow = (async () => {
    await server(world).clock.sleep(450)
    for (const mesh of world.meshes.slice(1, 4)) await say(mesh, [0, 1, 2])
  })()
  assert.deepEqual(counts(await world.clock.until(gathered)), [
    ['p001', 3],
    ['p002', 3],
    ['p003', 3],
  ])
  await slow
  assert.equal(world.clock.now(), 500)
})

test("an invalid chunk is a fault; the worker's other chunks are dropped too, and the server does not wait for it", async () => {
  const world = worldOf()
  const { gathered } = await gather(world)
  const attacker = world.meshes[1] as Mesh
  await say(attacker, [0])
  await say(attacker, [1], { value: Number.NaN })
  await say(attacker, [2])
  for (const mesh of world.meshes.slice(2)) await say(mesh, [0, 1, 2])
  const result = await world.clock.until(gathered)
  assert.deepEqual(
    counts(result).map(([peer]) => peer),
    ['p002', 'p003', 'p004'],
  )
  assert.deepEqual(result.invalid, ['p001'])
  assert.equal(world.clock.now(), 10)
  assert.deepEqual(
    world.blames.map(({ peer, kind, tag }) => ({ peer, kind, part: tag?.part })),
    [{ peer: 'p001', kind: 'CODEC_NOT_FINITE', part: 1 }],
  )
})

test('a chunk from a member that is no worker is ignored, and is a fault', async () => {
  const world = worldOf()
  const { gathered } = await gather(world)
  await say(server(world), [0])
  for (const mesh of world.meshes.slice(1)) await say(mesh, [0, 1, 2])
  assert.equal(counts(await world.clock.until(gathered)).length, 4)
  assert.deepEqual(
    world.blames.map(({ peer, kind }) => [peer, kind]),
    [['p000', 'AGREEMENT_WRONG_ROLE']],
  )
})

test('the server does not wait for a disconnected worker', async () => {
  const world = worldOf()
  const { gathered } = await gather(world)
  for (const mesh of world.meshes.slice(1, 4)) await say(mesh, [0, 1, 2])
  world.network.disconnect('p000', 'p004')
  await world.clock.until(gathered)
  assert.equal(world.clock.now(), 10)
})

test('it ends when its signal aborts', async () => {
  const world = worldOf()
  const over = new AbortController()
  const gathered = gatherChunks(server(world), 1, {
    chunking,
    from: workersOf(world),
    deadlineMs,
    attendance: new Attendance(2),
    quorum: 3,
    onWaiting: () => {},
    signal: over.signal,
  })
  over.abort(new Error('called off'))
  await assert.rejects(gathered, /called off/)
})
