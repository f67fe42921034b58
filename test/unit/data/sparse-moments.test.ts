/** The expected deviations are those of the honest members' pooled values. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Moments, momentsWithSpread } from '../../../src/data/common/common-moments.ts'
import { scaleWarnings } from '../../../src/data/common/scale-warnings.ts'
import { momentsOfSparseColumn } from '../../../src/data/common/sparse-moments.ts'
import { newSwarm, withFlagDefaults } from '../../../src/settings/init/new-swarm.ts'

function momentsOf(values: readonly number[]): Moments {
  const mean = values.reduce((sum, value) => sum + value) / values.length
  const squares = values.reduce((sum, value) => sum + (value - mean) ** 2, 0)
  return { mean, deviation: Math.sqrt(squares / values.length) }
}

/** The first `having` sites have `rare` in one of their 200 rows. */
const sitesWith = (sites: number, having: number, rare: number, usual = (_row: number) => 0) =>
  Array.from({ length: sites }, (_, site) =>
    Array.from({ length: 200 }, (_, row) => (site < having && row === 0 ? rare : usual(row))),
  )

const shapes = [
  [4, 1],
  [5, 1],
  [9, 2],
  [21, 5],
] as const

test('a column that varies at more than f members has about the pooled deviation', () => {
  const kinds = [[1], [5000], [1e-4], [0, () => 1], [5000, (row: number) => row % 2]] as const
  for (const [n, f] of shapes)
    for (let having = f + 1; having <= n; having++)
      for (const [rare, usual] of kinds) {
        const sites = sitesWith(n, having, rare, usual)
        const ratio =
          momentsOfSparseColumn(sites.map(momentsOf), f).deviation / momentsOf(sites.flat()).deviation
        assert.ok(ratio > 0.66 && ratio < 1.5, `${rare} at ${having} of ${n}: ${ratio}`)
      }
})

test('f liars cannot shrink the deviation of a rare flag, nor widen it beyond 1', () => {
  const lies = [0, 1e-30, 1e-9, 1, 1e29].flatMap((deviation) =>
    [0, 1e-9, -1e-9, 0.005, 1e38].map((mean) => ({ mean, deviation })),
  )
  for (const [n, f] of shapes)
    for (let having = 0; having <= n - f; having++)
      for (const lie of lies) {
        const sites = sitesWith(n - f, having, 1)
        const reports = [...sites.map(momentsOf), ...Array<Moments>(f).fill(lie)]
        const common = momentsOfSparseColumn(reports, f)
        // The clients and the readers divide by 1 in place of 0.
        const divisor = common.deviation || 1
        const pooled = momentsOf(sites.flat()).deviation || 1
        const name = `${JSON.stringify(lie)} beside ${having} of ${n}: ${divisor}`
        assert.ok(divisor > pooled / 2 && divisor <= 1, name)
        if (having > 2 * f) assert.ok(divisor < 1.5 * pooled, name)
        assert.deepEqual(momentsOfSparseColumn(reports.toReversed(), f), common)
      }
})

test('an ordinary column keeps its bits, also beside a liar', () => {
  const honest = [48, 50, 52, 57].map((mean, i) => ({ mean, deviation: 8 + i }))
  for (const last of [honest[0], { mean: 1e9, deviation: 1e9 }, { mean: 0, deviation: 0 }]) {
    const reports = [...honest, last ?? assert.fail()]
    assert.deepEqual(momentsOfSparseColumn(reports, 1), momentsWithSpread(reports, 1))
  }
})

test('the warning of a rare column does not blame units', () => {
  for (const [n, having, rare] of [
    [5, 2, 1],
    [9, 2, 1],
    [5, 1, 5000],
  ] as const) {
    const reports = sitesWith(n, having, rare).map(momentsOf)
    // A script's statistics have no `within`.
    const { mean, deviation } = momentsWithSpread(reports, 1)
    const warning = scaleWarnings([{ name: 'x', own: reports[0], common: { mean, deviation } }]).join()
    assert.match(warning, /"x" are about .* These columns are rare.*sparseColumns/)
    assert.doesNotMatch(warning, /unit/)
  }
})

test('init writes the setting for scripts and tables', () => {
  const written = (set: string[], script = false) => newSwarm(withFlagDefaults(set, { script }))
  for (const swarm of [written([], true), written(['task.data=own', 'model=table'])]) {
    assert.equal(swarm.settings.agreement.sparseColumns, 'auto')
  }
  assert.equal(written([]).settings.agreement.sparseColumns, undefined)
})
