/** Each pooled figure against an independent value for the cases that it names. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ScoredCases } from '../../../../src/data/cases.ts'
import { groupScores } from '../../../../src/results/scores/group-scores.ts'
import { poolScores } from '../../../../src/results/scores/pool-scores.ts'
import type { ClassScores, PooledScores } from '../../../../src/results/scores/pooled-scores.ts'
import { allScoresOf, type SiteScores } from '../../../../src/results/scores/site-scores.ts'
import { seededRandom } from '../../../../src/util/prng.ts'
import { drawSite, planSites, shapes } from './random-consortium.ts'
import {
  exactAuc,
  exactAveragePrecision,
  meanOf,
  type SplitScores,
  sampleCases,
  splitScores,
  sumOf,
} from './sample-cases.ts'

const figures = ['auc', 'averagePrecision', 'sensitivity', 'specificity'] as const
/** The bounds of the figures that rank the cases come from tried shapes of the groups, and are not proven. */
const slacks = { auc: 0.01, averagePrecision: 0.01, sensitivity: 1e-6, specificity: 1e-6 }
const sigmoid = (logOdds: number): number => 1 / (1 + Math.exp(-logOdds))
const grouped = (cases: ScoredCases): SiteScores => groupScores(cases, 10)

function pool(sites: readonly ScoredCases[], describe = grouped, threshold = 0.5): PooledScores {
  const reports = sites.map((cases, i) => ({ name: `${i}`, report: describe(cases) }))
  return poolScores(reports, 0, threshold)[0] ?? assert.fail()
}

const named = <Site>(sites: readonly Site[], names: readonly string[]): Site[] =>
  names.map((name) => sites[Number(name)] ?? assert.fail())
const namesOf = ({ sites }: ClassScores): string[] => sites.map(({ name }) => name)

function exactFigures(split: SplitScores, threshold = 0.5): Record<(typeof figures)[number], number> {
  const shareFrom = (scores: number[]) => meanOf(scores.map((score) => Number(sigmoid(score) >= threshold)))
  return {
    auc: exactAuc(split),
    averagePrecision: exactAveragePrecision(split),
    sensitivity: shareFrom(split.positives),
    specificity: 1 - shareFrom(split.negatives),
  }
}

function assertWithin(value: number, [low, high]: readonly number[], slack: number, what: string): void {
  const isWithin = Number(low) - slack <= value && value <= Number(high) + slack
  assert.ok(isWithin, `${what}: ${value} is outside ${low} to ${high}`)
}

function assertNear(actual: number | null | undefined, expected: number, slack: number, what = ''): void {
  assertWithin(Number(actual ?? Number.NaN), [expected, expected], slack, what)
}

function assertCalibration(
  { calibration }: ClassScores,
  sites: readonly ScoredCases[],
  label: number,
  slack: number,
): void {
  if (calibration === null) return
  const { positives, negatives } = splitScores(named(sites, calibration.sites), label)
  const errors = [...positives.map((score) => 1 - sigmoid(score)), ...negatives.map(sigmoid)]
  assert.equal(calibration.cases, errors.length)
  assertNear(calibration.observed, positives.length / errors.length, 1e-6, 'observed')
  const { predicted, brier } = calibration.grouping
  assertWithin(meanOf([...positives, ...negatives].map(sigmoid)), predicted, slack, 'predicted')
  assertWithin(meanOf(errors.map((error) => error ** 2)), brier, slack, 'Brier')
}

/** The figures of the last class in a consortium, and its true values among many more cases of the same sites. */
function drawTrial(seed: number, classCount: number, threshold: number) {
  const random = seededRandom(seed, 'trial')
  const shape = shapes[seed % shapes.length] ?? assert.fail()
  const plans = planSites(seed, classCount)
  const sites = plans.map((plan) => drawSite(random, plan, shape))
  const results = pool(sites, grouped, threshold)
  const scores = results.classes.at(-1)
  if (!scores?.auc) return undefined

  const population = named(plans, namesOf(scores)).map((plan) =>
    drawSite(random, { ...plan, sizes: plan.sizes.map((size) => 20 * size) }, shape),
  )
  return { sites, results, scores, truth: exactFigures(splitScores(population, classCount - 1), threshold) }
}

