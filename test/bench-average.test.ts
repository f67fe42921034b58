import assert from 'node:assert/strict'
import { test } from 'node:test'
import { accumulatedError, allowedError, errorOfAverage } from '../bench/peers/average.ts'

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
