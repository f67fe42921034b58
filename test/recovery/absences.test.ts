/** What absences do to learning. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runWithAbsences, type StepRecord } from './absences.ts'
import { shortOrFull } from './length.ts'

const { steps, period } = shortOrFull({ steps: 150, period: 100 }, { steps: 20_000, period: 500 })

const mean = (values: readonly number[]) => values.reduce((sum, x) => sum + x, 0) / values.length

/** The mean distance between two of `vectors`. */
function spread(vectors: readonly Float32Array[]): number {
  return mean(
    vectors.flatMap((a, i) =>
      vectors.slice(0, i).map((b) => Math.hypot(...a.map((x, k) => x - Number(b[k])))),
    ),
  )
}

function meanSpreads(records: readonly StepRecord[]) {
  const taken = records.slice(1)
  return {
    gradients: mean(taken.map(({ gradients }) => spread([...gradients.values()]))),
    models: mean(taken.map(({ models }) => spread(models))),
  }
}

for (const attack of [undefined, 'alie'])
  test(`eight members that are away in turn learn like seven that stay (${attack ?? 'no attacker'})`, async (t) => {
    // In the short form, absences are so frequent that momentum would never settle.
    const common = { steps, attack, momentum: shortOrFull(0, 0.9) }
    const disturbed = await runWithAbsences({ ...common, n: 8, period })
    const calm = await runWithAbsences({ ...common, n: 7 })
    const [found, expected] = [meanSpreads(disturbed.records), meanSpreads(calm.records)]
    const { length: returns } = disturbed.returns
    t.diagnostic(
      JSON.stringify({ returns, found, expected, accuracies: [disturbed.accuracy, calm.accuracy] }),
    )
    assert.ok(returns >= (3 * steps) / period)
    assert.ok(found.gradients <= 1.1 * expected.gradients && found.models <= 1.1 * expected.models + 1e-6)
    assert.ok(Math.abs(disturbed.accuracy - calm.accuracy) <= 0.01)
  })

test('with momentum 0.9, the tenth gradient after a return is on average within the range of the others', async (t) => {
  const { records, returns } = await runWithAbsences({
    n: 8,
    steps: shortOrFull(250, 2_000),
    period: 200,
    momentum: 0.9,
    attack: undefined,
  })
  const tenths = returns.map(({ position, step }) => {
    const gradients = new Map(records[step + 9]?.gradients)
    const own = Math.hypot(...(gradients.get(position) ?? [Number.NaN]))
    gradients.delete(position)
    const others = Array.from(gradients.values(), (vector) => Math.hypot(...vector))
    return { ofShortest: own / Math.min(...others), ofLongest: own / Math.max(...others) }
  })
  const ofShortest = mean(tenths.map((tenth) => tenth.ofShortest))
  const ofLongest = mean(tenths.map((tenth) => tenth.ofLongest))
  const within = tenths.filter((tenth) => tenth.ofShortest >= 1 && tenth.ofLongest <= 1).length
  t.diagnostic(JSON.stringify({ returns: returns.length, within, ofShortest, ofLongest }))
  assert.ok(ofShortest >= 1 && ofLongest <= 1)
})
