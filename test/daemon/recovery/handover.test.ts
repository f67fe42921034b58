import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  fetchConfirmed,
  fetchLatestModel,
  type HandoverOptions,
  handoverFiles,
} from '../../../src/daemon/recovery/handover.ts'
import { simulate } from '../../../src/sim/world.ts'

/** Lets a new member fetch from members that answer in the order of `copies`. One of them may attack. */
function fetchFrom<T>(
  copies: readonly Uint8Array[],
  fetch: (options: HandoverOptions) => Promise<T>,
): Promise<T> {
  const world = simulate({ n: copies.length + 1, seed: 1, describe: () => () => undefined })
  const mesh = world.meshes.at(-1)
  assert.ok(mesh)
  const fetchFile = async (peer: string) => {
    const position = world.meshes.findIndex(({ self }) => self === peer)
    await mesh.clock.sleep(1 + position)
    return copies[position] ?? new Uint8Array()
  }
  return world.clock.until(fetch({ mesh, fetchFile, f: 1, signal: new AbortController().signal }))
}

async function modelFile(step: number, ...values: number[]): Promise<Uint8Array> {
  const read = handoverFiles('', () => ({ step, parameters: Float32Array.from(values) }))
  const pieces: Uint8Array[] = []
  for await (const piece of read('latest-model', 0)) pieces.push(piece)
  return Buffer.concat(pieces)
}

const fetchModel = (options: HandoverOptions) => fetchLatestModel(2, options)
const honest = [await modelFile(10, 1, 5), await modelFile(11, 2, 6)]

test('a new member takes no facts that only an attacker sends', async () => {
  const copies = [Uint8Array.of(6), Uint8Array.of(1), Uint8Array.of(1)]
  const facts = await fetchFrom(copies, (options) =>
    fetchConfirmed({ name: 'data-facts', maxBytes: 1 }, options),
  )
  assert.deepEqual(facts, Uint8Array.of(1))
})

test("a new member's model and step lie between those of honest members", async () => {
  const model = await fetchFrom([await modelFile(4e9, 1e30, -1e30), ...honest], fetchModel)
  assert.deepEqual(model, { step: 11, parameters: Float32Array.of(2, 5) })
})

test('invalid models do not count, and the wait for models ends', async () => {
  for (const invalid of [await modelFile(10, Number.NaN, 5), await modelFile(10, 1), Uint8Array.of(1)])
    assert.equal(await fetchFrom([invalid, ...honest], fetchModel), undefined)
})

test('a new member takes neither model nor facts from an evaluator that answers first', async () => {
  const copies = [await modelFile(10, 1e30, 1e30), ...honest]
  const swarm = { f: 0, evaluators: new Set(['p000']) }
  const model = await fetchFrom(copies, (options) => fetchModel({ ...options, ...swarm }))
  assert.deepEqual(model?.parameters, Float32Array.of(1, 5))
  const facts = await fetchFrom(copies, (options) =>
    fetchConfirmed({ name: 'data-facts', maxBytes: 12 }, { ...options, ...swarm }),
  )
  assert.equal(facts, honest[0])
})
