import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ScoredCases } from '../../../../src/data/cases.ts'
import { groupScores } from '../../../../src/results/scores/group-scores.ts'
import { isRangeExact } from '../../../../src/results/scores/leave-out.ts'
import { poolScores, type ScoredSite } from '../../../../src/results/scores/pool-scores.ts'
import { type PooledScores, pooledScoresSchema } from '../../../../src/results/scores/pooled-scores.ts'
import { type ScoreReport, scoreReportSchema } from '../../../../src/results/scores/score-report.ts'
import { seededRandom } from '../../../../src/util/prng.ts'
import { exactAuc, meanOf, sampleCases, splitScores, sumOf } from './sample-cases.ts'

const reportOf = (cases: ScoredCases): ScoreReport => groupScores(cases, 10)

function pool(reports: readonly ScoredSite['report'][], f: number, threshold?: number): PooledScores {
  const sites = reports.map((report, i) => ({ name: `site ${i}`, report, isSelf: i === 0 }))
  return pooledScoresSchema.parse(poolScores(sites, f, threshold)[0])
}

function assertNear(actual: number | null | undefined, expected: number, tolerance: number): void {
  assert.ok(Math.abs((actual ?? Number.NaN) - expected) <= tolerance, `${actual} is not near ${expected}`)
}

const sigmoid = (logOdds: number): number => 1 / (1 + Math.exp(-logOdds))

test("each class's AUC is within 0.015 of the exact one, also if a site lacks a class", () => {
  const consortia = [
    new Array(5).fill([40, 400]),
    new Array(5).fill([12, 100]),
    [
      [30, 25, 60],
      [0, 45, 40],
      [15, 20, 90],
      [80, 12, 30],
      [25, 25, 25],
    ],
  ]
  for (const sizes of consortia)
    for (let seed = 0; seed < 10; seed++) {
      const sites = sizes.map((ofSite, i) => sampleCases(10 * seed + i, ofSite))
      for (const [label, { auc, positives }] of pool(sites.map(reportOf), 1).classes.entries()) {
        const exact = splitScores(sites, label)
        assertNear(auc?.value, exactAuc(exact), 0.015)
        assert.equal(positives, exact.positives.length)
      }
    }
})

test('with ten classes, fewer points for each group still give the AUC', () => {
  const sites = [1, 2].map((seed) => sampleCases(seed, new Array(10).fill(200)))
  const { classes } = pool(sites.map(reportOf), 0)
  for (const label of [0, 9])
    assertNear(classes[label]?.auc?.value, exactAuc(splitScores(sites, label)), 0.005)
})

test('the interval, the decisions at a threshold, the curves and the sites agree with the single cases', () => {
  const sites = [1, 2, 3, 4].map((seed) => sampleCases(seed, [400, 100]))
  const { positives, negatives } = splitScores(sites, 1)
  const scores = pool(sites.map(reportOf), 1, 0.3).classes[1] ?? assert.fail()

  const varianceOfMean = (values: number[]) => {
    const mean = meanOf(values)
    return sumOf(values.map((value) => (value - mean) ** 2)) / (values.length - 1) / values.length
  }
  const deLong =
    varianceOfMean(positives.map((one) => exactAuc({ positives: [one], negatives }))) +
    varianceOfMean(negatives.map((one) => exactAuc({ positives, negatives: [one] })))
  const [low = 0, high = 0] = scores.auc?.interval ?? []
  const [least = 0, most = 0] = scores.auc?.grouping ?? []
  assert.ok(most - least < 0.01)
  assertNear(high - low - (most - least), 2 * 1.96 * Math.sqrt(deLong), 0.001)

  const shareFrom = (values: number[], limit: number) =>
    meanOf(values.map((one) => Number(sigmoid(one) >= limit)))
  const chosen = {
    threshold: 0.3,
    sensitivity: scores.sensitivity?.value,
    specificity: scores.specificity?.value,
  }
  assert.ok(scores.roc.length > 50)
  for (const { threshold, sensitivity, specificity } of [chosen, ...scores.roc]) {
    assertNear(sensitivity, shareFrom(positives, threshold), 0.015)
    assertNear(specificity, 1 - shareFrom(negatives, threshold), 0.015)
  }

  const errors = [...positives.map((one) => 1 - sigmoid(one)), ...negatives.map(sigmoid)]
  assertNear(scores.calibration?.brier, meanOf(errors.map((error) => error ** 2)), 0.001)
  const ranked = [...positives, ...negatives].sort((a, b) => a - b)
  assert.equal(scores.calibration?.bins.length, 10)
  for (const [i, { predicted, observed }] of scores.calibration.bins.entries()) {
    const tenth = ranked.slice(200 * i, 200 * (i + 1))
    assertNear(predicted, meanOf(tenth.map(sigmoid)), 0.005)
    assertNear(observed, meanOf(tenth.map((one) => Number(positives.includes(one)))), 0.03)
  }
  for (const [i, site] of sites.entries())
    assertNear(scores.sites[i]?.auc, exactAuc(splitScores([site], 1)), 0.005)
})

