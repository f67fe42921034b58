import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Mesh } from '../../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import { memoryStore } from '../../../../../src/protocols/local-steps/round-store.ts'
import { PublishedPositions } from '../../../../../src/protocols/local-steps/updates/positions.ts'
import {
  encodeUpdate,
  positionAt,
  updateBytes,
} from '../../../../../src/protocols/local-steps/updates/updates.ts'
import { abortable } from '../../../../../src/util/signal.ts'
import { loadBytes, loadVector } from '../../../../../src/util/stored-data.ts'
import { isFrozen } from '../../../../../src/util/typed-array.ts'
import { swarm } from '../../../lab/simulator/small-swarm.ts'

test('a model may have more parameters than a function takes arguments', async () => {
  const dimension = 1_000_000
  const alone = {
    self: 'a',
    members: [{ peer: 'a', role: 'peer' }],
    clock: { now: () => 0, sleep: async () => {}, hold: <T>(work: Promise<T>) => work },
    async *listen() {},
    ask: async () => new Uint8Array(),
    offer() {},
    blame() {},
  }
  const positions = new PublishedPositions(
    alone,
    positionAt(new Float32Array(dimension)),
    memoryStore(dimension, { bits: 4 }),
  )
  const update = await positions.encodeMove(new Float32Array(dimension).fill(0.5))
  assert.equal(update?.length, updateBytes(dimension, { bits: 4 }))
  const decoded = positions.decoder.decode(update ?? new Uint8Array())
  assert.ok('value' in decoded)
  positions.take('a', 1, decoded.value)
  assert.deepEqual(await positions.positionAfter('a', 1), new Float32Array(dimension).fill(0.5))
})

test('the digests of a large model are checked in turns, and a false one changes no position', async () => {
  const [mesh = assert.fail(), { self: liar } = assert.fail()] = swarm({ n: 2, seed: 1 }).meshes
  const model = new Float32Array(3 * 2 ** 17)
  const blamed: (number | undefined)[] = []
  const blaming = wrapMesh(mesh, { blame: ({ tag }) => void blamed.push(tag?.step) })
  let position = positionAt(model.slice())
  const positions = new PublishedPositions(blaming, position, memoryStore(model.length, { bits: 1 }))
  const known = []
  for (const step of [1, 2]) {
    const { payload, moved } = encodeUpdate(position, model.fill(step), { bits: 1 }) ?? assert.fail()
    position = { ...moved, digest: `${step}`.repeat(64) }
    payload.fill(0x11 * step, 32, 64)
    const update = positions.decoder.decode(payload)
    positions.take(liar, step, 'value' in update ? update.value : assert.fail())
    const vector = await positions.positionAfter(liar, step)
    known.push(vector && loadVector(vector).at(-1))
  }
  assert.deepEqual([known, blamed], [[1, undefined], [2]])
})

test('an invalid value in a large update is found when it is applied, and moves no position', async () => {
  const [mesh = assert.fail(), { self: liar } = assert.fail()] = swarm({ n: 2, seed: 1 }).meshes
  const [model, format] = [new Float32Array(2 ** 18), { bits: 4 } as const]
  const blamed: string[] = []
  const blaming = wrapMesh(mesh, { blame: ({ kind }) => void blamed.push(kind) })
  const positions = new PublishedPositions(blaming, positionAt(model), memoryStore(model.length, format))
  const { payload } = encodeUpdate(positionAt(model), model, format) ?? assert.fail()
  const update = positions.decoder.decode(payload.fill(0x88, -1))
  positions.take(liar, 1, 'value' in update ? update.value : assert.fail())
  assert.deepEqual([await positions.positionAfter(liar, 1), blamed], [undefined, ['CODEC_OUT_OF_RANGE']])
})

test('late positions are admitted only if the committed ones are too few, however long applying them takes', async () => {
  const { meshes } = swarm({ n: 4, seed: 1 })
  const peers = meshes.map(({ self }) => self)
  const [first, format] = [positionAt(new Float32Array(1)), { bits: 8 } as const]
  const { payload } = encodeUpdate(first, Float32Array.of(1), format) ?? assert.fail()
  for (const [committed, expected] of [
    [3, 3],
    [2, 4],
  ]) {
    const store = memoryStore(1, format)
    const positions = new PublishedPositions(meshes[0] as Mesh, first, store, undefined, true)
    const update = positions.decoder.decode(payload)
    const updates = peers.map((peer) => ({ peer, value: 'value' in update ? update.value : assert.fail() }))
    for (const { peer, value } of updates) positions.take(peer, 1, value)
    positions.committed.admit(1, updates.slice(0, committed))
    positions.admitLate(1)
    const { signal } = new AbortController()
    assert.equal((await positions.after(1, 3, signal)).length, expected)
    // The rule asks again with its own minimum, and must get the same positions.
    assert.equal((await positions.after(1, 1, signal)).length, expected)
  }
})

/** Member 0 misses the updates of member 1 in the steps `gaps`. Returns the steps in which it knew that member's position. */
async function knownSteps(gaps: readonly number[], unanswered: number, store = memoryStore(1, { bits: 8 })) {
  const { clock, meshes } = swarm({ n: 2, seed: 1 })
  const [mesh = assert.fail(), { self: sender } = assert.fail()] = meshes
  let position = positionAt(Float32Array.of(0))
  const requests: AbortSignal[] = []
  const ask: Mesh['ask'] = async (_peer, { kind }, { signal }) => {
    if (kind === 'update') throw new Error('the update is lost')
    if (requests.push(signal) <= unanswered) await abortable(new Promise(() => {}), signal)
    return loadBytes(position.bytes)
  }
  const positions = new PublishedPositions(wrapMesh(mesh, { ask }), positionAt(Float32Array.of(0)), store)
  const known: number[] = []
  const run = async () => {
    for (let step = 1; step <= 60; step++) {
      const { payload, moved } = encodeUpdate(position, Float32Array.of(step), { bits: 8 }) ?? assert.fail()
      position = moved
      const update = positions.decoder.decode(payload)
      if ('value' in update && !gaps.includes(step)) positions.take(sender, step, update.value)
      if ((await positions.after(step, 0, new AbortController().signal)).length > 0) known.push(step)
      await mesh.clock.sleep(10)
    }
  }
  await clock.until(run())
  return { known, requests }
}

