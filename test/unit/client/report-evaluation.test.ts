/** The containers of labels and scores that only JavaScript has. cases-contract.test.ts has what both clients share. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import '@tensorflow/tfjs-backend-cpu'
import * as tf from '@tensorflow/tfjs-core'
import type { Evaluate } from '../../../src/client/api.ts'
import { reportOfEvaluation } from '../../../src/client/report-evaluation.ts'
import { disposeMetrics, reportOfMetrics } from '../../../src/client/report-metrics.ts'

const labels = [2, 0, 1, 2]
const oneHot = labels.map((label) => [0, 1, 2].map((column) => Number(column === label)))
const rows = labels.map((_, i) => [3 * i, 3 * i + 1, 3 * i + 2])
const inBatches = <T>(list: T[]) => [list.slice(0, 3), list.slice(3)]

test('each score stays with its label, in every container', () => {
  const labelForms = [
    labels,
    BigInt64Array.from(labels, BigInt),
    tf.tensor(labels, [4, 1], 'int32'),
    labels.map((label) => tf.scalar(label)),
    inBatches(labels),
    oneHot,
    tf.tensor(oneHot),
    inBatches(oneHot).map((batch) => tf.tensor(batch)),
  ]
  const scoreForms = [
    rows,
    rows.map((row) => Float32Array.from(row)),
    tf.tensor(rows),
    tf.tensor(rows).dataSync(),
    inBatches(rows),
    inBatches(rows).map((batch) => tf.tensor(batch)),
  ]
  const flat = (batches: unknown[][]) => batches.map((batch) => Float32Array.from(batch.flat(), Number))
  const results: object[] = [
    ...labelForms.flatMap((labels) =>
      scoreForms.flatMap((scores) => [
        { labels, scores },
        { labels, scores, samples: 4 },
      ]),
    ),
    { labels: flat(inBatches(labels)), scores: flat(inBatches(rows)) },
    { labels: flat(inBatches(oneHot)), scores: flat(inBatches(rows)), samples: 4 },
    { labels: oneHot.flat(), scores: rows, samples: 4 },
  ]
  for (const [i, result] of results.entries()) {
    const { cases, metrics, classSizes } = reportOfEvaluation(result, 'It', true)
    assert.deepEqual([cases, metrics], [{ labels, scores: rows.flat() }, {}], `result ${i}`)
    if ('samples' in result) assert.deepEqual(classSizes, [1, 1, 2])
  }
})

const shared = new URL('../../fixtures/data/one-hot-labels.json', import.meta.url)
for (const { name, result, cases } of JSON.parse(readFileSync(shared, 'utf8')))
  test(`as in the Python client: ${name}`, (t) => {
    t.mock.method(process.stderr, 'write', () => true)
    assert.deepEqual(reportOfEvaluation(result, 'It', true).cases ?? null, cases)
  })

test('an unknown scale is refused', () => {
  const result = { labels, scores: rows, scale: 'softmax' }
  assert.throws(() => reportOfEvaluation(result, 'It', true), /Use one of: logits, probabilities/)
})

test('batches of two classes are no one-hot rows', () => {
  const batches = [
    [0, 1],
    [1, 0],
  ]
  const { cases } = reportOfEvaluation({ samples: 4, labels: batches, scores: batches }, 'It', true)
  assert.deepEqual(cases?.labels, [0, 1, 1, 0])
})

test('an older daemon gets the label check and the loss, but no cases', () => {
  const report = reportOfEvaluation({ labels, scores: rows, losses: tf.tensor([1, 2, 3, 6]) }, 'It', false)
  assert.deepEqual([report.labelled?.labels, report.metrics, 'cases' in report], [labels, { loss: 3 }, false])
})

test('a class of masks counts its samples, and masks give no cases', () => {
  const masks = tf.tensor([0, 1, 1, 1, 0, 0, 0, 0], [2, 2, 2], 'int32')
  for (const given of [masks, tf.oneHot(masks, 2)]) {
    const { labelled, cases, classSizes } = reportOfEvaluation(
      { samples: 2, labels: given, scores: given },
      'It',
      true,
    )
    assert.deepEqual([labelled?.masks, labelled?.maskCounts], [true, [1, 2]])
    assert.deepEqual([cases, classSizes], [undefined, undefined])
  }
})

test('unusable scores get one warning with the remedy, and the labels still give the class sizes', (t) => {
  const printed = t.mock.method(process.stderr, 'write', () => true)
  const disposed = tf.tensor(rows)
  disposed.dispose()
  const circle: unknown[] = []
  circle.push(circle)
  const problems: [unknown, RegExp][] = [
    [[0.777, 0.777, 0.777], /3 scores does not fit its 4 labels. Give each label/],
    [tf.transpose(tf.tensor(rows)), /12 scores does not fit/],
    [tf.transpose(tf.tensor(rows)).arraySync(), /12 scores does not fit/],
    [[0.777, 0.777, 0.777, 0.777], /Number the classes from 0 to 1/],
    [[0.777, '777', 1, 1], /type string. Use numbers/],
    [Promise.resolve(rows), /Await it/],
    [{ f1: 0.777 }, /type object/],
    [circle, /type object/],
    [[], /is empty/],
    [disposed, /disposed/],
    [new Uint8Array(2 ** 24 + 1), /fewer samples/],
  ]
  for (const [i, [scores, remedy]] of problems.entries()) {
    const report = reportOfEvaluation(
      { samples: 4, labels, scores, classes: ['a', 'b', 'c'] },
      `Result ${i}`,
      true,
    )
    assert.deepEqual(report, { samples: 4, metrics: {}, classSizes: [1, 1, 2] })
    assert.equal(printed.mock.callCount(), i + 1)
    assert.match(`${printed.mock.calls[i]?.arguments}`, remedy)
    assert.doesNotMatch(`${printed.mock.calls[i]?.arguments}`, /\b777/)
  }
})

test('single numbers with the names of the lists stay metrics', () => {
  const metrics = { labels: 1, scores: 2, classes: 3, losses: 4 }
  assert.deepEqual(reportOfEvaluation(metrics, 'It', true), { samples: 0, metrics })
})

test('lists that are passed to send are not published', (t) => {
  t.mock.method(process.stderr, 'write', () => true)
  const report = reportOfMetrics({ labels, scores: rows, losses: Array(40).fill(1) }, 'send')
  assert.deepEqual(report, { samples: 0, metrics: {} })
})

test("the script's own test labels outlive an evaluation, and its fresh tensors do not", () => {
  const kept = tf.tensor(labels)
  const firstId = kept.id + 1
  const result = { labels: kept, scores: [tf.tensor(rows)], loss: tf.scalar(1), classes: ['a', 'b', 'c'] }
  const evaluate: Evaluate = () => result
  disposeMetrics(evaluate(), firstId)
  assert.deepEqual(
    [kept, ...result.scores, result.loss].map(({ isDisposed }) => isDisposed),
    [false, true, true],
  )
})

test('classes named -1 and 1 give no figures of a single class, and a short list of losses is not silent', (t) => {
  const printed = t.mock.method(process.stderr, 'write', () => true)
  const { cases } = reportOfEvaluation(
    { samples: 3, labels: [-1, -1, 1], scores: [0.1, 0.2, 0.9] },
    'It',
    true,
  )
  assert.equal(cases, undefined)
  assert.match(`${printed.mock.calls.at(-1)?.arguments[0]}`, /If -1 is a class, number the classes from 0/)
  reportOfEvaluation({ losses: [0.1, 0.2, 0.9] }, 'It', true)
  assert.match(
    `${printed.mock.calls.at(-1)?.arguments[0]}`,
    /3 losses, which become metrics.*report their number/,
  )
})
