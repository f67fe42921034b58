/** The forest plot of each site's gain over training alone. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { drawGains } from '../../../../src/results/dashboard/scores/forest-plot.ts'
import type { ModelGain, NamedGain } from '../../../../src/results/scores/site-gain.ts'

function gainOf(gain: number, radius: number | null, confidence = 0.95): ModelGain {
  const interval = radius === null ? null : ([gain - radius, gain + radius] as const)
  return { values: [0.7 + gain, 0.7], gain, interval, confidence, standardError: radius && radius / 2 }
}

const site = { metric: 'auc', cases: 1200, rival: 'alone', personalised: null } as const
const sites: NamedGain[] = [
  { ...site, name: 'north', global: gainOf(0.1, 0.05), personalised: gainOf(0.15, 0.05, 0.995) },
  { ...site, name: '</text><script>', global: gainOf(-0.05, 0.05), rival: 'mostFrequent' },
  { ...site, name: 'south', global: null },
]

const numbersOf = (svg: string, pattern: RegExp): number[] =>
  Array.from(svg.matchAll(pattern), ([, number]) => Number(number))

test('each mark and interval lies at its value on the axis', () => {
  for (const width of [320, 560]) {
    const svg = drawGains(sites, width)
    const [zero = 0] = numbersOf(svg, /<text x="([\d.]+)"[^>]*>0</g)
    const [tenth = 0] = numbersOf(svg, /<text x="([\d.]+)"[^>]*>0\.[12]</g)
    const unit = (tenth - zero) / Number(svg.match(/>(0\.[12])</)?.[1])
    const valuesOf = (pattern: RegExp) =>
      numbersOf(svg, pattern).map((x) => Math.round((100 * (x - zero)) / unit) + 0)
    assert.deepEqual(valuesOf(/class="\w+" d="M([\d.]+)/g).slice(0, 3), [10, 15, -5])
    assert.deepEqual(valuesOf(/M([\d.]+) \d+H[\d.]+" stroke="#\w+" stroke-width/g).slice(0, 3), [5, 10, -10])
    assert.deepEqual(valuesOf(/H([\d.]+)" stroke="#\w+" stroke-width/g).slice(0, 3), [15, 20, 0])
  }
})

test('the figure names its cases, rivals and confidences, and keeps markup as text', () => {
  const svg = drawGains(sites)
  assert.match(svg, />north: 1,200 cases, 0\.700 alone</)
  assert.match(svg, />\+0\.100 \(\+0\.050 to \+0\.150\)</)
  assert.match(svg, /0\.700 by a constant answer</)
  assert.match(svg, />south: 1,200 cases, a model has no finite result</)
  assert.match(svg, /personalised model, with its 99\.5 % interval/)
  assert.doesNotMatch(svg, /<script/)
})

test('each metric has its own axis, also if all gains are 0', () => {
  const svg = drawGains([...sites, { ...site, name: 'east', metric: 'loss', global: gainOf(0, null) }])
  assert.deepEqual(svg.match(/Gain in \w+/g), ['Gain in auc', 'Gain in loss'])
  assert.match(svg, /without an interval/)
  assert.doesNotMatch(svg, /NaN|Infinity/)
})

test('a very long interval is cut with arrows, and keeps its figures', () => {
  const svg = drawGains([...sites, { ...site, name: 'tiny', global: gainOf(0, 3) }])
  assert.equal(svg.match(/class="arrow"/g)?.length, 2)
  assert.match(svg, /\(-3\.000 to \+3\.000\).*>0\.1</s)
  assert.doesNotMatch(drawGains(sites), /arrow/)
})

test('the plot names the sites that it lacks', () => {
  assert.match(drawGains(sites, undefined, ['<far>']), /Not included: &[^;]+;far&[^;]+;\./)
})
