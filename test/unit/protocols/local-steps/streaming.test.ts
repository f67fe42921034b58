/** Members that keep positions in files and reuse their memory, against members that keep everything in memory. */
import assert from 'node:assert/strict'
import { tmpdir } from 'node:os'
import { after, test } from 'node:test'
import { combineBuffersApart } from '../../../../src/agreement/combine-buffers.ts'
import { ModelBuffers } from '../../../../src/agreement/model-buffers.ts'
import { combineOnThisThread } from '../../../../src/agreement/rule.ts'
import type { StepReport } from '../../../../src/agreement/step-report.ts'
import { ScratchFiles } from '../../../../src/daemon/state/scratch-files.ts'
import { rowLength } from '../../../../src/gar/kernels/block-memory.ts'
import { ownRule } from '../../../../src/gar/own-rule.ts'
import { constant } from '../../../../src/lab/simulator/links.ts'
import { memberName } from '../../../../src/lab/simulator/world.ts'
import type { Mesh } from '../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../src/messaging/wrap-mesh.ts'
import { type Learner, wrapLearner } from '../../../../src/model/learner.ts'
import { quadraticLearner } from '../../../../src/model/quadratic-learner.ts'
import { diskStore, pausingStore } from '../../../../src/protocols/local-steps/block-store.ts'
import { localStepsRow } from '../../../../src/protocols/local-steps/local-steps-row.ts'
import { PublishedPositions } from '../../../../src/protocols/local-steps/updates/positions.ts'
import { parseServerOptimiser } from '../../../../src/protocols/parse-optimiser.ts'
import { finishPass } from '../../../../src/util/block-pass.ts'
import { sha256, toHex } from '../../../../src/util/digest.ts'
import { loadBytes, loadVector, type ScratchSpace, storeBytes } from '../../../../src/util/stored-data.ts'
import { bytesOf, declareFrozen } from '../../../../src/util/typed-array.ts'
import { swarm } from '../../lab/simulator/small-swarm.ts'
import { createAttackers } from '../attackers.ts'
import { type ProtocolSwarm, runProtocol, silent } from '../protocol-swarm.ts'

const files = new ScratchFiles(tmpdir(), assert.ifError)
after(() => files.close())

/** Counts the files and the vectors that `mesh` takes. Passes run on this thread, because time is virtual. */
function streaming(mesh: Mesh, taken = { files: 0, buffers: 0 }) {
  const scratch: ScratchSpace = {
    create: () => files.create(),
    reserve(bytes) {
      taken.files += 1
      return files.reserve(bytes)
    },
    allocate(bytes) {
      taken.buffers += 1
      return files.allocate(bytes)
    },
    run: async (pass, input) => finishPass(pass, input),
  }
  return wrapMesh(mesh, { scratch })
}

/** Like a script's trainer, lets its model be read in place, and relies on a lent vector until the next is loaded. */
function borrowing(learner: Learner): Learner {
  let lent: readonly [Float32Array, Float32Array] | undefined
  return wrapLearner(learner, {
    readInPlace: async (use) => use(storeBytes(files, bytesOf(await learner.parameters()))),
    load(model, options) {
      if (lent !== undefined) assert.deepEqual(...lent)
      lent = options?.isLent ? [model, model.slice()] : undefined
      return learner.load(model)
    },
  })
}

/** The fused kernels take the whole block, and the general ones the rest. */
const dimension = rowLength + 300
const base: ProtocolSwarm = {
  protocol: 'local-steps:local=1',
  n: 4,
  f: 1,
  steps: 4,
  dimension,
  rate: 0.3,
  rule: 'lenient>clamp',
  latency: constant(5),
}
const combine = combineBuffersApart(combineOnThisThread, { dimension, buffers: 7 })

const nesterov = { serverOptimiser: parseServerOptimiser('nesterov') }
const adam = { serverOptimiser: parseServerOptimiser('adam') }

/** A value other than the default, for each parameter of the protocol. */
const otherValues: Record<string, number> = { local: 2, bits: 1, halvings: 2, every: 1 }

