import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LabelChecker } from '../../../src/data/label-check.ts'
import type { LogitLayout } from '../../../src/data/logit-layout.ts'
import { createLearner } from '../../../src/model/create/create-learner.ts'
import { parseScriptMessage } from '../../../src/model/trainer/messages.ts'

const range = (length: number) => [...Array(length).keys()]
function check(scores: number[], labels: number[], layout: Partial<LogitLayout> = {}) {
  const checker = new LabelChecker({ isExclusive: true, names: ['a', 'b'], mask: [], stride: 1, ...layout })
  checker.add(scores, labels)
  return checker.result()
}

test('the AUC counts pairs of records, ties half, and skips unknown labels and scores', () => {
  const labels = [...range(20).map((i) => Number(i >= 10)), -100, 0]
  const { pairs } = check([...range(10), ...range(10).map((i) => i + 5), 3, Number.NaN], labels)
  assert.partialDeepStrictEqual(pairs?.worst, { auc: 0.875, records: 20, error: Math.sqrt(21 / 1200) })
})

test('the spread of confident probabilities does not depend on the mix of classes', () => {
  const mixes = [5, 50].map((ill) => range(100).map((i) => Number(i < ill)))
  const spreadOf = (labels: number[]) =>
    check(
      labels.flatMap((label) => [1 - label, label]),
      labels,
    ).pairs?.spread
  assert.deepEqual(mixes.map(spreadOf), [1, 1])
})

test('an exchanged pair is named in masks, in a vocabulary, and among independent labels', () => {
  const truth = range(90).map((i) => i % 3)
  const labels = truth.map((label) => (3 - label) % 3)
  const planes = range(3).flatMap((plane) => truth.map((label) => Number(label === plane)))
  const mask = check(planes, labels, { names: ['a', 'b', 'c'], mask: [9, 10], stride: 90 })
  assert.partialDeepStrictEqual(mask.pairs?.worst, { classes: ['b', 'c'], auc: 0 })
  const wide = truth.flatMap((label) => range(510).map((token) => Number(token === 400 + label)))
  const tokens = check(
    wide,
    labels.map((label) => 400 + label),
    { names: range(500).map(String) },
  )
  assert.partialDeepStrictEqual(tokens.pairs?.worst, { classes: ['401', '402'], auc: 0 })
  const both = check(
    range(40).flatMap((i) => [i % 2, i % 2]),
    range(40).flatMap((i) => [i % 2, 1 - (i % 2)]),
    { isExclusive: false },
  )
  assert.partialDeepStrictEqual(both.pairs, { count: 2, worst: { classes: ['no b', 'b'], auc: 0 } })
})

test('a single pixel makes a mask not empty, and records of one class are no empty mask', () => {
  const zeros = Array(5000).fill(0)
  const layout = { isExclusive: false, names: ['vessel'], mask: [50, 100] }
  assert.equal(check(zeros, zeros, layout).hasEmptyMasks, true)
  assert.equal(check(zeros, zeros.with(4000, 1), layout).hasEmptyMasks, undefined)
  assert.deepEqual(check(zeros, zeros), { records: 200, hasOneClass: true })
})

test("a script's labels and scores go no further than the parser, also in a broken message", () => {
  const labelled = { scores: [0.987, 0], labels: [0], classes: ['a', 'b'] }
  const line = JSON.stringify({ kind: 'evaluated', labelled })
  const [whole, ...broken] = [line, line.slice(0, -1), line.replace(',0]', ']')].map(parseScriptMessage)
  assert.partialDeepStrictEqual(whole, { labelled: { records: 1 } })
  assert.deepEqual(
    broken.map((one) => typeof one),
    ['string', 'string'],
  )
  assert.doesNotMatch(JSON.stringify([whole, broken]), /987/)
})

test('the check of a built-in model changes no bit of its training', async () => {
  const train = async (checksLabels: boolean) => {
    const schedule = { kind: 'constant', rate: 0.3 } as const
    const learner = await createLearner({
      model: 'mlp',
      backend: 'cpu',
      seed: 1,
      batch: 32,
      schedule,
      data: { source: 'mnist' },
    })
    let fit: number | undefined
    for (const step of range(6)) {
      await learner.apply(await learner.gradient({ step: step + 1 }), step + 1)
      fit = (await learner.evaluate({ samples: 200, checksLabels })).labelChecks?.[0]?.pairs?.auc
    }
    return { fit, model: await learner.parameters().finally(learner.close) }
  }
  const [plain, checked] = [await train(false), await train(true)]
  assert.deepEqual(plain, { fit: undefined, model: checked.model })
  assert.ok(Number(checked.fit) > 0.75, `${checked.fit}`)
})
