/** The forms of facts, tables and metrics that only JavaScript has. contract.test.ts has those of both clients. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import '@tensorflow/tfjs-backend-cpu'
import * as tf from '@tensorflow/tfjs-core'
import { statedFacts } from '../../../src/client/facts.ts'
import { reportOfMetrics } from '../../../src/client/report-metrics.ts'
import { commonStatistics, saveModel } from '../../../src/client.ts'
import { differingFacts } from '../../../src/model/trainer/stated-facts.ts'

async function areEqual(one: unknown, other: unknown): Promise<boolean> {
  const [own, wanted] = [await statedFacts({ fact: one }), await statedFacts({ fact: other })]
  return differingFacts(own, wanted).length === 0
}

test('a vocabulary differs if its characters have other numbers, in each form', async () => {
  const numbered = (text: string) => [...text].map((character, i) => [character, i] as const)
  const forms = [
    (text: string) => text,
    (text: string) => new Set(text),
    (text: string) => new Map(numbered(text)),
    (text: string) => Object.fromEntries(numbered(text)),
    (text: string) => tf.tensor([...text]),
    (text: string) => Uint8Array.from(Buffer.from(text)),
  ]
  for (const form of forms) {
    assert.ok(await areEqual(form('abc'), form('abc')), `${form}`)
    assert.ok(!(await areEqual(form('abc'), form('bac'))), `${form}`)
  }
  assert.ok(await areEqual(new Map(numbered('ab')), { b: 1, a: 0 }))
})

test('floats may differ by rounding, also around a whole number, and integers may not', async () => {
  assert.ok(await areEqual([0.5, 1], [0.5, 0.9999999]))
  assert.ok(await areEqual(Float32Array.of(1), [0.9999999]))
  assert.ok(await areEqual(tf.tensor([[0.1], [1]]), [[0.1], [1]]))
  assert.ok(await areEqual(tf.tensor([true, false]), [true, false]))
  assert.ok(!(await areEqual([0.5, 1], [0.5, 1.01])))
  assert.ok(!(await areEqual(tf.tensor([0.5, 1.5], [1, 2]), tf.tensor([0.5, 1.5], [2, 1]))))
  assert.ok(!(await areEqual([30_000], tf.tensor([30_001], [1], 'int32'))))
})

test('a fact that cannot be compared is refused', async () => {
  const circle: unknown[] = []
  circle.push(circle)
  const cases = [
    [undefined, /type undefined/],
    [Promise.resolve(1), /Await it/],
    [{ at: new Date() }, /type Date/],
    [() => 1, /type Function/],
    [circle, /nested too deeply/],
    [new Uint8Array(4_000_001), /more than 4000000 values/],
  ] as const
  for (const [words, message] of cases) await assert.rejects(statedFacts({ words }), message)
})

test('without medoid, the statistics describe a tensor or a list, and never divide by 0', async () => {
  const rows = [
    [1, 7],
    [Number.NaN, 7],
    [5, 7],
  ]
  for (const features of [rows, tf.tensor(rows), rows.map((row) => Float32Array.from(row))])
    assert.deepEqual(await commonStatistics(features), { mean: [3, 7], std: [2, 1] })

  await assert.rejects(commonStatistics(tf.zeros([2, 2, 2])), /the shape \[2,2,2\]/)
  await assert.rejects(commonStatistics([['']] as never), /no number/)
})

test('acc counts as the accuracy, and keeps its own name too', () => {
  const metricsOf = (given: object) => reportOfMetrics(given, 'send').metrics
  assert.deepEqual(metricsOf({ acc: 0.5 }), { acc: 0.5, accuracy: 0.5 })
  assert.deepEqual(metricsOf({ acc: [0.5] }), { acc_0: 0.5, accuracy: 0.5 })
  assert.deepEqual(metricsOf({ acc: 0.5, accuracy: 0.75 }), { acc: 0.5, accuracy: 0.75 })
  assert.deepEqual(metricsOf({ acc: [0.5, 0.75] }), { acc_0: 0.5, acc_1: 0.75 })
  assert.deepEqual(metricsOf({ acc: { 0: 0.5, 2: 0.75 } }), { acc_0: 0.5, acc_2: 0.75 })
  assert.deepEqual(metricsOf({ acc: 50 }), { acc: 50 })
})

test('saveModel refuses a URL, the name of a file, and a model without layers', async () => {
  const model = { weight: new Float32Array(1) } as never
  for (const path of ['file://web', 'web/model.json'])
    await assert.rejects(saveModel(model, path), { code: 'CLIENT_BAD_VALUE' })
  await assert.rejects(saveModel(model, 'web'), { code: 'CLIENT_BAD_MODEL' })
})
