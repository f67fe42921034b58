/** The guard of DRACO: which sizes each code allows, and its error messages. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  assessDraco,
  type DracoPlan,
  requireDraco,
} from '../../../../../src/protocols/papers/draco/assess.ts'
import { isCodedError } from '../../../../../src/util/coded-error.ts'

const plan = (n: number, f: number, code: DracoPlan['code']): DracoPlan => ({ n, f, code })

/** The error code for an impossible plan; undefined for a proven one. */
function errorCode(one: DracoPlan): string | undefined {
  const assessment = assessDraco(one)
  return assessment.standing === 'impossible' ? assessment.error.code : undefined
}

test('2f+1 workers are necessary and sufficient', () => {
  for (const f of [0, 1, 2, 3])
    for (const code of ['repetition', 'cyclic'] as const) {
      assert.equal(errorCode(plan(2 * f, f, code)), 'AGREEMENT_DRACO_TOO_FEW')
      assert.equal(errorCode(plan(2 * f + 1, f, code)), undefined)
    }
})

test('the repetition code needs a multiple of 2f+1, and the error names the nearest ones', () => {
  assert.equal(errorCode(plan(15, 2, 'repetition')), undefined)
  const { sentence } = assessDraco(plan(17, 2, 'repetition'))
  assert.match(sentence, /^AGREEMENT_DRACO_UNEVEN: .*2f\+1 = 5.*Use 15 or 20 workers/)
})

test('the cyclic code is rejected if it is ill conditioned, and the error names the conditioning', () => {
  // The largest n for each f, as in src/protocols/papers/draco/README.md.
  const largest = [
    [2, 39],
    [3, 24],
    [4, 21],
    [5, 20],
    [6, 21],
    [7, 21],
    [8, 22],
    [9, 23],
    [10, 23],
  ] as const
  for (const [f, n] of largest) {
    assert.equal(errorCode(plan(n, f, 'cyclic')), undefined, `n = ${n}, f = ${f}`)
    assert.equal(
      errorCode(plan(n + 1, f, 'cyclic')),
      'AGREEMENT_DRACO_ILL_CONDITIONED',
      `n = ${n + 1}, f = ${f}`,
    )
  }
  assert.equal(errorCode(plan(200, 1, 'cyclic')), undefined)
  const { sentence } = assessDraco(plan(45, 5, 'cyclic'))
  assert.match(sentence, /n = 45 workers, f = 5: .* 1\.1e\+12 and must be at most 1e\+6/)
})

test('an allowed size is proven, and its phase names the code and the number of workers needed', () => {
  const { standing, sentence, phases } = assessDraco(plan(9, 1, 'repetition'))
  assert.equal(standing, 'proven')
  assert.match(sentence, /bit for bit/)
  assert.deepEqual(
    phases.map(({ phase, rule, needed, standing }) => [phase, rule, needed, standing]),
    [['gradient', 'repetition code', 3, 'proven']],
  )
  assert.equal(phases[0]?.rounds(7), 1)
  assert.equal(assessDraco(plan(8, 1, 'repetition')).phases[0]?.standing, 'refused')
})

test('requireDraco throws the error of an impossible plan', () => {
  assert.throws(
    () => requireDraco(plan(8, 1, 'repetition')),
    (error) => isCodedError(error, 'AGREEMENT_DRACO_UNEVEN'),
  )
  requireDraco(plan(9, 1, 'repetition'))
})
