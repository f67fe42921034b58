/**
 * A rule and an attack of your own. The rule beats the median and the trimmed mean without attackers, and loses to both
 * under attack.
 *
 *     npx node examples/own-rule.ts [directory for results]
 *     medoid aggregate vectors.json --f 1 --rule ./examples/own-rule.ts
 */
import { ownRule } from 'medoid'
import { defineScenario, runScenario } from 'medoid/lab'
import { ownAttack } from 'medoid/protocol'

/** The mean of the n - f vectors nearest to the coordinate-wise median. */
export const rule = (vectors: readonly Float32Array[], f: number): Float32Array => {
  const n = vectors.length
  const [middle, next] = [Math.floor((n - 1) / 2), Math.floor(n / 2)]
  const column = new Float32Array(n)
  const median = Float64Array.from(vectors[0] ?? [], (_, k) => {
    for (let i = 0; i < n; i++) column[i] = vectors[i]?.[k] ?? 0
    column.sort()
    return ((column[middle] ?? 0) + (column[next] ?? 0)) / 2
  })
  const distance = (vector: Float32Array) =>
    vector.reduce((sum, x, k) => sum + (x - (median[k] ?? 0)) ** 2, 0)
  const nearest = vectors
    .map((vector) => ({ vector, distance: distance(vector) }))
    .sort((a, b) => a.distance - b.distance)
    .slice(0, n - f)
  return Float32Array.from(
    median,
    (_, k) => nearest.reduce((sum, { vector }) => sum + (vector[k] ?? 0), 0) / (n - f),
  )
}

/** The result depends on the vectors alone, so the simulator computes it once for all members with the same vectors. */
const nearMedian = ownRule({ name: 'near-median', aggregate: rule, sameForAll: 'always' })

/** Sends the negative of the honest vector that has least in common with the others. */
const contrarian = ownAttack('contrarian', ({ honest, own }) => {
  const towards = (vector: Float32Array) =>
    honest.reduce((sum, other) => sum + vector.reduce((dot, x, k) => dot + x * (other[k] ?? 0), 0), 0)
  const least = honest.toSorted((a, b) => towards(a) - towards(b))[0] ?? own
  return least.map((x) => -x)
})

export const scenario = defineScenario({
  name: 'Own rule',
  defaults: 'plain',
  attack: ['none', contrarian, 'alie'],
  task: { split: 'dirichlet' },
  training: { steps: 100, batch: 32, batches: 'uniform', learningRate: { rate: 1 } },
  agreement: { rule: [nearMedian, 'median', 'trmean'] },
})

await runScenario(scenario, import.meta.url)
