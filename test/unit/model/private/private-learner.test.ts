import assert from 'node:assert/strict'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import sharp from 'sharp'
import { learnerOptions } from '../../../../src/daemon/learner/open-learner.ts'
import { type Dataset, subsetOf } from '../../../../src/data/samples.ts'
import type { PeerId } from '../../../../src/messaging/mesh.ts'
import { createLearner } from '../../../../src/model/create/create-learner.ts'
import type { LearnerData, LearnerOptions } from '../../../../src/model/learner-options.ts'
import { openPrivateGradients, openPrivateNetwork } from '../../../../src/model/private/private-learner.ts'
import { openSamples } from '../../../../src/model/training/open-training.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { seededRandom } from '../../../../src/util/prng.ts'

async function folderWith(t: TestContext, files: Readonly<Record<string, string>>): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'medoid-private-'))
  t.after(() => rm(folder, { recursive: true }))
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text)
  return folder
}

const table = {
  kind: 'table',
  normalise: 'none',
  classes: ['a', 'b', 'c'],
  inputs: ['x'],
} satisfies LearnerData['samples']
/** Three rows for each patient. No row has the class c. */
const rows = Array.from({ length: 150 }, (_, i) => `${i / 100},${'ab'[i % 2]},p${Math.floor(i / 3)}`)
const tableOf = (t: TestContext, lines: readonly string[]) =>
  folderWith(t, { 'rows.csv': ['x,label,patient', ...lines, ''].join('\n') })

/** Without noise, and with every record in every step. */
const exact = { sampling: 1, noise: 0, countNoise: 1, clip: 0.01, counts: [40, 50, 10] }

async function open(t: TestContext, data: LearnerData, changes: Partial<LearnerOptions> = {}) {
  const learner = await createLearner({
    model: 'table:hidden=4,layers=1',
    seed: 1,
    batch: 8,
    batches: 'auto',
    schedule: { kind: 'constant', rate: 1 },
    privacy: { ...exact, heldOutKey: 'key' },
    data,
    ...changes,
  })
  t.after(() => learner.close())
  return learner
}

const distance = (a: Float32Array, b: Float32Array) => Math.hypot(...a.map((x, k) => x - Number(b[k])))

test('a record, or a patient with many, moves the gradient by 1 / (q M), even with a class that was absent', async (t) => {
  const added = ['0.5,c,new', '0.6,c,new', '0.7,c,new']
  for (const [group, extra] of [
    [undefined, added.slice(0, 1)],
    ['patient', added],
  ] as const) {
    const gradientOn = async (lines: readonly string[]) => {
      const privacy = { ...exact, randomFor: () => seededRandom(1) }
      const data = { source: await tableOf(t, lines), samples: { ...table, group, holdout: 0 } }
      return (await open(t, data, { privacy })).gradient({ step: 1 })
    }
    const moved = distance(await gradientOn(rows), await gradientOn([...rows, ...extra]))
    assert.ok(Math.abs(moved * 100 - 1) < 1e-3, `${group}: ${moved}`)
  }
})

test('a private learner keeps its test cases on request', async (t) => {
  const learner = await open(t, { source: await tableOf(t, rows), samples: table })
  const { cases, samples } = await learner.evaluate({ keepsCases: true })
  assert.ok(samples > 0)
  assert.deepEqual([cases?.scored?.logOdds.length, cases?.losses?.length], [3 * samples, samples])
})

test('the weight prior and the saved files depend on the noised counts, and not on the records', async (t) => {
  const savedFrom = async (lines: readonly string[]) => {
    const source = await tableOf(t, lines)
    const optimiser = { kind: 'sgd', momentum: 0, weightDecay: 0, weightPrior: 50 } as const
    const learner = await open(t, { source, samples: { ...table, scales: { x: [0, 1] } } }, { optimiser })
    const first = await learner.parameters()
    await learner.apply(new Float32Array(learner.dimension), 1)
    assert.deepEqual(
      await learner.parameters(),
      first.map((x) => x / 2),
    )
    assert.deepEqual(learner.summary.counts, exact.counts)
    await learner.save(source, {})
    const names = ['model.onnx', 'model.safetensors', 'calibration.json']
    return Promise.all(names.map((name) => readFile(join(source, name))))
  }
  assert.deepEqual(await savedFrom(rows), await savedFrom([...rows.slice(40), '7,c,new']))
})

test("a model that needs no first model's file is saved without the member's own classes", async (t) => {
  const swarm = resolveSwarm({
    defaults: 'plain',
    model: 'mlp',
    task: { data: 'own' },
    data: { classes: ['a', 'b'], holdout: 0 },
    agreement: { protocol: 'local-steps' },
    privacy: { epsilon: 3 },
  })
  assert.equal(swarm.modelKind, 'reference')
  const self = 'self' as PeerId
  const members = [{ peer: self, role: swarm.protocol.trainer }]
  const savedFrom = async (classes: readonly string[]) => {
    const dataset = await folderWith(t, {})
    for (const name of classes) {
      await mkdir(join(dataset, name))
      const create = { width: 28, height: 28, channels: 3, background: 'grey' } as const
      await sharp({ create }).toFile(join(dataset, name, '1.png'))
    }
    const { data, ...options } = learnerOptions({ swarm, members, self, backend: 'cpu', dataset })
    const privacy = { ...exact, counts: [4, 5], heldOutKey: 'key' }
    await (await open(t, data, { ...options, privacy })).save(dataset, {})
    return Promise.all(['model.onnx', 'model.safetensors'].map((name) => readFile(join(dataset, name))))
  }
  const [without, withRare] = [await savedFrom(['a', 'b']), await savedFrom(['a', 'b', 'kuru'])]
  assert.ok(!Buffer.concat(withRare).includes('kuru'), 'the class of one picture is in the model')
  assert.ok(Buffer.concat(withRare).equals(Buffer.concat(without)))
})