test('a member whose updates were lost twice counts again both times', async () => {
  const { known } = await knownSteps([2, 30], 0)
  assert.deepEqual(
    [3, 29, 31, 60].map((step) => known.includes(step)),
    [false, true, false, true],
  )
})

test('a position that a download replaces returns to the store', async () => {
  const store = memoryStore(1, { bits: 8 })
  const inUse = new Set<object>()
  const { known } = await knownSteps([2, 30], 0, {
    ...store,
    async move(...call) {
      const moved = (await store.move(...call)) ?? assert.fail()
      inUse.add(moved.bytes)
      return moved
    },
    release: ({ bytes }) => void inUse.delete(bytes),
  })
  assert.ok(known.includes(60))
  assert.equal(inUse.size, 1)
})

test('a request for a position that nobody answers is ended and repeated', async () => {
  const { known, requests } = await knownSteps([2], 1)
  assert.ok(known.includes(60))
  assert.deepEqual(
    requests.map(({ aborted }) => aborted),
    [true, true],
  )
})

test('a member with a gap in every other step causes one request in 16 steps', async () => {
  const { requests } = await knownSteps(
    Array.from({ length: 30 }, (_, i) => 2 * i + 2),
    0,
  )
  assert.equal(requests.length, 4)
})

test('a downloaded position is not offered under a future step that its sender has chosen', async () => {
  const { clock, meshes } = swarm({ n: 2, seed: 1 })
  const [mesh = assert.fail(), { self: liar } = assert.fail()] = meshes
  const format = { bits: 8 } as const
  const unknownBase = positionAt(Float32Array.of(5))
  const { payload, moved } = encodeUpdate(unknownBase, Float32Array.of(7), format) ?? assert.fail()
  const offeredSteps: number[] = []
  const positions = new PublishedPositions(
    wrapMesh(mesh, {
      ask: async () => loadBytes(moved.bytes),
      offer: ({ step }) => void offeredSteps.push(step),
    }),
    positionAt(Float32Array.of(0)),
    memoryStore(1, format),
  )
  positions.beginAt(2)
  const update = positions.decoder.decode(payload)
  assert.ok('value' in update)
  for (const step of [2, 10]) positions.take(liar, step, update.value)
  await clock.until(positions.after(2, 1, new AbortController().signal))
  assert.deepEqual(offeredSteps, [2])
})

test('all answers with a position share frozen memory, which later updates leave unchanged', async () => {
  const [mesh = assert.fail()] = swarm({ n: 2, seed: 1 }).meshes
  const offers: Parameters<Mesh['offer']>[1][] = []
  const recording = wrapMesh(mesh, { offer: (_tag, offer) => void offers.push(offer) })
  const positions = new PublishedPositions(
    recording,
    positionAt(Float32Array.of(0)),
    memoryStore(1, { bits: 1 }),
  )
  const moveTo = async (step: number) => {
    const update = positions.decoder.decode(
      (await positions.encodeMove(Float32Array.of(step))) ?? assert.fail(),
    )
    assert.ok('value' in update)
    positions.take(mesh.self, step, update.value)
    await positions.positionAfter(mesh.self, step)
  }
  for (const step of [1, 2, 3]) await moveTo(step)
  const answers = offers.map((offer) => (typeof offer === 'function' && offer('p001')) || assert.fail())
  // The mesh keeps a copy of every answer that is not frozen.
  assert.deepEqual(
    answers.map((answer) => isFrozen(loadBytes(answer))),
    [true, true, true],
  )
  assert.equal(new Set(answers.map((answer) => loadBytes(answer).buffer)).size, 1)
  await moveTo(4)
  assert.deepEqual(answers[0], new Uint8Array(Float32Array.of(3).buffer))
})

test('an update is applied before the others arrive, and an invalid one is blamed once', async () => {
  const [mesh = assert.fail(), early = assert.fail(), liar = assert.fail()] = swarm({ n: 4, seed: 1 }).meshes
  const [moved, blamed]: [unknown[], string[]] = [[], []]
  const first = positionAt(Float32Array.of(0))
  const positions = new PublishedPositions(
    wrapMesh(mesh, {
      offer: ({ origin }) => void moved.push(origin),
      blame: ({ peer }) => void blamed.push(peer),
    }),
    first,
    memoryStore(1, { bits: 4 }),
  )
  const { payload } = encodeUpdate(first, Float32Array.of(7), { bits: 4 }) ?? assert.fail()
  const decoded = positions.decoder.decode(payload)
  const update = 'value' in decoded ? decoded.value : assert.fail()
  const end = new AbortController()
  const applying = positions.applyOnArrival(1, end.signal)
  for (const _ of ['from the listener', 'from the exchange']) {
    positions.take(early.self, 1, update)
    positions.take(liar.self, 1, { ...update, after: update.before })
    positions.take(liar.self, 2, update)
    await new Promise(setImmediate)
    assert.deepEqual([moved, blamed], [[early.self], [liar.self]])
  }
  end.abort()
  await assert.rejects(applying, { name: 'AbortError' })
})
