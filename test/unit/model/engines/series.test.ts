/**
 * Local steps that stay on an engine's device give the results of the optimiser in JavaScript. The loops that CUDA uses
 * run on the CPU here.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Engine } from '../../../../src/model/engines/engine.ts'
import { loopingEngine } from '../../../../src/model/engines/loop.ts'
import { onnxruntimeEngine } from '../../../../src/model/engines/onnxruntime.ts'
import { openEngine } from '../../../../src/model/engines/open-engine.ts'
import { wrapLearner } from '../../../../src/model/learner.ts'
import { relativeDistance } from '../helpers.ts'
import { batchesOf, learnerOn, moveOf, type Setup, stepOnHost } from './steps.ts'

const cpu = onnxruntimeEngine()
const mlp = { model: 'mlp:hidden=8', shape: [6] }
const adam = { beta1: 0.9, beta2: 0.999, epsilon: 1e-6, weightDecay: 0.5 }

const setups: Readonly<Record<string, Setup>> = {
  'SGD along a running mean, on balanced batches': {
    ...mlp,
    momentum: 0.9,
    batches: 'balanced',
    optimiser: { kind: 'sgd', momentum: 0, weightDecay: 0.1, weightPrior: 4 },
  },
  'SGD with a soft mask': { ...mlp, batches: 'balanced', softMask: 2 },
  'SGD with momentum': { ...mlp, optimiser: { kind: 'sgd', momentum: 0.8, weightDecay: 0.1 } },
  Adam: { ...mlp, optimiser: { kind: 'adam', ...adam } },
  'AdamW along a running mean': { ...mlp, momentum: 0.5, optimiser: { kind: 'adamw', ...adam } },
}

async function assertSameAsHost(engine: Engine, setup: Setup, local = 5): Promise<void> {
  const [host, device] = [learnerOn(cpu, setup), learnerOn(engine, setup)]
  const start = await host.parameters()
  for (let step = 1; step <= 3; step++) {
    const batches = batchesOf(step, local).map((batch, i) => ({
      ...batch,
      isReturning: step === 3 && i === 0,
    }))
    await stepOnHost(host, batches, step)
    await device.takeSteps?.({ batches, step })
    const distance = relativeDistance(await moveOf(device, start), await moveOf(host, start))
    assert.ok(distance < 1e-4, `the moves differ by ${distance} of their length in round ${step}`)
  }
  const [expected, found] = [await host.evaluate(), await device.evaluate()]
  assert.ok(Math.abs(found.loss - expected.loss) < 1e-4, `loss ${found.loss}, expected ${expected.loss}`)
  assert.deepEqual([found.accuracy, found.samples], [expected.accuracy, 40])
}

for (const [name, setup] of Object.entries(setups)) {
  test(`in a loop: ${name}`, () => assertSameAsHost(loopingEngine(cpu), setup))
  test(`on TensorFlow.js: ${name}`, async () => assertSameAsHost(await openEngine('tfjs'), setup))
}

test('in a loop: batch normalisation', () =>
  assertSameAsHost(loopingEngine(cpu), { model: 'resnet:width=2', shape: [1, 16, 16] }, 1))

test('a round of more batches than one loop takes loses none', () =>
  assertSameAsHost(loopingEngine(cpu), mlp, 70))

test('a round is one run of a loop, and frozen weights are no input of it', async () => {
  const inputs: string[][] = []
  const counting: Engine = {
    name: 'counting',
    async compile(graph) {
      const { run, close } = await cpu.compile(graph)
      const names = graph.inputs.map(({ name }) => name).filter((name) => name.includes('parameter/'))
      return {
        close,
        run(...call) {
          inputs.push(names)
          return run(...call)
        },
      }
    },
  }
  const setup = { model: 'mlp:hidden=100', shape: [700], selection: { freeze: ['dense1.weight'] } }
  const learner = learnerOn(loopingEngine(counting), setup)
  await learner.takeSteps?.({ batches: batchesOf(1, 10), step: 1 })
  assert.deepEqual(inputs, [
    ['dense1.bias', 'dense2.weight', 'dense2.bias'].map((name) => `first/parameter/${name}`),
  ])
  await assertSameAsHost(loopingEngine(cpu), setup)
})

test('TensorFlow.js keeps no tensor of a finished round', async () => {
  const learner = learnerOn(await openEngine('tfjs'), { ...mlp, momentum: 0.9 })
  const { memory } = await import('@tensorflow/tfjs-core')
  await learner.takeSteps?.({ batches: batchesOf(1, 2), step: 1 })
  const before = memory().numTensors
  await learner.takeSteps?.({ batches: batchesOf(2, 2), step: 2 })
  assert.equal(memory().numTensors, before)
})

test('a wrapper that changes gradients or steps cannot be bypassed', () => {
  const learner = learnerOn(loopingEngine(cpu), mlp)
  assert.ok(wrapLearner(learner, { close: async () => {} }).takeSteps)
  assert.equal(wrapLearner(learner, { gradient: async () => new Float32Array() }).takeSteps, undefined)
  assert.equal(wrapLearner(learner, { apply: async () => {} }).takeSteps, undefined)
  assert.equal(learnerOn(cpu, mlp).takeSteps, undefined)
})
