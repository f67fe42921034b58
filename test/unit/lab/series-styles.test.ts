import assert from 'node:assert/strict'
import { test } from 'node:test'
import { maxSeries, stylesOf } from '../../../src/results/plots/series-styles.ts'

const colourOf = (name: string, names: readonly string[]) => stylesOf(names)[names.indexOf(name)]?.colour

test("a method has the colour of the README's picture, whatever its position and its spelling", () => {
  const readme = ['LEARN with MDA', 'plain averaging', 'default protocol']
  const example = ['average', 'my rule', 'lenient>clamp (f = 8)', 'LEARN with MDA']
  assert.equal(colourOf('LEARN with MDA', example), colourOf('LEARN with MDA', readme))
  assert.equal(colourOf('average', example), colourOf('plain averaging', readme))
  assert.equal(colourOf('lenient>clamp (f = 8)', example), colourOf('default protocol', readme))
})

test('variants of a method share its colour, unless the plot has no other method', () => {
  const colours = (names: readonly string[]) => new Set(stylesOf(names).map(({ colour }) => colour)).size
  assert.equal(colours(['median, n=7', 'median, n=9', 'krum, n=7', 'krum, n=9']), 2)
  assert.equal(colours(['median, n=7', 'median, n=9']), 2)
})

test('no two series of a plot look alike', () => {
  const methods = ['mda', 'average', 'medoid', 'median', 'krum', 'trmean', 'bulyan', 'multikrum', 'other']
  for (let kinds = 1; kinds <= methods.length; kinds++)
    for (let length = 1; length <= maxSeries; length++) {
      const names = Array.from({ length }, (_, i) => `${methods.at(-1 - (i % kinds))}, n=${i}`)
      assert.equal(new Set(stylesOf(names).map((style) => JSON.stringify(style))).size, length, `${names}`)
    }
})
