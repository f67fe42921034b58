import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { whyTooSimilar } from '../../../../src/daemon/run/own-scores.ts'
import { maxScoresBytes } from '../../../../src/peer/limits/notes.ts'
import { groupScores } from '../../../../src/results/scores/group-scores.ts'
import {
  publishedSizesOf,
  type ScoreReport,
  scoreReportSchema,
} from '../../../../src/results/scores/score-report.ts'
import { sampleCases, sumOf } from './sample-cases.ts'

test('no group is below the minimum, and neither is the rest of the total', () => {
  const sizes = fc.array(fc.integer({ min: 0, max: 45 }), { minLength: 2, maxLength: 4 })
  fc.assert(
    fc.property(sizes, fc.integer({ min: 2, max: 20 }), (sizes, minCount) => {
      const report = groupScores(sampleCases(1, sizes), minCount)
      assert.ok(report.groups.flat().every(({ count }) => count >= minCount))
      const published = publishedSizesOf(report)
      const rest = sumOf(sizes) - sumOf(published)
      assert.ok(rest === 0 || rest >= minCount || sumOf(published) === 0, `${rest} cases remain`)
      if (sizes.every((size) => size === 0 || size >= minCount)) assert.deepEqual(published, sizes)
      assert.equal(report.isComplete, rest === 0)
      assert.deepEqual(scoreReportSchema.parse(JSON.parse(JSON.stringify(report))), report)
    }),
    { numRuns: 300 },
  )
})

test('with the same total, the counts are the same for each size of a withheld class', () => {
  for (let rare = 1; rare < 10; rare++) {
    assert.deepEqual(
      publishedSizesOf(groupScores(sampleCases(rare, [rare, 100 - rare, 30]), 10)),
      [0, 90, 30],
    )
    assert.deepEqual(publishedSizesOf(groupScores(sampleCases(rare, [rare, 100 - rare]), 10)), [0, 0])
  }
})

test('a case changes one group only, so groups do not overlap', () => {
  for (const sizes of [
    [35, 47],
    [35, 47, 23],
  ]) {
    const cases = sampleCases(1, sizes)
    const nudged = {
      ...cases,
      logOdds: cases.logOdds.map((value, i) => value + (i < sizes.length ? 0.001 : 0)),
    }
    const [before = [], after = []] = [cases, nudged].map((one) =>
      groupScores(one, 10)
        .groups.flat()
        .map((group) => JSON.stringify(group)),
    )
    assert.equal(before.filter((group, i) => group !== after[i]).length, 1)
  }
})

test("a continuation publishes nothing if its classes differ from an earlier report's by a few cases", () => {
  const report = groupScores(sampleCases(1, [30, 50]), 10)
  assert.equal(
    whyTooSimilar(
      report,
      [
        [30, 50],
        [20, 80],
      ],
      10,
    ),
    undefined,
  )
  assert.match(
    whyTooSimilar(
      report,
      [
        [30, 50],
        [30, 51],
      ],
      10,
    ) ?? '',
    /fewer than 10 cases/,
  )
})

test('the largest reports fit into a message', () => {
  for (const classCount of [16, 22, 32]) {
    const classes = new Array<string>(classCount).fill('\u0001'.repeat(300))
    const report = groupScores(sampleCases(1, new Array(classCount).fill(64), { classes }), 2)
    const widest = JSON.stringify(report).replace(/-?\d+\.\d+/g, '-10.12345')
    assert.ok(scoreReportSchema.safeParse(report).success)
    assert.ok(widest.length + 400 < maxScoresBytes, `${widest.length} bytes`)
  }
})

test('a report with a wrong count, value or shape is refused', () => {
  const group = { count: 10, means: [0], deviations: [1] }
  const withGroup = (change: object): ScoreReport => ({
    classes: ['a', 'b'],
    groups: [[{ ...group, ...change }], []],
  })
  assert.ok(scoreReportSchema.safeParse(withGroup({})).success)
  for (const report of [
    ...[0, -10, 1.5, 1e300, '10'].map((count) => withGroup({ count })),
    ...[[Number.NaN], [Number.POSITIVE_INFINITY], [1e6], [null], [], [0, 0]].map((means) =>
      withGroup({ means }),
    ),
    ...[[-1], [1e6], []].map((deviations) => withGroup({ deviations })),
    ...['+', '+x', '+-~', 1].map((sides) => withGroup({ sides })),
    { classes: ['a', 'b'], groups: [[group]] },
    { classes: ['a'], groups: [[group]] },
    { classes: ['a', 'b'.repeat(257)], groups: [[], []] },
    { classes: ['a', 'b'], groups: [new Array(33).fill(group), []] },
    { classes: new Array(33).fill('a'), groups: new Array(33).fill([]) },
  ])
    assert.ok(!scoreReportSchema.safeParse(report).success, JSON.stringify(report))
})

test('a report of many wrong entries is refused, and overflows no stack', () => {
  const wrong = { count: '', means: new Array(32).fill(''), deviations: new Array(32).fill('') }
  for (const groups of [[new Array(50_000).fill({}), []], new Array(32).fill(new Array(32).fill(wrong))])
    assert.ok(!scoreReportSchema.safeParse({ classes: ['a', 'b'], groups }).success)
})