test('equal scores give 0.5, and a perfect model no certainty', () => {
  const cases = sampleCases(1, [20, 30], { separation: 50 })
  const [tied] = pool([reportOf({ ...cases, logOdds: cases.logOdds.map(() => 0) })], 0).classes
  assert.equal(tied?.auc?.value, 0.5)
  assert.equal(tied?.roc.length, 2)
  const { auc } = pool([reportOf(cases)], 0).classes[0] ?? assert.fail()
  assert.equal(auc?.value, 1)
  // Wilson's lower limit for 20 of 20.
  assertNear(auc?.interval[0], 0.8389, 0.0001)
})

/** Reports that pass the check, and pull each figure as far as they can. */
function lies(honest: ScoreReport): ScoreReport[] {
  const { classes } = honest
  const width = classes.length === 2 ? 1 : classes.length
  const flooding = (scoreOf: (label: number, column: number) => number, labels = [...classes.keys()]) => ({
    classes,
    groups: classes.map((_, label) =>
      new Array(labels.includes(label) ? 32 : 0).fill({
        count: 100_000_000,
        means: Array.from({ length: width }, (_, column) => scoreOf(label, width === 1 ? 1 : column)),
        deviations: new Array(width).fill(0),
      }),
    ),
  })
  return [
    flooding((label, column) => (label === column ? 32 : -32)),
    flooding((label, column) => (label === column ? -32 : 32)),
    flooding(() => 32, [0]),
    flooding(() => -32, [1]),
    { classes, groups: honest.groups.toReversed() },
    { ...honest, classes: classes.toReversed() },
    honest,
  ].map((report) => scoreReportSchema.parse(report))
}

function assertContains(attacked: PooledScores, honest: PooledScores): void {
  const isWithin = (range: readonly number[] = [], value = Number.NaN) =>
    assert.ok(Number(range[0]) <= value && value <= Number(range[1]), `${value} is outside ${range}`)
  for (const [label, scores] of honest.classes.entries())
    for (const figure of ['auc', 'sensitivity', 'specificity'] as const)
      isWithin(attacked.classes[label]?.[figure]?.range, scores[figure]?.value)
  if (honest.macroAuc) isWithin(attacked.macroAuc?.range, honest.macroAuc.value)
}

test("whatever one site reports, the ranges contain the honest sites' figures", () => {
  for (const sizes of [
    [30, 80],
    [30, 80, 25],
  ]) {
    const honest = [1, 2, 3, 4].map((seed) => reportOf(sampleCases(seed, sizes)))
    const attacked = lies(honest[1] as ScoreReport).map((lie) => pool([...honest, lie], 1))
    for (const results of attacked) assertContains(results, pool(honest, 0))
    assert.ok(attacked.some(({ classes }) => Number(classes[0]?.auc?.value) < 0.01))
  }
})

test('the range is that of the choices of f sites, and no wider', () => {
  const reports = [1, 2, 3, 4, 5, 6].map((seed) => reportOf(sampleCases(seed, [10 * seed + 10, 60])))
  const choices = reports.flatMap((a) => reports.map((b) => reports.filter((one) => one !== a && one !== b)))
  for (const figure of ['auc', 'sensitivity', 'specificity'] as const) {
    const values = choices.map((kept) => Number(pool(kept, 0).classes[0]?.[figure]?.value))
    assert.deepEqual(pool(reports, 2).classes[0]?.[figure]?.range, [Math.min(...values), Math.max(...values)])
  }
})