for (const [classCount, threshold, draws] of [
  [2, 0.5, 200],
  [2, 0.3, 100],
  [3, 0.5, 100],
] as const)
  test(`with ${classCount} classes and the threshold ${threshold}, each figure is right for its sites, and each interval covers`, () => {
    const label = classCount - 1
    const trials = Array.from(
      { length: draws },
      (_, seed) => drawTrial(seed, classCount, threshold) ?? [],
    ).flat()
    assert.ok(trials.length > 0.85 * draws)

    for (const { sites, results, scores } of trials) {
      const split = splitScores(named(sites, namesOf(scores)), label)
      const exact = exactFigures(split, threshold)
      // A site that withholds another class also leaves out some of its further cases.
      const isWhole = !namesOf(scores).some((name) => results.incomplete.includes(name))
      if (isWhole)
        assert.deepEqual(
          [scores.positives, scores.negatives],
          [split.positives.length, split.negatives.length],
        )
      for (const figure of figures) {
        const { interval, grouping } = scores[figure] ?? assert.fail()
        assertWithin(exact[figure], interval, 0, figure)
        if (isWhole) assertWithin(exact[figure], grouping, slacks[figure], figure)
      }
      for (const site of scores.sites.filter(({ name }) => !results.incomplete.includes(name))) {
        const own = exactFigures(splitScores(named(sites, [site.name]), label), threshold)
        for (const figure of figures)
          assertWithin(own[figure], site.grouping[figure] ?? [], 2 * slacks[figure], `a site's ${figure}`)
      }
      assertCalibration(scores, sites, label, 0.005)
    }

    for (const figure of figures) {
      const covered = trials.map(({ scores, truth }) => {
        const [low, high] = scores[figure]?.interval ?? assert.fail()
        return Number(low <= truth[figure] && truth[figure] <= high)
      })
      assert.ok(meanOf(covered) >= 0.93, `${figure}: ${meanOf(covered)}`)
    }
  })

test('single cases give exact figures of all sites, however few their positives are', () => {
  for (const [seed, shape] of shapes.entries())
    for (const classCount of [2, 3]) {
      const random = seededRandom(seed, 'exact')
      const sites = planSites(seed, classCount).map((plan) => drawSite(random, plan, shape))
      for (const [label, scores] of pool(sites, allScoresOf, 0.3).classes.entries()) {
        const exact = exactFigures(splitScores(sites, label), 0.3)
        for (const figure of figures) assertNear(scores[figure]?.value, exact[figure], 1e-6, figure)
        assert.equal(scores.calibration?.sites.length, sites.length)
        assertCalibration(scores, sites, label, 1e-6)
      }
    }
})

test('at the default threshold, counts give the figures wherever both sides reach the minimum count', () => {
  const sites = [1, 2, 3].map((seed) =>
    drawSite(seededRandom(seed, 'counts'), { sizes: [200, 50], offset: 1 }, 'two peaks'),
  )
  const exact = exactFigures(splitScores(sites, 1))
  for (const figure of ['sensitivity', 'specificity'] as const) {
    const { value, grouping } = pool(sites).classes[1]?.[figure] ?? assert.fail()
    assertNear(value, exact[figure], 1e-6, figure)
    assert.deepEqual(grouping, [value, value])
  }
})

test('a case with exactly the threshold is positive', () => {
  const labels = Int32Array.from({ length: 80 }, (_, i) => Number(i >= 40))
  for (let tenths = 1; tenths < 10; tenths++) {
    const limit = Math.log(tenths / 10) - Math.log1p(-tenths / 10)
    const logOdds = Float64Array.from([...labels].flatMap((_, i) => (i % 2 ? [-limit, limit] : [5, -5])))
    const site = { classes: ['a', 'b'], labels, predicted: labels, logOdds }
    for (const describe of [grouped, allScoresOf])
      assert.equal(pool([site], describe, tenths / 10).classes[1]?.sensitivity?.value, 0.5)
  }
})

