import assert from 'node:assert/strict'
import { test } from 'node:test'
import { metricsOf } from '../../src/page/browser/format.ts'
import { resultsTable } from '../../src/page/site-results.ts'

const site = (name: string, samples: number, metrics: Record<string, number>, step = 9) => ({
  name,
  measurement: { step, samples, metrics, accuracy: null, loss: null },
})

test('only counted results of one step are pooled, and only metrics that all of them have', () => {
  const sites = [
    site('a', 10, { constructor: 1, auroc: 0.5 }),
    { ...site('b', 30, { auroc: 0.9 }), evaluatesOnly: true },
    site('behind', 99, { auroc: 0 }, 8),
    site('future', 99, { auroc: 0 }, 10),
    { name: 'silent' },
    { name: 'trains', measurement: { ...site('', 99, {}).measurement, fromScript: 'training' as const } },
    site('uncounted', 0, { auroc: 0 }),
  ]
  const { table = [], sentences } = resultsTable(sites, { step: 9 }) ?? {}
  assert.deepEqual(table.map(String), [
    'member,step,samples,auroc,constructor',
    'a,9,10,0.5,1',
    'b (only evaluates),9,30,0.9,-',
    'behind,8,99,0,-',
    'future,10,99,0,-',
    'silent,-,-,-,-',
    'trains,9,99,-,-',
    'uncounted,9,-,0,-',
    'pooled over 2 of 7,9,40,0.8,-',
  ])
  assert.match(
    `${sentences}`,
    /leaves out behind \(step 8\), future .* silent \(no result\), trains \(no count/,
  )
  assert.match(
    `${resultsTable(sites.slice(0, 2), { step: 12 })?.sentences}`,
    /^The pooled row is of step 9, not 12/,
  )
  assert.match(`${sentences}`, /AUC.*not the figure of all samples/)
})

test('perplexity and the root mean squared error are pooled as those of all samples', () => {
  const sites = [
    site('a', 5, { perplexity: 2, rootMeanSquaredError: 1 }),
    site('b', 5, { perplexity: 8, rootMeanSquaredError: 7 }),
  ]
  assert.deepEqual(resultsTable(sites, { step: 9 })?.table.at(-1)?.slice(3), ['4', '5'])
})

test("the user's metric leads, names stay text, and a member's own result makes no table", () => {
  const one = site('a', 5, { '\x1b[31m': 1, wer: 2 })
  assert.deepEqual(resultsTable([one], { step: 9, leadMetric: 'wer' })?.table[0]?.slice(3), ['wer', '?[31m'])
  assert.deepEqual(metricsOf([{ loss: 1, accuracy: 1, wer: 2 }], 'wer'), ['wer', 'accuracy', 'loss'])
  assert.equal(resultsTable([{ ...one, self: true }, { name: 'b' }], { step: 9 }), undefined)
})
