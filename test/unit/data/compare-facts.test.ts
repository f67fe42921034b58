import assert from 'node:assert/strict'
import { test } from 'node:test'
import { differenceOfMeans, isAboutUnits } from '../../../src/data/compare-facts.ts'

test('a distant mean is always mentioned, but is a finding only if it looks like another unit', () => {
  const cases = [
    ['younger patients', [22, 1], [30, 2], false],
    ['children', [9, 5], [60, 12], false],
    ['mmol/L', [6.5, 1.8], [120, 31], true],
    ['pounds', [170, 38], [75, 15], true],
    ['Fahrenheit', [98.6, 0.9], [37, 0.5], true],
    ['kelvins', [310, 0.5], [37, 0.5], true],
    ['standardised', [-0.01, 1], [120, 31], true],
  ] as const
  const moments = ([mean, deviation]: readonly [number, number]) => ({ mean, deviation })
  for (const [name, own, agreed, isFinding] of cases) {
    const sentence = differenceOfMeans('x', moments(own), moments(agreed)) ?? assert.fail(name)
    assert.equal(isAboutUnits(sentence), isFinding, name)
  }
})