const cases: Record<string, () => Partial<ProtocolSwarm>> = {
  'the default rule': () => ({}),
  'pre-aggregators': () => ({ rule: 'arc>fill>caf>clamp' }),
  "a user's rule": () => {
    const rule = ownRule({ name: 'first', clamp: true, aggregate: ([first]) => first ?? assert.fail() })
    return { options: { rule } }
  },
  'an absent member, and the watch for held tensors': () => ({
    n: 5,
    attackers: new Map([[1, silent]]),
    options: {
      heldTensors: { layout: [{ name: 'all', start: 0, end: dimension }], onHeld: () => assert.fail() },
    },
  }),
  'a rule that starts from the own model': () => ({ rule: 'centeredclipping' }),
  'a rule without a plan': () => ({ rule: 'midpoint' }),
  buffers: () => ({ options: { buffers: 7, combine } }),
  'a rule with a memory, and buffers': () => ({ rule: 'history>clamp', options: { buffers: 7, combine } }),
  'a rule that weighs sizes, and buffers': () => {
    const sizes = new Map([5, 300, 40, 1].map((size, k) => [memberName(k), size]))
    return { rule: 'lenient>clamp', options: { buffers: 7, combine, sizes } }
  },
  'a look-up table, and buffers': () => ({
    rule: 'lenient>clamp',
    options: { buffers: 7, combine, tables: [{ name: 'rows', start: 5, end: 293 }] },
  }),
  'an outage, an embedding table, and buffers': () => ({
    rule: 'lenient>clamp',
    attackers: new Map([[3, silent]]),
    options: { buffers: 7, combine, tables: [{ name: 'rows', start: 5, end: 100 }] },
  }),
  ...Object.fromEntries(
    Object.keys(localStepsRow.parameters).map((name) => {
      const value = otherValues[name] ?? assert.fail(`add another value of ${name} to otherValues`)
      return [`${name}=${value}`, () => ({ protocol: `local-steps:${name}=${value}` })]
    }),
  ),
  'a member that is alone': () => ({ n: 1, f: 0 }),
  'equivocation and agreements in between': () => {
    const protocol = 'local-steps:local=1,every=2'
    return { protocol, attackers: createAttackers('equivocate', [3], { protocol }) }
  },
  'a member that skips rounds': () => ({
    steps: 8,
    deadlineMs: 100,
    // A rule that returns a promise takes `workMs`, as one on files does.
    options: { combine: async (...call) => combineOnThisThread(...call) },
    workMs: (member) => constant(member === 3 ? 500 : 1),
  }),
  'a restart of all members': () => ({
    steps: 5,
    options: {
      firstStep: 3,
      isBehind: false,
      firstModel: new Float32Array(dimension).map((_, k) => 40 * Math.sin(k)),
    },
  }),
  'Nesterov momentum, and buffers': () => ({ steps: 6, options: { ...nesterov, buffers: 7, combine } }),
  'Nesterov momentum at a member that is alone': () => ({ n: 1, f: 0, steps: 6, options: nesterov }),
  'Nesterov momentum, and a member that skips rounds': () => ({
    steps: 10,
    deadlineMs: 100,
    options: { ...nesterov, combine: async (...call) => combineOnThisThread(...call) },
    workMs: (member) => constant(member === 3 ? 500 : 1),
  }),
  'Nesterov momentum that is dropped, because the result is too long': () => {
    const rule = ownRule({ name: 'long', aggregate: ([first]) => first?.map((x) => 3 * x) ?? assert.fail() })
    return { steps: 5, options: { ...nesterov, rule } }
  },
  'FedAdam, and buffers': () => ({ options: { ...adam, buffers: 7, combine } }),
}

const digestOf = (model: Float32Array) => toHex(sha256(bytesOf(model)))
const reusing = { worksInBlocks: true, allocateModel: (bytes: number) => new SharedArrayBuffer(bytes) }

