import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  accumulatedError,
  allowedError,
  checkAverages,
  errorOfAverage,
  type Report,
} from '../../../bench/peers/average.ts'
import { type Contender, fastest, otherSettings, today } from '../../../bench/peers/contenders.ts'
import { permutation, seededRandom } from '../../../src/util/prng.ts'

const models = [
  [11, 21],
  [11, 19],
  [9, 21],
  [9, 19],
]
const trained = models.map((model, site) => ({ site, round: 1, received: [0, 0], trained: model }))
const errorIfOneGets = (model: number[]) =>
  errorOfAverage(
    trained,
    trained.map((report) => ({ ...report, round: 2, received: report.site === 3 ? model : [10, 20] })),
  )

test('the benchmark of peers accepts the mean, and no model that lacks a site or a value', () => {
  assert.equal(errorIfOneGets([10, 20]), 0)
  const [ownModel, meanOfThree, cut] = [[9, 19], [31 / 3, 61 / 3], [10]]
  for (const wrong of [ownModel, meanOfThree, cut]) assert.ok(!(errorIfOneGets(wrong) <= allowedError))
})

test('the accumulated error adds up the errors of rounds, unless a later round corrects them', () => {
  const roundFrom = (model: number) =>
    [9, 11].map((update, site) => ({ site, round: 0, received: [model], trained: [model + update] }))
  const rounds = [roundFrom(100), roundFrom(110.25)]
  assert.equal(accumulatedError(rounds, roundFrom(120.5)), 0.5)
  assert.equal(accumulatedError(rounds, roundFrom(120)), 0)
})

test('the error of a round leaves out how far the sites had drifted apart before it', () => {
  const report = (site: number, model: number, update = 0) => ({
    site,
    round: 0,
    received: [model],
    trained: [model + update],
  })
  assert.equal(errorOfAverage([report(0, 100, 9), report(1, 104, 11)], [report(1, 114), report(0, 110)]), 0)
})

/** workload.py reports at least this many values. */
const sampleSize = 32_000

/** Updates as in workload.py: a common part, and an offset that half of the sites add and half subtract. */
function updatesOf(sites: number): number[][] {
  const random = seededRandom(1, sites)
  const updates = Array.from({ length: sites }, (): number[] => [])
  for (let i = 0; i < sampleSize; i++) {
    const [common, offset] = [0.5 * random.normal(), random.normal()]
    for (const [place, site] of permutation(sites, random).entries())
      updates[site]?.push(place % 2 === 0 ? common + offset : common - offset)
  }
  return updates
}

/** Returns the mean, rounded so that its error is `error`. A grid of width w has the error w / sqrt(12). */
function quantisedMean(updates: readonly number[][], error: number): number[] {
  const random = seededRandom(2)
  const width = error * Math.sqrt(12)
  return Array.from({ length: sampleSize }, (_, i) => {
    const mean = updates.reduce((sum, update) => sum + Number(update[i]), 0) / updates.length
    // The grid has another position at each weight.
    const shift = width * random.uniform()
    return width * Math.round((mean + shift) / width) - shift
  })
}

/** Returns the reports before and after one round. The last site gets `lastResult`, and the others `result`. */
function reportsOf(updates: readonly number[][], result: number[], lastResult: number[]): Report[][] {
  const start = new Array<number>(sampleSize).fill(0)
  const before = updates.map((trained, site) => ({ site, round: 1, received: start, trained }))
  const after = before.map((report) => ({
    ...report,
    round: 2,
    received: report.site === updates.length - 1 ? lastResult : result,
  }))
  return [before, after]
}

const published: readonly Contender[] = [today, ...Object.values(fastest)]

for (const [sites, contenders] of [
  [4, [...published, ...otherSettings]],
  [8, [...published, ...otherSettings]],
  [16, published],
] as const)
  test(`among ${sites} sites, each contender passes with its quantisation, and fails if a site lacks an update`, () => {
    const updates = updatesOf(sites)
    // The check knows nothing else about a contender.
    const tolerances = new Set(contenders.map((contender) => contender.allowedError ?? allowedError))
    for (const largestError of tolerances) {
      const complete = quantisedMean(updates, largestError / 2)
      const incomplete = quantisedMean(updates.slice(1), largestError / 2)
      checkAverages(reportsOf(updates, complete, complete), largestError)
      assert.throws(
        () => checkAverages(reportsOf(updates, complete, incomplete), largestError),
        new RegExp(`site ${sites - 1} lacks the update of site 0 in round 1`),
        `with an allowed error of ${largestError}`,
      )
    }
  })

test('a quantisation that shrinks all updates alike passes, and a model that has not moved fails', () => {
  const updates = updatesOf(4)
  const mean = quantisedMean(updates, 0.1)
  const check = (factor: number) => {
    const result = mean.map((x) => factor * x)
    checkAverages(reportsOf(updates, result, result), 2)
  }
  // With one bit, medoid's daemons keep only 0.49 of each update in their second round.
  check(0.45)
  for (const factor of [0, -1]) assert.throws(() => check(factor), /lacks the update/)
})
