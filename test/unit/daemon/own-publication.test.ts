/** What `--publish-own` may send. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ownContentOf } from '../../../src/daemon/run/own-publication.ts'
import { groupScores } from '../../../src/results/scores/group-scores.ts'
import type { OwnResults } from '../../../src/results/scores/own-results.ts'
import { publishedSizesOf } from '../../../src/results/scores/score-report.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { drawSite, planSites } from '../results/scores/random-consortium.ts'
import { sampleCases, sumOf } from '../results/scores/sample-cases.ts'

const gainOn = (cases: number) =>
  ({ metric: 'auc', cases, rival: 'alone', global: null, personalised: null }) as const
const limits = { minCount: 10, first: undefined, published: [] }

test('no group and no gain describes fewer cases than the minimum count', () => {
  const kinds = new Set<boolean>()
  for (let seed = 0; seed < 20; seed++)
    for (const plan of planSites(seed, 2 + (seed % 2))) {
      const cases = drawSite(seededRandom(seed, 'own'), plan, 'normal')
      const content = ownContentOf({ gain: gainOn(sumOf(plan.sizes)), cases, model: 'personalised' }, limits)
      assert.ok(typeof content === 'object')
      assert.ok(content.report?.groups.flat().every(({ count }) => count >= 10))
      assert.equal(content.gain !== undefined, Math.min(...plan.sizes) >= 10)
      kinds.add(content.gain !== undefined)
    }
  assert.equal(kinds.size, 2)
})

test('a gain without class scores needs enough counted cases', () => {
  const contentOf = (cases: number) =>
    ownContentOf({ gain: gainOn(cases), cases: undefined, model: 'global' }, limits)
  assert.deepEqual(contentOf(10), { gain: gainOn(10) })
  for (const cases of [0, 9]) assert.match(`${contentOf(cases)}`, /fewer than 10 counted test cases/)
})

test('the second report reveals no case by its difference from the first', () => {
  const first = groupScores(sampleCases(1, [30, 50]), 10)
  const after = { minCount: 10, first, published: [publishedSizesOf(first)] }
  const contentOf = (sizes: number[], model: OwnResults['model']) =>
    ownContentOf({ gain: undefined, cases: sampleCases(2, sizes), model }, after)
  assert.deepEqual(contentOf([30, 50], 'unchanged'), { report: first })
  assert.match(`${contentOf([31, 50], 'personalised')}`, /differ by fewer than 10 cases/)
  assert.match(`${contentOf([30, 50], 'global')}`, /neither a verdict nor a personalised model/)
})
