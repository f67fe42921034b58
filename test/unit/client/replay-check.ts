/** Compares the client's answers to `probe` with gradients that TensorFlow.js computes directly. */
import assert from 'node:assert/strict'
import type * as Core from '@tensorflow/tfjs-core'
import { TensorExchange } from '../../../src/client/exchange.ts'
import type { ModelMemory } from '../../../src/client/model-memory.ts'
import { Replay } from '../../../src/client/replay/replay.ts'
import { requireTfEngine } from '../../../src/client/tf-engine.ts'
import type { ProbeRequest } from '../../../src/model/trainer/messages.ts'
import { seededRandom } from '../../../src/util/prng.ts'

export function smoothedError(tf: typeof Core, labels: Core.Tensor, logits: Core.Tensor): Core.Tensor {
  const rivals = tf.log(tf.sum(tf.mul(tf.exp(logits), tf.sub(1, labels)), 1))
  return tf.mean(tf.sigmoid(tf.div(tf.sub(rivals, tf.sum(tf.mul(logits, labels), 1)), 2)))
}

/** Records one round of `train`. By default, probes are at another model, whose values are positive, as variances must be. */
export async function recordRound(tf: typeof Core, model: unknown, train: () => unknown) {
  const exchange = new TensorExchange(model, {})
  const replay = new Replay(requireTfEngine(), exchange, model)
  replay.beginRound()
  await train()
  replay.endRound()
  const report = replay.report()

  const random = seededRandom(1)
  const shared = Float32Array.from({ length: 2 * exchange.dimension }, () => 0.05 + 0.8 * random.uniform())
  const memory = {
    read: (offset, into) => into.set(shared.subarray(offset, offset + into.length)),
    write: (offset, values) => shared.set(values, offset),
  } as ModelMemory
  const state = () => [
    tf.memory().numTensors,
    Math.random,
    exchange.allTensors().map(({ read }) => [...read()]),
  ]

  const probe = (request: Partial<ProbeRequest>, at?: Float32Array) => {
    if (at) shared.set(at)
    assert.deepEqual(report, { replays: true })
    const before = state()
    const answer = replay.answer(
      { objective: 'loss', mode: 'eval', draw: 0, samples: 1e6, ...request },
      memory,
    )
    assert.deepEqual(state(), before)
    assert.ok(
      answer.kind === 'probed' && answer.objective === (request.objective ?? 'loss'),
      JSON.stringify(answer),
    )
    return { loss: Number(answer.loss), gradient: shared.slice(exchange.dimension) }
  }

  const check = (request: Partial<ProbeRequest>, objective: () => Core.Tensor) => {
    const { loss, gradient } = probe(request)
    exchange.load(memory)
    const parameters = exchange.exchangedTensors().filter(({ role }) => role !== 'buffer')
    const variables = parameters.map(({ source }) => source as Core.Variable)
    const { value, grads } = tf.variableGrads(() => objective() as Core.Scalar, variables)

    const expected = new Float32Array(exchange.dimension)
    for (const { name, source } of parameters)
      expected.set(grads[(source as Core.Variable).name]?.dataSync() ?? [], exchange.offsets.get(name))
    assert.ok(expected.some((one) => Math.abs(one) > 1e-3))
    assert.ok(Math.abs(loss - Number(value.dataSync()[0])) < 1e-5, `${loss} is not ${value}`)
    assert.ok(
      expected.every((one, k) => Math.abs(one - Number(gradient[k])) < 1e-5),
      `${gradient} is not ${expected}`,
    )
  }
  return { report, probe, check }
}