test('among seventy sites, a bound contains the figure of the honest ones, and still says something', () => {
  const reports = Array.from({ length: 70 }, (_, seed) => reportOf(sampleCases(seed, [20 + seed, 100])))
  assert.ok(isRangeExact(70, 2) && !isRangeExact(70, 3))
  for (const f of [3, 23]) {
    const honest = reports.slice(f)
    for (const lie of lies(honest[0] as ScoreReport).slice(0, 5)) {
      // Equal reports would count once.
      const liars = Array.from({ length: f }, (_, i) => ({
        ...lie,
        groups: lie.groups.map((groups) =>
          groups.map((group) => ({ ...group, count: Math.max(1, group.count - i) })),
        ),
      }))
      assertContains(pool([...honest, ...liars], f), pool(honest, 0))
    }
  }
  const [low = 0, high = 1] = pool(reports, 3).classes[0]?.auc?.range ?? []
  assert.ok(high - low < 0.1, `${low} to ${high}`)
})

test('a class that only f sites have may be invented, so its range is everything', () => {
  const reports = [
    [30, 50],
    [0, 50],
    [0, 60],
  ].map((sizes, seed) => reportOf(sampleCases(seed, sizes)))
  assert.deepEqual(pool(reports, 1).classes[0]?.auc?.range, [0, 1])
})

test('each site that does not count is named with the reason', () => {
  const [first, second] = [1, 2].map((seed) => reportOf(sampleCases(seed, [20, 20]))) as [
    ScoreReport,
    ScoreReport,
  ]
  const other = { ...second, classes: ['x', 'y'] }
  const { sites, leftOut } = pool(
    [first, second, first, other, reportOf(sampleCases(3, [4, 9])), 'invalid', 'no-report'],
    1,
  )
  assert.deepEqual(sites, ['site 0', 'site 1'])
  assert.deepEqual(
    leftOut.map(({ reason }) => reason),
    ['duplicate', 'other-classes', 'few-cases', 'invalid', 'no-report'],
  )
  assert.equal(leftOut[0]?.sameAs, 'site 0')
  // Two liars outnumber the only honest site that publishes.
  assert.deepEqual(pool([first, other, other], 2).sites, ['site 0'])
})

test('scores that were taken for different scales are not pooled', () => {
  const reports = (['probabilities', 'logits', 'probabilities', undefined] as const).map(
    (guessedScale, seed) => reportOf({ ...sampleCases(seed, [20, 20]), guessedScale }),
  )
  assert.deepEqual(pool(reports, 1).leftOut, [{ name: 'site 1', reason: 'other-scale' }])
  assert.equal(pool(reports.slice(0, 2), 0).classes[0]?.auc, null)
})

test('sites that only evaluate are pooled apart', () => {
  const sites = [1, 2, 3].map((seed) => ({
    name: `${seed}`,
    evaluatesOnly: seed === 1,
    report: reportOf(sampleCases(seed, [20, 20])),
  }))
  assert.deepEqual(
    poolScores(sites, 0).map(({ sites, evaluatesOnly }) => [evaluatesOnly, sites]),
    [
      [false, ['2', '3']],
      [true, ['1']],
    ],
  )
})

test('ordered grades, whose middle one is mistaken for both others, are not flattered', () => {
  const random = seededRandom(1, 'grades')
  const grades = [0, 1, 2]
  const sites = Array.from({ length: 5 }, (): ScoredCases => {
    const labels = Int32Array.from([100, 400, 100].flatMap((size, label) => new Array(size).fill(label)))
    const logOdds = [...labels].flatMap((label) => {
      const severity = label + random.normal()
      const odds = grades.map((grade) => Math.exp(-((severity - grade) ** 2) / 2))
      return odds.map((own) => Math.log(own / (sumOf(odds) - own)))
    })
    return {
      classes: ['mild', 'moderate', 'severe'],
      labels,
      predicted: labels,
      logOdds: Float64Array.from(logOdds),
    }
  })
  const { classes } = pool(sites.map(reportOf), 1)
  for (const label of grades) {
    const split = splitScores(sites, label)
    assertNear(classes[label]?.auc?.value, exactAuc(split), 0.008)
    assertNear(
      classes[label]?.specificity?.value,
      meanOf(split.negatives.map((score) => Number(score < 0))),
      0.015,
    )
  }
})
