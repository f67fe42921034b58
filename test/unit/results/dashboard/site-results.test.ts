import assert from 'node:assert/strict'
import { test } from 'node:test'
import { metricsOf } from '../../../../src/results/dashboard/browser/format.ts'
import { pool, resultsTable } from '../../../../src/results/dashboard/site-results.ts'

const site = (name: string, samples: number, metrics: Record<string, number>, step = 9) => ({
  name,
  measurement: { step, samples, metrics, accuracy: null, loss: null },
})

test('the table explains a step beyond the planned ones', () => {
  const sites = [site('a', 10, { auroc: 0.5 }), site('b', 30, { auroc: 0.9 })]
  const sentencesOf = (steps: number) => `${resultsTable(sites, { step: 9, swarm: { steps } })?.sentences}`
  assert.match(sentencesOf(6), /Round 9 is a repetition of the last round, 6\./)
  assert.doesNotMatch(sentencesOf(9), /repetition/)
})

test('only counted results of one step are pooled, and only metrics that all of them have', () => {
  const sites = [
    site('a', 10, { constructor: 1, auroc: 0.5 }),
    site('b', 30, { auroc: 0.9 }),
    site('behind', 99, { auroc: 0 }, 8),
    site('future', 99, { auroc: 0 }, 10),
    { name: 'silent' },
    { name: 'trains', measurement: { ...site('', 99, {}).measurement, fromScript: 'training' as const } },
    site('uncounted', 0, { auroc: 0 }),
  ]
  const { table = [], sentences } = resultsTable(sites, { step: 9 }) ?? {}
  assert.deepEqual(table.map(String), [
    'member,round,samples,auroc,constructor',
    'a,9,10,0.5,1',
    'b,9,30,0.9,-',
    'behind,8,99,0,-',
    'future,10,99,0,-',
    'silent,-,-,-,-',
    'trains,9,99,-,-',
    'uncounted,9,-,0,-',
    'mean of 2 of 7 sites,9,40,0.8,-',
  ])
  assert.match(
    `${sentences}`,
    /leaves out behind \(round 8\), future .* silent \(no result\), trains \(no count/,
  )
  assert.match(
    `${resultsTable(sites.slice(0, 2), { step: 12 })?.sentences}`,
    /^The summary is of round 9, not 12/,
  )
  assert.match(`${sentences}`, /mean of sites.*not the figure of all samples/)
})

test('perplexity and the root mean squared error are pooled as those of all samples', () => {
  const sites = [
    site('a', 5, { perplexity: 2, rootMeanSquaredError: 1 }),
    site('b', 5, { perplexity: 8, rootMeanSquaredError: 7 }),
  ]
  assert.deepEqual(resultsTable(sites, { step: 9 })?.table.at(-1)?.slice(3), ['4', '5'])
})

test('a metric is pooled under its usual names, and any other is marked as a mean of sites', () => {
  const summaryOf = (name: string) => {
    const summary = pool([site('a', 5, { [name]: 1 }), site('b', 5, { [name]: 7 })], 9)
    return [summary?.metrics[name], summary?.meansOfSites]
  }
  for (const name of ['rmse', 'RMSE', 'val_rmse', 'rmse/test', 'valRmse', 'root_mean_squared_error'])
    assert.deepEqual(summaryOf(name), [5, []], name)
  for (const name of ['auc', 'balanced_accuracy', 'relative_rmse', 'r2'])
    assert.deepEqual(summaryOf(name), [4, [name]])
})

test('no figure mixes evaluating sites with training sites', () => {
  const sites = [
    { ...site('a', 400, { mae: 9, auc: 0.5 }), evaluatesOnly: true },
    site('b', 60, { mae: 1, auc: 0.7 }),
    site('c', 60, { mae: 3, auc: 0.9 }),
  ]
  assert.deepEqual(resultsTable(sites, { step: 9 })?.table.slice(3).map(String), [
    'pooled over 2 sites,9,120,2,-',
    'mean of 2 sites,9,120,-,0.8',
    'a (only evaluates),9,400,9,0.5',
  ])
  assert.partialDeepStrictEqual(pool(sites, 9), { samples: 120, evaluators: { samples: 400 } })
  assert.equal(pool(sites.slice(0, 2), 9)?.metrics.mae, 1, 'programs still find the field')
})

test("the user's metric leads, names stay text, and a member's own result makes no table", () => {
  const one = site('a', 5, { '\x1b[31m': 1, wer: 2 })
  assert.deepEqual(resultsTable([one], { step: 9, leadMetric: 'wer' })?.table[0]?.slice(3), ['wer', '?[31m'])
  assert.deepEqual(metricsOf([{ loss: 1, accuracy: 1, wer: 2 }], 'wer'), ['wer', 'accuracy', 'loss'])
  assert.deepEqual(metricsOf([{ spread: 1, 'loss in training': 1, wer: 2 }]), [
    'wer',
    'loss in training',
    'spread',
  ])
  assert.equal(resultsTable([{ ...one, self: true }, { name: 'b' }], { step: 9 }), undefined)
})
