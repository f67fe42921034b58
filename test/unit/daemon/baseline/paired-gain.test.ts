import assert from 'node:assert/strict'
import { test } from 'node:test'
import { studentQuantile } from '../../../../src/daemon/baseline/chance.ts'
import { measureGain } from '../../../../src/daemon/baseline/compare-models.ts'
import { judgeModels } from '../../../../src/daemon/baseline/judgement.ts'
import type { Tested } from '../../../../src/daemon/baseline/scores.ts'
import { parseBestMetric } from '../../../../src/daemon/state/best-round.ts'
import { seededRandom } from '../../../../src/util/prng.ts'
import fixtures from '../../../fixtures/data/paired-gains.json' with { type: 'json' }
import { lossResult, scoredResult } from './sample-results.ts'

const compare = (metric: string, a: Tested, b: Tested) =>
  measureGain(parseBestMetric(metric), a, b, 0.95) ?? assert.fail('no gain')

test('the quantiles are those of scipy.stats.t.ppf', () => {
  const quantiles = [
    studentQuantile(0.95, 1),
    studentQuantile(0.95, 2),
    studentQuantile(0.95, 7),
    studentQuantile(0.995, 30),
    studentQuantile(0.95, 999),
  ]
  assert.deepEqual(
    quantiles.map((x) => x.toFixed(5)),
    ['12.70620', '4.30265', '2.36462', '3.02980', '1.96234'],
  )
})

for (const { name, labels, scores, intervals } of fixtures)
  test(`the intervals are those of SciPy and of a jackknife over scikit-learn: ${name}`, () => {
    const [a, b] = scores.map((one) => scoredResult(labels, one)) as [Tested, Tested]
    for (const [metric, [low = 0, high = 0]] of Object.entries(intervals)) {
      // For these, the jackknife and the linear approximation differ by terms of the order 1 / n.
      const isApproximate = metric === 'f1' || (metric === 'auc' && new Set(labels).size > 2)
      const tolerance = isApproximate ? 0.02 * (high - low) : 1e-9
      const found = compare(metric, a, b).interval ?? assert.fail(`${metric} has no interval`)
      assert.ok(
        Math.abs(found[0] - low) + Math.abs(found[1] - high) < tolerance,
        `${metric}: ${found} against ${[low, high]}`,
      )
    }
  })

const losses = [0.3, 0.1, 0.5, 0.2, 0.4, 0.35]
const higher = [0.4, 0.3, 0.55, 0.3, 0.6, 0.4]

test('Dice and a reward get the interval of the losses from which they follow, and no other metric does', () => {
  const result = (all: number[]) => {
    const { loss } = lossResult(all)
    return lossResult(all, { dice: 1 - Number(loss), reward: -Number(loss), iou: (1 - Number(loss)) ** 2 })
  }
  const [a, b] = [result(losses), result(higher)]
  // scipy.stats.ttest_rel(higher, losses).confidence_interval()
  for (const metric of ['loss', 'dice', 'max:reward'])
    assert.deepEqual(
      compare(metric, a, b).interval?.map((x) => x.toFixed(4)),
      ['0.0450', '0.1884'],
    )
  const { interval, isClear, lacks } = compare('max:iou', a, b)
  assert.deepEqual([interval, isClear, lacks], [null, null, 'matching cases'])
})

test("a regression's errors get intervals in the unit of the data", () => {
  const result = (errors: number[]) =>
    lossResult(
      errors.map((error) => error ** 2),
      { meanAbsoluteError: 10 * Number(lossResult(errors).loss) },
    )
  const { interval } = compare('meanAbsoluteError', result(losses), result(higher))
  assert.deepEqual(
    interval?.map((x) => x.toFixed(3)),
    ['0.450', '1.884'],
  )
})

test('of two meanings that nearly give a metric, the one that fits best has the interval', () => {
  const result = (errors: number[]) =>
    lossResult(
      errors.map((error) => error ** 2),
      { mae: Number(lossResult(errors).loss) },
    )
  const other = [0.1, 0.3, 0.2, 0.5, 0.35, 0.41]
  const plain = compare('loss', lossResult(losses), lossResult(other))
  assert.equal(
    compare('min:mae', result(losses), result(other)).standardError?.toFixed(9),
    plain.standardError?.toFixed(9),
  )
})

