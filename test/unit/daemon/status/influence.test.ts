import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findIgnored, InfluenceObserver } from '../../../../src/daemon/status/influence.ts'
import { parseRule } from '../../../../src/gar/pipeline.ts'
import { runPlan } from '../../../../src/gar/run.ts'

test('a large site that normalise scales down is not reported as ignored, and a dropped one is', async () => {
  const vectors = [
    [1, 0.1],
    [1, -0.1],
    [1, 0],
    [30, 0],
    [-1, 0],
  ].map((row) => Float32Array.from(row))
  const observer = new InfluenceObserver()
  const result = await observer.observe(parseRule('normalise>nnm>mda').prepare, vectors, async (prepare) => {
    const { plan, inputs } = prepare(vectors, 1)
    return runPlan(plan, inputs)
  })
  const influences = observer.of(result) ?? []
  assert.deepEqual(findIgnored(influences, 1), [false, false, false, false, true])
  assert.deepEqual(
    influences.map(({ weight }) => weight),
    [0.25, 0.25, 0.25, 0.25, 0],
  )
})
