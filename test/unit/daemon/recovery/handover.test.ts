import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fixedOptimiserState } from '../../../../src/agreement/step-report.ts'
import { fetchConfirmed, type HandoverOptions } from '../../../../src/daemon/recovery/handover.ts'
import { ModelDownload } from '../../../../src/daemon/recovery/model-download.ts'
import type { StepModel } from '../../../../src/daemon/recovery/model-source.ts'
import { ServedModels } from '../../../../src/daemon/recovery/served-models.ts'
import { simulate } from '../../../../src/lab/simulator/world.ts'
import { bytesOf } from '../../../../src/util/typed-array.ts'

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

function decodeModel(bytes: Uint8Array, dimension: number, stateVectors = 0) {
  const download = new ModelDownload({ dimension, stateVectors })
  download.append(bytes)
  return download.finiteModel()
}

const fileOf = (model: StepModel) =>
  Buffer.concat([...new ServedModels({ latest: () => model }).read('asker', 0)])

async function modelFile(step: number, ...values: number[]): Promise<Uint8Array> {
  return fileOf({ step, parameters: Float32Array.from(values) })
}

const honest = [await modelFile(10, 1, 5), await modelFile(11, 2, 6)]

test('a new member takes no facts that only an attacker sends', async () => {
  const copies = [Uint8Array.of(6), Uint8Array.of(1), Uint8Array.of(1)]
  const facts = await fetchFrom(copies, (options) =>
    fetchConfirmed({ name: 'data-facts', maxBytes: 1 }, options),
  )
  assert.deepEqual(facts, Uint8Array.of(1))
})

test('a model arrives with its step, and an invalid one is refused', async () => {
  assert.deepEqual(decodeModel(await modelFile(10, 1, 5), 2), { step: 10, parameters: Float32Array.of(1, 5) })
  for (const invalid of [await modelFile(10, Number.NaN, 5), await modelFile(10, 1), Uint8Array.of(1)])
    assert.equal(decodeModel(invalid, 2), undefined)
})

test("a model arrives with all of the optimiser's state or with none, and other lengths are refused", async () => {
  const state = [Float32Array.of(2, 3), Float32Array.of(4, 5)].map(bytesOf)
  const model = {
    step: 10,
    parameters: Float32Array.of(1, 5),
    optimiserState: fixedOptimiserState(state),
  }
  const file = fileOf(model)
  const decoded = decodeModel(file, 2, 2)
  assert.deepEqual([decoded?.parameters, decoded?.optimiserState?.vectors], [model.parameters, state])
  assert.deepEqual(decodeModel(await modelFile(10, 1, 5), 2, 2), { step: 10, parameters: model.parameters })
  assert.equal(decodeModel(file, 2), undefined)
  for (const invalid of [await modelFile(10, 1, 5, 2, 3), await modelFile(10, 1, 5, 2, 3, 4, Number.NaN)])
    assert.equal(decodeModel(invalid, 2, 2), undefined)
})

test('a member does not offer the initial model', () =>
  assert.rejects(modelFile(0, 1, 5), /no trained model/))

test('a new member takes no facts from an evaluator that answers first', async () => {
  const copies = [await modelFile(10, 1e30, 1e30), ...honest]
  const swarm = { f: 0, evaluators: new Set(['p000']) }
  const facts = await fetchFrom(copies, (options) =>
    fetchConfirmed({ name: 'data-facts', maxBytes: 12 }, { ...options, ...swarm }),
  )
  assert.equal(facts, honest[0])
})
