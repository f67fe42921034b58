/** test/pytorch/test_outside.py has the same cases for the Python client. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import '@tensorflow/tfjs-backend-cpu'
import * as tf from '@tensorflow/tfjs-core'
import * as medoid from '../../../src/client.ts'
import { registerTfjsGradients } from '../../../src/model/engines/tfjs-gradients.ts'

await registerTfjsGradients()

const variable = (size: number, name?: string) => tf.variable(tf.ones([size]), true, name)

/** Takes a step on a loss that reads all of `used`. */
function step(used: readonly tf.Variable[], trained?: tf.Variable[]): void {
  const loss = () => used.map((one) => tf.sum<tf.Scalar>(tf.square(one))).reduce((a, b) => tf.add(a, b))
  tf.train.adam(0.01).minimize(loss, false, trained)
}

async function warningsOf(t: TestContext, model: medoid.Model, train: () => void): Promise<string[]> {
  const { mock } = t.mock.method(process.stderr, 'write', () => true)
  const swarm = await medoid.join(model)
  while (await swarm.receive()) {
    train()
    await swarm.send()
  }
  mock.restore()
  return mock.calls.map((call) => `${call.arguments[0]}`).filter((line) => line.includes('warning'))
}

test('variables outside the model are named once, whether they are trained or only used', async (t) => {
  const [body, head, base] = [variable(2), variable(2, 'head'), variable(3, 'base')]
  const [trained, used, ...more] = await warningsOf(t, { body }, () => step([body, head, base], [body, head]))
  assert.match(trained ?? '', /The script trains head \[2\], which the joined model does not list/)
  assert.match(used ?? '', /The script uses base \[3\], which the joined model does not list/)
  assert.deepEqual(more, [])
})

test('copies of the model, and temporary or unused variables, get no warning', async (t) => {
  const [body, anchor, master] = [variable(2), variable(2), variable(3)]
  const copy = new Float32Array(3)
  const train = () => {
    const perturbation = variable(5)
    anchor.assign(body)
    step([body, anchor, master, perturbation], [body, master, perturbation])
    copy.set(master.dataSync())
    perturbation.dispose()
  }
  assert.deepEqual(await warningsOf(t, { body, copy }, train), [])
  assert.deepEqual(await warningsOf(t, { flat: new Float32Array(5) }, () => step([body, master])), [])
})

test('an unused variable of the model hides no outside one of its size', async (t) => {
  const [body, unused, classifier] = [variable(2), tf.variable(tf.zeros([3])), variable(3, 'classifier')]
  const warnings = await warningsOf(t, { body, unused }, () => step([body, classifier]))
  assert.match(warnings.join(), /The script trains classifier \[3\]/)
})
