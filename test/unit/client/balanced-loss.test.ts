/** contract.test.ts has the figures that both clients share. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import '@tensorflow/tfjs-backend-cpu'
import * as tf from '@tensorflow/tfjs-core'
import { balancedLoss } from '../../../src/client.ts'
import { registerTfjsGradients } from '../../../src/model/engines/tfjs-gradients.ts'

await registerTfjsGradients()

const loss = balancedLoss(tf.tensor([50, 3]))
const labels = tf.tensor([0, 1, 1, 0], [4], 'int32')
const single = tf.tensor([[0.5], [-1], [2], [-90]])
const withZeros = (logits: tf.Tensor) => tf.concat([tf.zeros([4, 1]), logits], 1)

/** Takes the client's way for WebGPU, with the CPU's kernels. ../../scenarios/package/typescript-tutorial.ts has the real ones. */
function imitateWebgpu(t: TestContext): void {
  t.mock.property(tf.engine(), 'backendName', 'webgpu')
}

for (const kernel of tf.getKernelsForBackend('cpu')) tf.registerKernel({ ...kernel, backendName: 'webgpu' })

async function checkForms(): Promise<void> {
  const measure = (objective: (logits: tf.Tensor) => tf.Tensor) =>
    tf.tidy(() => {
      const { value, grad } = tf.valueAndGrad((logits) => tf.mul(objective(logits), 3))(single)
      return [...value.dataSync(), ...grad.dataSync()]
    })
  const expected = measure((logits) => {
    const logarithms = tf.logSoftmax(tf.add(withZeros(logits), [...loss.offsets]))
    return tf.div(tf.sum(tf.mul(tf.mul(tf.oneHot(labels, 2), [...loss.weights]), logarithms)), -4)
  })
  const { numTensors } = tf.memory()
  const forms = [
    measure((logits) => loss(labels, logits)),
    measure((logits) => loss(labels, tf.squeeze(logits))),
    measure((logits) => loss(labels, withZeros(logits))),
    measure((logits) => loss(tf.oneHot(labels, 2), withZeros(logits))),
  ]
  for (const form of forms) tf.test_util.expectArraysClose(form, expected, 1e-4)
  await setImmediate()
  assert.equal(tf.memory().numTensors, numTensors)
}

function checkProbabilities(): void {
  const probabilities = loss.probabilities(single)
  assert.deepEqual(probabilities.shape, [4, 1])
  const expected = tf.sigmoid(tf.add(single, Math.log(3 / 50)))
  tf.test_util.expectArraysClose(probabilities.dataSync(), expected.dataSync(), 1e-6)
}

for (const backend of ['cpu', 'webgpu']) {
  test(`on ${backend}, each form of a batch has the formula's value and gradient, and leaks no tensor`, (t) => {
    if (backend === 'webgpu') imitateWebgpu(t)
    return checkForms()
  })

  test(`on ${backend}, a tensor of logits gives a tensor of probabilities`, (t) => {
    if (backend === 'webgpu') imitateWebgpu(t)
    checkProbabilities()
  })
}

test('a softmax, swapped arguments and unknown classes are refused', () => {
  const logits = withZeros(single)
  assert.throws(() => loss(labels, tf.softmax(logits)), /Remove the last layer's softmax/)
  assert.throws(() => loss(logits, tf.oneHot(labels, 2)), /loss\(labels, logits\)/)
  for (const output of [single, logits]) assert.throws(() => loss(tf.add(labels, 1), output), /from 0 to 1/)
})

test('on WebGPU, wrong values get a warning, and the next call throws', async (t) => {
  imitateWebgpu(t)
  const written = t.mock.method(process.stderr, 'write', () => true)
  const own = balancedLoss([50, 3])
  assert.throws(() => own(tf.zeros([3]), single), /do not fit the logits/)

  own(labels, tf.softmax(withZeros(single)))
  await setImmediate()
  assert.match(`${written.mock.calls[0]?.arguments[0]}`, /warning: .*Remove the last layer's softmax/)
  assert.throws(() => own(labels, single), /Remove the last layer's softmax/)
})

test('several labels for one sample are refused by name', () => {
  assert.throws(() => loss(tf.ones([4, 2]), withZeros(single)), /several labels/)
})

test('balanced batches get one warning, but sorted batches and evaluations get none', (t) => {
  const written = t.mock.method(process.stderr, 'write', () => true)
  const warnings = () => written.mock.calls.filter((call) => /sampler/.test(`${call.arguments[0]}`)).length
  const feed = (positives: number, isTraining: boolean) => {
    const own = balancedLoss([380, 20])
    const sorted = tf.tensor(Array.from({ length: 1200 }, (_, i) => Number(i % 400 < positives)))
    for (const batch of tf.split(sorted, 20)) {
      const objective = (logits: tf.Tensor) => own(batch, logits)
      const compute = isTraining ? tf.grad(objective) : objective
      compute(tf.zeros([60]))
    }
    return warnings()
  }
  assert.deepEqual([feed(20, true), feed(200, false), feed(200, true)], [0, 0, 1])
})