async function valuesOf(data: Dataset): Promise<number[]> {
  const { inputs } = await data.read(Array.from({ length: data.size }, (_, i) => i))
  return Array.from(inputs[0]?.data ?? [], Number)
}

test('the key decides which records are held out, and removing records moves no other', async (t) => {
  for (const group of [undefined, 'patient']) {
    const heldOut = async (lines: readonly string[], heldOutKey: string) => {
      const source = await tableOf(t, lines)
      const opened = await openSamples({ source, samples: { ...table, group, holdout: 0.3 }, heldOutKey })
      t.after(opened.close)
      assert.equal(opened.train.size + opened.test.size, lines.length)
      return (await valuesOf(opened.test)).map((x) => Math.round(100 * x))
    }
    const all = await heldOut(rows, 'key')
    assert.ok(all.length > 25 && all.length < 70, `${all.length}`)
    assert.deepEqual(
      await heldOut(rows.slice(7), 'key'),
      all.filter((row) => row >= 7),
    )
    assert.notDeepEqual(await heldOut(rows, 'other'), all)
    assert.equal(
      all.every((row) => all.includes(row - (row % 3))),
      group !== undefined,
    )
  }
})

test('a text file is one record, and no window reaches into the next file', async (t) => {
  const letters = [...'abcdefghijkl']
  const source = await folderWith(
    t,
    Object.fromEntries(letters.map((letter) => [`${letter}.txt`, letter.repeat(20)])),
  )
  const samples = { kind: 'text', tokens: 'bytes', window: 4, holdout: 0.4 } as const
  const { train, test: tested, close } = await openSamples({ source, samples, heldOutKey: 'key' })
  t.after(close)
  for (const part of [train, tested])
    for (let index = 0; index < part.size; index++) {
      const { inputs, target } = await part.read([index])
      assert.equal(new Set([...(inputs[0]?.data ?? []), ...(target?.data ?? [])]).size, 1)
    }
  const [trained, held] = [new Set(await valuesOf(train)), new Set(await valuesOf(tested))]
  assert.ok(held.size > 0 && ![...held].some((token) => trained.has(token)))
  assert.equal(train.size, 16 * trained.size)

  const privacy = { ...exact, counts: undefined, countNoise: 1e-6, heldOutKey: 'key' }
  const changes = { model: 'gpt:width=8,heads=1,layers=1', privacy }
  const learner = await open(t, { source, samples }, changes)
  assert.deepEqual(learner.summary.counts?.map(Math.round), [trained.size])
  await assert.rejects(
    open(t, { source, samples: { ...samples, group: 'id' } }, changes),
    /PRIVACY_UNSUPPORTED/,
  )
})

test('a record that cannot be read or is not finite counts as 0, and an empty batch is a step', async (t) => {
  const samples = await openSamples({ source: await tableOf(t, rows), samples: { ...table, holdout: 0 } })
  t.after(samples.close)
  const schedule = { kind: 'constant', rate: 1 } as const
  const { network } = await openPrivateNetwork(
    { model: 'table:layers=0', seed: 1, batch: 2, schedule, data: {} },
    samples,
  )
  const stepOn = async (train: Dataset, sampling = 1) => {
    const gradients = await openPrivateGradients(network, train, { ...exact, sampling, heldOutKey: 'key' })
    t.after(gradients.close)
    return {
      gradient: await gradients.gradient(network.initialParameters()),
      skipped: gradients.skippedShare(),
    }
  }
  const damaged: Dataset['read'] = async (indices) => {
    if (Array.from(indices).includes(0)) throw new Error('gone')
    const read = await samples.train.read(indices)
    const [x] = read.inputs
    if (x?.type === 'float32') x.data[Array.from(indices).indexOf(1)] = Number.NaN
    return read
  }
  const found = await stepOn({ ...samples.train, read: damaged })
  const expected = await stepOn(subsetOf(samples.train, Uint32Array.from(rows.keys()).subarray(2)))
  assert.ok(distance(found.gradient, expected.gradient) < 1e-6)
  assert.deepEqual([found.skipped, expected.skipped], [2 / 150, 0])
  assert.ok((await stepOn(samples.train, 1e-15)).gradient.every((x) => x === 0))
})

test('a private learner takes no steps on a device, where they would have no clipping and no noise', async (t) => {
  const data = { source: await tableOf(t, rows), samples: table }
  // TensorFlow.js keeps tensors between runs, as the engines for a GPU do.
  const onDevice = { backend: 'tfjs', momentum: 0.9 } as const
  assert.ok((await open(t, data, { ...onDevice, privacy: undefined })).takeSteps)
  const learner = await open(t, data, onDevice)
  assert.equal(learner.takeSteps, undefined)
})
