/** The attack `switch-off`: its aim in a script with several layers, and the harm that the clamp prevents. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import '@tensorflow/tfjs-backend-cpu'
import * as tf from '@tensorflow/tfjs-core'
import { combine32, withNorm } from '../../../src/attack/gradient/float32-vectors.ts'
import { findHead } from '../../../src/attack/gradient/hidden-units.ts'
import { switchingOff } from '../../../src/attack/gradient/switch-off.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { defineScenario } from '../../../src/lab/scenarios/scenario.ts'
import { initScenario } from '../../../src/lab/sweeps/init-settings.ts'
import { registerTfjsGradients } from '../../../src/model/engines/tfjs-gradients.ts'
import { layoutOf } from '../../../src/model/flatten.ts'
import { recordRound } from '../client/replay-check.ts'

await registerTfjsGradients()

type Shapes = Readonly<Record<string, number[]>>

const layoutOfShapes = (shapes: Shapes) =>
  layoutOf(Object.entries(shapes).map(([name, shape]) => ({ name, shape })))

function describeHead(shapes: Shapes) {
  const head = findHead(layoutOfShapes(shapes))
  return head && [head.weights.name, head.biases.name, head.units, head.hasRowsOfUnits, head.unitBiases?.name]
}

test('the last layer is found in the layouts of all frameworks, if a hidden one precedes it', () => {
  const inPyTorch = { '0.weight': [8, 4], '0.bias': [8], '2.weight': [3, 8], '2.bias': [3] }
  assert.deepEqual(describeHead(inPyTorch), ['2.weight', '2.bias', 8, false, '0.bias'])

  const squareInKeras = { 'a/kernel': [4, 3], 'a/bias': [3], 'b/kernel': [3, 3], 'b/bias': [3] }
  assert.deepEqual(describeHead(squareInKeras), ['b/kernel', 'b/bias', 3, true, 'a/bias'])

  const inFlax = { 'a.bias': [8], 'a.kernel': [4, 8], 'b.bias': [3], 'b.kernel': [8, 3] }
  assert.deepEqual(describeHead(inFlax), ['b.kernel', 'b.bias', 8, true, 'a.bias'])

  const convolution = { filters: [2, 1, 3, 3], shifts: [2], weight: [3, 32], bias: [3] }
  assert.deepEqual(describeHead(convolution), ['weight', 'bias', 32, false, undefined])

  assert.equal(describeHead({ weight: [3, 4], bias: [3] }), undefined)
  assert.equal(describeHead({ parameters: [10] }), undefined)
})

test('in a script with two hidden layers, the aim inflates one unit, and then switches all off', async () => {
  const shapes = { w1: [4, 8], b1: [8], w2: [8, 6], b2: [6], w3: [6, 3], b3: [3] }
  const layout = layoutOfShapes(shapes)
  const variables = layout.map(({ shape }, i) =>
    tf.variable(tf.randomNormal([...shape], 0, 0.5, 'float32', i + 1)),
  )
  const features = tf.randomNormal([12, 4], 0, 1, 'float32', 1)
  const labels = tf.oneHot(
    Array.from({ length: 12 }, (_, i) => i % 3),
    3,
  )
  const dense = (inputs: tf.Tensor, tensors: readonly tf.Tensor[], layer: number) =>
    tf.add(tf.matMul(inputs, tensors[2 * layer] as tf.Tensor), tensors[2 * layer + 1] as tf.Tensor)
  const hidden = (tensors: readonly tf.Tensor[]) =>
    tf.relu(dense(tf.relu(dense(features, tensors, 0)), tensors, 1))
  const loss = () =>
    tf.losses.softmaxCrossEntropy(labels, dense(hidden(variables), variables, 2)) as tf.Scalar
  const { probe } = await recordRound(tf, variables, () =>
    tf.train.sgd(0.01).minimize(loss, false, variables),
  )

  let model: Float32Array = Float32Array.from(variables.flatMap((variable) => [...variable.dataSync()]))
  const meanOutputs = () => {
    const tensors = layout.map(({ start, end, shape }) => tf.tensor(model.slice(start, end), [...shape]))
    return [...tf.mean(hidden(tensors), 0).dataSync()].sort((a, b) => b - a)
  }
  const aim = switchingOff(0.1)
  const follow = async (from: number, until: number) => {
    for (let round = from; round <= until; round++) {
      const way = await aim({ layout, round, rounds: 100 }, model, async (at) => probe({}, at).gradient)
      if (way) model = combine32([model, withNorm(way, 0.3)], [1, 1])
    }
  }

  const [largest = 0, second = 0] = meanOutputs()
  assert.ok(second > 0.05, 'several units are on at first')

  await follow(1, 10)
  const [inflated = 0] = meanOutputs()
  assert.ok(inflated > 5 * largest, `${largest} became ${inflated}`)

  await follow(11, 100)
  assert.ok(Math.max(...meanOutputs()) < 0.01, `${meanOutputs()}`)
})

/** Four members learn MNIST with the settings of `init --learn mda`. One attacks, with only its own samples. */
async function attackedAccuracy(rule?: string): Promise<number> {
  const small = ['model=mlp:hidden=12', 'training.steps=100', 'training.learningRate.rate=1']
  const fields = initScenario(small, { learn: 'mda' })
  const [arm] = defineScenario({
    name: 'switch-off',
    ...fields,
    // Among five, so short a run does not let the attack finish.
    n: 4,
    ...(rule && { defaults: 'plain', agreement: { ...fields.agreement, rule } }),
    task: { split: 'dirichlet', alpha: 0.1 },
    attack: 'switch-off',
    seed: 1,
    backend: 'wasm',
    evaluation: { everySteps: 0, members: 1 },
  }).arms
  assert.ok(arm)
  const { final } = await runArm(arm.settings)
  return final?.accuracy ?? assert.fail('the run has no accuracy')
}

test('the rule of init --learn mda withstands the attack, which ruins the model without the clamp', async () => {
  const byDefault = await attackedAccuracy()
  assert.ok(byDefault > 0.7, `${byDefault} by default`)

  const unclamped = await attackedAccuracy('normalise>nnm>mda')
  assert.ok(unclamped < 0.4, `${unclamped} without the clamp`)
})