test('shuffled cases are not paired, and a few unanimous ones prove nothing', () => {
  const right = scoredResult([0, 0, 0, 1, 1], [0.1, 0.2, 0.3, 0.8, 0.9])
  assert.equal(
    compare('auc', right, scoredResult([1, 1, 0, 0, 0], [0.1, 0.2, 0.3, 0.8, 0.9])).lacks,
    'same cases',
  )
  const reversed = compare('auc', right, scoredResult([0, 0, 0, 1, 1], [0.9, 0.8, 0.7, 0.2, 0.1]))
  assert.deepEqual([reversed.gain, reversed.isClear], [1, false])
})

/** Returns the share of verdicts with any clear claim. All three models see the truth through noise of these sizes. */
function clearShare(
  sizes: readonly number[],
  noises: readonly [number, number, number],
  draws: number,
): number {
  const random = seededRandom(1, 'equal models', `${sizes}`)
  const labels = sizes.flatMap((size, label) => new Array<number>(size).fill(label))
  let clear = 0
  for (let draw = 0; draw < draws; draw++) {
    const truth = labels.flatMap((label) =>
      sizes.map((size, k) => Math.log(size) + 1.4 * Number(k === label) + random.normal()),
    )
    const [together, alone, own] = noises.map((noise) =>
      scoredResult(
        labels,
        truth.map((score) => score + noise * random.normal()),
      ),
    ) as [Tested, Tested, Tested]
    const judgement = judgeModels({ together, alone, own, isFineTuned: true }) ?? assert.fail()
    const comparisons = [judgement.together, judgement.fineTuned, judgement.ownOverTogether]
    const gains = comparisons.flatMap((one) => (one ? [one, ...one.contradictions] : []))
    clear += Number(gains.some(({ isClear }) => isClear))
  }
  return clear / draws
}

test('between equally good models, at most 7 of 100 verdicts claim a clear difference', () => {
  const draws = process.env.FULL ? 5000 : 300
  for (const sizes of [
    [190, 10],
    [60, 4],
    [50, 50],
    [60, 30, 6],
  ]) {
    const share = clearShare(sizes, [0.45, 0.45, 0.45], draws)
    if (process.env.FULL) console.log(`${sizes}: ${share}`)
    // The bound allows for two standard errors of this sample.
    assert.ok(share <= 0.07 + 2 * Math.sqrt(0.07 / draws), `${sizes}: ${share}`)
  }
  assert.ok(clearShare([190, 40], [0.3, 1.5, 0.3], 20) > 0.5, 'a real gain is found')
})

test('two models that agree on all cases may differ on as many as the exact binomial bound allows', () => {
  for (const count of [20, 100, 2000]) {
    const labels = Array.from({ length: count }, (_, i) => i % 2)
    const model = scoredResult(
      labels,
      labels.flatMap((label, i) => [0, (i % 5 === 0 ? -1 : 1) * (2 * label - 1)]),
    )
    // Clopper and Pearson's upper limit for a share that was never observed.
    const bound = 1 - 0.05 ** (1 / count)
    const [low, high] = compare('accuracy', model, model).interval ?? assert.fail('no interval')

    assert.equal(low, -high)
    assert.ok(high > 0.98 * bound && high < 1.2 * bound, `${high} against ${bound}`)
  }
})

test('two models that agree on a single positive case are not certainly equal', () => {
  const labels = Array.from({ length: 200 }, (_, i) => Number(i === 0))
  const ranker = (slope: number) =>
    scoredResult(
      labels,
      labels.flatMap((label, i) => [0, label === 1 ? 5 : -1 - slope * i]),
    )
  const { gain, interval, isClear } = compare('auc', ranker(0.01), ranker(0.02))

  assert.deepEqual([gain, isClear], [0, false])
  assert.ok(Number(interval?.[1]) > 0.5, `${interval}`)
})