for (const [seed, [name, settings]] of Object.entries(cases).entries())
  test(`streaming changes no bit of any round: ${name}`, async () => {
    const run = async (more: Partial<ProtocolSwarm>) => {
      const rounds: string[] = []
      const isEnough = ({ step, parameters, gradient, optimiserState }: StepReport) => {
        const state = optimiserState?.vectors.map((vector) => toHex(sha256(loadBytes(vector))))
        rounds.push(
          `${step} ${gradient?.spreadBefore.toPrecision(5)} ${digestOf(parameters ?? assert.fail())} ${state}`,
        )
        return false
      }
      const { models } = await runProtocol({ ...base, seed, ...settings(), ...more, isEnough })
      return { models: Array.from(models.values(), digestOf), rounds: rounds.sort() }
    }
    const inMemory = await run({})
    assert.deepEqual(await run({ honestOptions: { worksInBlocks: true } }), inMemory)
    assert.deepEqual(await run({ honestOptions: reusing, honestLearner: borrowing }), inMemory)
    assert.deepEqual(await run({ honestMesh: streaming }), inMemory)
    assert.deepEqual(await run({ honestMesh: streaming, honestLearner: borrowing }), inMemory)
  })

test('a member takes n + 1 files for positions and one for its error, and memory for two models and an update, however long the run', async () => {
  const taken = { files: 0, buffers: 0 }
  await runProtocol({ ...base, steps: 6, honestMesh: (mesh) => streaming(mesh, taken) })
  assert.deepEqual(taken, { files: 4 * 6, buffers: 4 * 3 })
})

test('momentum takes one more file, and no memory', async () => {
  const taken = { files: 0, buffers: 0 }
  await runProtocol({ ...base, steps: 8, options: nesterov, honestMesh: (mesh) => streaming(mesh, taken) })
  assert.deepEqual(taken, { files: 4 * 7, buffers: 4 * 3 })
})

test('the reported model and a frozen one are never handed out again', () => {
  const first = new Float32Array(files.allocate(8))
  const models = new ModelBuffers(files, first)
  const second = models.take()
  assert.ok(second !== first && ![first, second].includes(models.take(second)))
  models.report(second)
  assert.equal(models.take(), first)
  declareFrozen(second)
  models.report(first)
  assert.ok(![first, second].includes(models.take()))
})

test('a model that was lent while catching up is kept beside the reported one, until the next is lent', async () => {
  const learner = quadraticLearner({ center: new Float32Array(2), schedule: { kind: 'constant', rate: 1 } })
  const reported = new Float32Array(files.allocate(8))
  const models = new ModelBuffers(files, reported)
  const lent = models.take()
  await models.lend(lent, learner)
  const next = models.take()
  assert.ok(![reported, lent].includes(next) && models.inPlaceOf(lent) !== lent)
  await models.lend(next, learner)
  assert.equal(models.take(), lent)
})

for (const place of ['files', 'memory'])
  test(`later updates overwrite neither a position that a member has asked for, nor one that the rule reads: ${place}`, async () => {
    const { clock, meshes } = swarm({ n: 1, seed: 1 })
    const offers: Parameters<Mesh['offer']>[1][] = []
    const mesh = wrapMesh(streaming(meshes[0] ?? assert.fail()), {
      offer: (_, offer) => void offers.push(offer),
    })
    const store =
      place === 'memory'
        ? pausingStore(mesh, new Float32Array(1), { bits: 1 }, reusing.allocateModel)
        : diskStore(mesh.scratch ?? assert.fail(), new Float32Array(1), { bits: 1 })
    const positions = new PublishedPositions(mesh, await clock.until(store.adopt(new Float32Array(1))), store)
    const moveTo = async (step: number) => {
      const payload = (await positions.encodeMove(Float32Array.of(step))) ?? assert.fail()
      const update = positions.decoder.decode(payload.slice())
      assert.ok('value' in update)
      positions.take(mesh.self, step, update.value)
      return (await positions.after(step, 1, new AbortController().signal))[0]?.vector ?? assert.fail()
    }
    const run = async () => {
      await moveTo(1)
      const ask = () => (typeof offers[0] === 'function' && offers[0]('p001')) || assert.fail()
      const asked = ask()
      await positions.keepUnchanged(async () => {
        const read = await moveTo(2)
        for (const step of [3, 4, 5]) await moveTo(step)
        assert.deepEqual(loadVector(read), Float32Array.of(2))
      })
      for (const step of [6, 7, 8, 9, 10]) {
        await moveTo(step)
        assert.deepEqual(loadBytes(ask()), bytesOf(Float32Array.of(step)))
      }
      assert.deepEqual(loadBytes(asked), bytesOf(Float32Array.of(1)))
    }
    await clock.until(run())
  })
