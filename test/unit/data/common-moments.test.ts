import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Moments, unreportedMoments } from '../../../src/data/common/common-moments.ts'
import { scaleWarnings } from '../../../src/data/common/scale-warnings.ts'
import { differencesFromFacts, differencesOfScales, isAboutUnits } from '../../../src/data/compare-facts.ts'
import { dataSettings } from '../../../src/data/data-settings.ts'
import { decodeSampleFormat, decodeSummary } from '../../../src/data/decode-facts.ts'
import type { PartSurvey } from '../../../src/data/local-data.ts'
import { newestReading } from '../../../src/data/reading.ts'
import {
  combineSummaries,
  emptySummary,
  encodeSampleFormat,
  encodeSummary,
} from '../../../src/data/shared-facts.ts'
import { seededRandom } from '../../../src/util/prng.ts'

const site = (mean: number, deviation = 0.002): Moments => ({ mean, deviation })
const summaryOf = (moments: Moments) => ({ ...emptySummary, numbers: new Map([['x', moments]]) })

function combined(sites: readonly Moments[], f: number, { hasSpread = true, absent = 0 } = {}) {
  const received = sites.map((one) => decodeSummary(encodeSummary(summaryOf(one))) ?? assert.fail())
  return combineSummaries(received, f, { reading: newestReading, hasSpread, absent })
}
const common = (...given: Parameters<typeof combined>) => combined(...given).numbers.get('x') ?? assert.fail()
const rounded = ({ deviation }: Moments) => Number(deviation.toPrecision(3))

test('the deviation is the pooled one, unless at most f members differ from the others', () => {
  assert.equal(rounded(common([site(0.5), site(1)], 0)), 0.25)
  assert.equal(
    rounded(common([site(0.5, 0), site(1)], 0)),
    0.354,
    'around the mean of the site at which it varies',
  )
  assert.equal(rounded(common([site(0.5), site(0.5), site(1), site(1)], 1)), 0.25)
  // sqrt((0.25² + 0.083²) / 2)
  assert.equal(
    rounded(
      common(
        [0.5, 2 / 3, 5 / 6, 1].map((mean) => site(mean)),
        1,
      ),
    ),
    0.186,
  )
  assert.equal(rounded(common([site(0.5), site(0.5), site(0.5), site(1)], 1)), 0.002)
  assert.equal(rounded(common([site(0.5), site(1)], 0, { hasSpread: false })), 0.002)
  // 71 means from 0.5 to 1 have the deviation 0.146.
  const many = Array.from({ length: 71 }, (_, i) => site(0.5 + i / 140))
  assert.equal(rounded(common(many, 17)), 0.135)
})

test('f attackers keep mean and deviation within the honest bounds, and the order of members changes no bit', () => {
  const random = seededRandom(1, 'moments')
  for (const [n, f] of [
    [4, 1],
    [7, 2],
    [71, 17],
    [71, 23],
  ] as const)
    for (let trial = 0; trial < 20; trial++) {
      const honest = Array.from({ length: n - f }, () =>
        site(Math.fround(random.uniform() ** 4), Math.fround(0.01 + random.uniform() / 100)),
      )
      const [means, deviations] = [honest.map(({ mean }) => mean), honest.map(({ deviation }) => deviation)]
      const [low, high] = [Math.min(...means), Math.max(...means)]
      const most = Math.hypot(Math.max(...deviations), high - low) * (1 + 1e-6)
      const attacks: ((i: number) => Moments)[] = [
        // Pulls the median to one edge, so that the honest distances grow, and adds the largest distances itself.
        () => site(1e300, 1e29),
        (i) => site(i % 2 === 0 ? -1e38 : 1e38, 1e29),
        // Hides the spread, and the deviation within members.
        () => site(means.toSorted((a, b) => a - b)[means.length >> 1] ?? 0, 1e-30),
        () => site(1e9, 0),
        (i) => (i % 2 === 0 ? unreportedMoments : site(-1e9, 1e9)),
      ]
      for (const attack of attacks) {
        const all = [...honest, ...Array.from({ length: f }, (_, i) => attack(i))]
        const { mean, deviation } = common(all, f)
        assert.ok(low <= mean && mean <= high, `mean ${mean}`)
        assert.ok(Math.min(...deviations) <= deviation && deviation <= most, `deviation ${deviation}`)
        assert.deepEqual(common(all.toReversed(), f), common(all, f))
      }
    }
})

test('a column is left out, with a warning, if attackers could be half of those that report it', () => {
  const lonely = [site(300, 80), site(1e9, 1), unreportedMoments, unreportedMoments]
  assert.deepEqual(common(lonely, 1), unreportedMoments)
  assert.deepEqual(common([site(300, 80), unreportedMoments], 0), site(300, 80))
  assert.deepEqual(common([site(9, 4), site(9, 4), unreportedMoments], 1, { absent: 1 }), site(9, 4))
  const [warning] = scaleWarnings([{ name: 'troponin', own: lonely[0], common: common(lonely, 1) }])
  assert.match(`${warning}`, /does not learn from "troponin"/)
})

test('a member whose values stay huge is told the column, for every kind of data', () => {
  const sites = [site(0.5), site(0.5), site(0.5), site(1)]
  for (const kind of ['table', 'arrays', 'images'] as const) {
    const settings = dataSettings.parse({ kind, inputs: ['x'], normalise: 'all' })
    const warnings = sites.map((own) =>
      differencesOfScales(summaryOf(own), combined(sites, 1), settings).join(),
    )
    assert.deepEqual(warnings.slice(0, 3), ['', '', ''])
    assert.match(`${warnings[3]}`, /"x" are about 250 times.*majority/)
  }
})

test('the spread does not hide another unit, also after a restart', () => {
  const [kilograms, pounds] = [site(75, 5), site(165, 11)]
  const settings = dataSettings.parse({ kind: 'table', inputs: ['x'] })
  const stored = encodeSampleFormat({ settings, facts: combined([kilograms, pounds], 0) })
  assert.deepEqual(Object.keys(JSON.parse(stored).facts), ['numbers', 'terms', 'words'])
  const { facts } = decodeSampleFormat(stored) ?? assert.fail()
  const own = { train: {} as PartSurvey, summary: summaryOf(site(240, 16)) }
  assert.deepEqual(differencesFromFacts(own, facts, settings).map(isAboutUnits), [true])
  const [far] = differencesFromFacts({ ...own, summary: summaryOf(pounds) }, facts, settings)
  assert.match(`${far}`, /"x" has the mean 165 here/)
})

test('a text whose characters the swarm does not know gets a warning', () => {
  const settings = dataSettings.parse({ kind: 'text', tokens: 'characters' })
  const text = (share: number) => ({
    ...emptySummary,
    words: new Map([
      ['a', 1 - share],
      ['ж', share],
    ]),
  })
  const facts = { ...emptySummary, words: new Map([['a', 1]]) }
  const warnings = (share: number) =>
    differencesFromFacts({ train: {} as PartSurvey, summary: text(share) }, facts, settings)
  assert.match(warnings(0.3).join(), /characters "ж", which are 30 %/)
  assert.deepEqual(warnings(0.001), [])
})
