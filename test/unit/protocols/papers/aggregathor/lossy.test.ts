/** AggregaThor over links that lose chunks: the effect of each fill policy, with and without attackers. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { AggregathorReport } from '../../../../../src/protocols/papers/aggregathor/aggregathor-server.ts'
import { chunksPerGradient } from '../../../../../src/protocols/papers/aggregathor/chunks.ts'
import { runProtocol } from '../../../protocols/protocol-swarm.ts'
import { dimension, errorOf, oneNoise, positions, runAttacked } from './swarm.ts'

/** 20 coordinates in chunks of two. All ten chunks of a lossy worker arrive in 35 of 100 steps. */
const lossy = (fill: string) => `aggregathor:lossy=yes,fill=${fill},chunk=8`
const fills = ['stale', 'nan', 'drop-vector']
const eight = positions(1, 8)
const everyone = positions(1, 19)

for (const rule of ['median', 'multikrum'])
  test(`${rule}: it converges with 8 of 19 workers behind lossy links, under every fill policy`, async () => {
    for (const fill of fills)
      for (const seed of fill === 'stale' ? [1, 2, 3] : [4]) {
        const error = await errorOf({ protocol: lossy(fill), rule, f: 8, seed, lossy: eight })
        assert.ok(error < oneNoise, `${fill}, fixed seed ${seed}: ${error}`)
      }
  })

test('if all links lose chunks, only `stale` and coordinate-wise `nan` continue', async () => {
  const steps = 20
  for (const [rule, fill, converges] of [
    ['median', 'stale', true],
    ['multikrum', 'stale', true],
    ['median', 'nan', true],
    ['multikrum', 'nan', false],
    ['median', 'drop-vector', false],
  ] as const) {
    const { models, refusedSteps } = await runAttacked({
      ...{ protocol: lossy(fill), rule, f: 8, steps, seed: 5, lossy: everyone },
    })
    const error = Math.hypot(...(models.get(0) ?? [Number.NaN]).map((x) => x - 1))
    const where = `${rule}, ${fill}: ${error}, ${refusedSteps} refused`
    // With `stale`, the server may refuse the first step, because there are no earlier values.
    assert.ok(converges ? error < oneNoise && refusedSteps <= 1 : refusedSteps >= 0.8 * steps, where)
  }
})

const chunking = { dimension, length: 2 }
const swarm = { n: 7, f: 2, rule: 'multikrum', apart: 0, noise: 0.1, dimension, steps: 20 }

test('reports count lost chunks, and list workers whose vector was not used', async () => {
  const link = (from: number, to: number) => ({ loss: to === 0 && from <= 2 ? 0.3 : 0 })
  const { reports, trace } = await runProtocol({ ...swarm, protocol: lossy('drop-vector'), link })
  for (const { step, lostChunks, gradient, refusal } of (reports[0] ?? []) as readonly AggregathorReport[]) {
    const came = trace.filter((line) => line.includes(` ${step}/gradient/chunk/`)).length
    assert.equal(lostChunks, swarm.n * chunksPerGradient(chunking) - came, `step ${step}`)
    assert.equal(refusal, undefined)
    const whole = [1, 2].filter(
      (i) =>
        trace.filter((line) => line.includes(`>p000 p00${i} ${step}/gradient/chunk/`)).length ===
        chunksPerGradient(chunking),
    )
    assert.equal(gradient?.missing.length, 2 - whole.length, `step ${step}`)
  }
})

test('a step with too few complete vectors is refused, and leaves the model unchanged', async () => {
  const { models, reports } = await runProtocol({
    ...{ ...swarm, protocol: lossy('drop-vector'), steps: 3, deadlineMs: 100 },
    link: (from, to) => ({ loss: to === 0 && from <= 3 ? 0.9 : 0 }),
  })
  assert.deepEqual(models.get(0), new Float32Array(dimension))
  for (const { refusal, gradient } of reports[0] ?? []) {
    assert.match(refusal ?? '', /more than f = 2 of the 7 workers sent no vector that could be used/)
    assert.equal(gradient, undefined)
  }
})

test('without losses, chunks give the same model to the bit, and no deadline passes', async () => {
  const { models } = await runProtocol({ ...swarm, protocol: 'aggregathor' })
  for (const fill of fills) {
    const chunked = await runProtocol({ ...swarm, protocol: lossy(fill) })
    assert.deepEqual(chunked.models, models, fill)
    assert.ok(chunked.world.clock.now() < swarm.steps * 45, `${chunked.world.clock.now()} ms`)
  }
})
