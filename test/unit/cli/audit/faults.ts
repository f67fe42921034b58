/**
 * Breaks medoid's sources as they are loaded, to show that the audit notices:
 *
 *     node --import './test/unit/cli/audit/faults.ts?less-noise' src/cli.ts audit --swarm swarm.yaml
 */
import assert from 'node:assert/strict'
import { registerHooks } from 'node:module'

type Change = readonly [file: string, right: string, wrong: string]

const seeded = `import { seededRandom } from '../../util/prng.ts'\n`

const faults: Readonly<Record<string, readonly Change[]>> = {
  'less-noise': [['mechanism.ts', '+ noise * random.normal()', '+ 0.8 * noise * random.normal()']],
  'no-clipping': [
    ['clipped-sum.ts', 'Math.max(clip, length)', 'clip'],
    ['clipping-graph.ts', 'b.max(lengths, ', 'b.add(0, '],
  ],
  'seeded-sampling': [
    ['mechanism.ts', 'export class', `${seeded}const known = seededRandom(1)\nexport class`],
    [
      'mechanism.ts',
      'poissonSample(this.#records, sampling, random)',
      'poissonSample(this.#records, sampling, known)',
    ],
  ],
  'seeded-learner': [
    ['create-learner.ts', 'async function learnerOn', `${seeded}async function learnerOn`],
    ['create-learner.ts', 'train, privacy,', 'train, { ...privacy, randomFor: () => seededRandom(seed) },'],
  ],
  'wrong-accountant': [
    ['accountant.ts', 'return { noise, countNoise }', 'return { noise: noise / 2, countNoise }'],
  ],
}

const changes = faults[new URL(import.meta.url).search.slice(1)] ?? assert.fail('unknown fault')

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context)
    const own = changes.filter(([file]) => url.endsWith(`/${file}`))
    if (own.length === 0) return loaded
    let source = `${loaded.source}`
    for (const [file, right, wrong] of own) {
      assert.ok(source.includes(right), `${file} no longer contains ${right}`)
      source = source.replace(right, wrong)
    }
    return { ...loaded, source }
  },
})
