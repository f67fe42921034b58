import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type LineSearch, searchAbove, searchAround } from '../../../src/attack/searching-attacks.ts'

const search: LineSearch = { evaluations: 20, start: 0, increment: 1 }

/** Runs a search, and returns its result and the strengths that it tried. */
function asked(find: typeof searchAbove, harm: (strength: number) => number, options = search) {
  const strengths: number[] = []
  const found = find((strength) => {
    strengths.push(strength)
    return harm(strength)
  }, options)
  return { found, strengths }
}

for (const find of [searchAbove, searchAround]) {
  test(`${find.name} doubles its increment while the harm grows, and uses all its evaluations`, () => {
    const { found, strengths } = asked(find, (strength) => strength, {
      evaluations: 5,
      start: 0,
      increment: 10,
    })
    assert.deepEqual(strengths, [0, 10, 30, 70, 150])
    assert.equal(found, 150)
  })

  test(`${find.name} stays at the start if all strengths are equally harmful`, () => {
    const { found, strengths } = asked(find, () => 1)
    assert.equal(found, 0)
    assert.equal(strengths.length, 20)
  })
}

test('searchAbove tries ever shorter increments above the best strength, and moves to a more harmful one', () => {
  const { found, strengths } = asked(searchAbove, (strength) => (strength <= 3.7 ? strength : -strength), {
    ...search,
    evaluations: 7,
  })
  // Up to 0, 1 and 3 harm grows, at 7 it is smaller; then it tries 3 + 4 * 0.8, 3 + 4 * 0.64 and 3 + 4 * 0.512.
  assert.deepEqual(
    strengths.map((strength) => strength.toFixed(3)),
    ['0.000', '1.000', '3.000', '7.000', '6.200', '5.560', '5.048'],
  )
  assert.equal(found, 3)
})

test('searchAround also tries strengths below the best one, but none below 0', () => {
  const { found, strengths } = asked(searchAround, (strength) => -Math.abs(strength - 0.3))
  assert.ok(
    strengths.every((strength) => strength >= 0),
    `${strengths}`,
  )
  assert.ok(Math.abs(found - 0.3) < 0.05, `${found}`)
})