test('the calibration is that of predict, or absent if it would reveal a small class of the training data', () => {
  const offsets = [0.7, 0.2, 0.1].map(Math.log)
  const sites = [1, 2].map((seed) => ({ ...sampleCases(seed, [70, 20, 10]), offsets }))
  const columns = [0, 1, 2].map((label) => {
    const weighted = (score: number) => sigmoid(score) * Math.exp(Number(offsets[label]))
    return sites.flatMap(({ logOdds }) => [...logOdds].filter((_, i) => i % 3 === label).map(weighted))
  })
  const [first = [], second = [], third = []] = columns
  const predicted = meanOf(third.map((own, i) => own / (own + Number(first[i]) + Number(second[i]))))

  const exact = pool(sites, allScoresOf).classes[2]
  assertNear(exact?.calibration?.predicted, predicted, 1e-6)
  assertNear(exact?.auc?.value, exactAuc(splitScores(sites, 2)), 1e-6)
  const trainedOn = (trainedSizes: number[]) => sites.map((site) => ({ ...site, trainedSizes }))
  assertWithin(
    predicted,
    pool(trainedOn([76, 21, 10])).classes[2]?.calibration?.grouping.predicted ?? [],
    0,
    '',
  )
  assert.equal(pool(trainedOn([69, 19, 9])).classes[2]?.calibration, null)
  assert.doesNotMatch(JSON.stringify(trainedOn([69, 19, 9]).map(grouped)), /offsets|trained|calibrated/)
})

test('the calibration from groups is that of the single cases, at sites with unequal prevalence', () => {
  let checked = 0
  for (let seed = 0; seed < 40; seed++) {
    const [random, label] = [seededRandom(seed, 'calibrated'), 1 + (seed % 2)]
    const sites = planSites(seed, label + 1).map((plan) => ({
      ...drawSite(random, plan, shapes[(seed >> 1) % shapes.length] ?? assert.fail()),
      trainedSizes: plan.sizes.map((size) => 4 * size),
      offsets: plan.sizes.map(Math.log),
    }))
    const scores = pool(sites).classes[label]
    if (!scores?.calibration) continue

    const predicted = sites.map(({ logOdds, offsets, ...site }) => {
      const weights = logOdds.map(
        (score, i) => sigmoid(score) * Math.exp(Number(offsets[i % offsets.length])),
      )
      const othersOf = (i: number) => {
        const start = i - (i % offsets.length)
        return sumOf([...weights.subarray(start, start + offsets.length)].toSpliced(i - start, 1))
      }
      return { ...site, logOdds: weights.map((weight, i) => Math.log(weight / othersOf(i))) }
    })
    assertCalibration(scores, predicted, label, 0.002)
    checked++
  }
  assert.ok(checked >= 30, `${checked}`)
})

test('the precision-recall curve has the counts at each of its thresholds, and the range leaves out each site', () => {
  for (const [seed, shape] of shapes.entries()) {
    const random = seededRandom(seed, 'curve')
    const sites = planSites(seed, 2).map((plan) => drawSite(random, plan, shape))
    const reports = sites.map((cases, i) => ({ name: `${i}`, report: allScoresOf(cases) }))
    const { precisionRecall, averagePrecision } = poolScores(reports, 1)[0]?.classes[1] ?? assert.fail()
    const { positives, negatives } = splitScores(sites, 1)
    assert.equal(precisionRecall.at(-1)?.recall, 1)
    for (const { threshold, recall, precision } of precisionRecall) {
      const countFrom = (scores: number[]) => scores.filter((score) => sigmoid(score) >= threshold).length
      assertNear(recall, countFrom(positives) / positives.length, 1e-6)
      assertNear(precision, countFrom(positives) / countFrom([...positives, ...negatives]), 1e-6)
    }

    const values = [sites, ...sites.map((_, i) => sites.toSpliced(i, 1))].map((kept) =>
      exactAveragePrecision(splitScores(kept, 1)),
    )
    assertNear(averagePrecision?.range[0], Math.min(...values), 1e-6)
    assertNear(averagePrecision?.range[1], Math.max(...values), 1e-6)
  }
})
