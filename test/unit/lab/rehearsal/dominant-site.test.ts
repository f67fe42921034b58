import assert from 'node:assert/strict'
import { test } from 'node:test'
import { dominantSiteAdvice } from '../../../../src/lab/rehearsal/dominant-site.ts'

/** The last of four members attacks. */
function adviceFor(sizes: readonly number[], f = 1): string {
  const members = sizes.map((size, i) => ({ peer: `p${i}`, size, honest: i < 3 }))
  return dominantSiteAdvice(f, members, members.toReversed()).join()
}

test('a rehearsal advises more rounds if an honest site has most of the data', () => {
  assert.match(adviceFor([10, 70, 10, 10]), /member 2 has 70 % .* as many rounds/)
  assert.equal(adviceFor([20, 40, 20, 20]), '')
  assert.equal(adviceFor([10, 70, 10, 10], 0), '')
  assert.equal(adviceFor([10, 10, 10, 2 ** 31]), '')
  assert.equal(adviceFor([0, 70, 0, 0]), '')
})
