/** The Gram matrix must lead to exactly the choices of the three passes that it replaces. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { combineStored } from '../../../src/agreement/combine-stored.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import type { Plan } from '../../../src/gar/plan.ts'
import { type Random, seededRandom } from '../../../src/util/prng.ts'

const rule = parseRule('normalise>nnm>mda>clamp')

/** Checks the bits against the rule's usual plan, and returns the number of passes before the last. */
async function countPasses(vectors: readonly Float32Array[], f: number, label: string): Promise<number> {
  let passes = 0
  function* watch(plan: Plan): Plan {
    let next = plan.next()
    for (; !next.done; passes++) next = plan.next(yield next.value)
    return next.value
  }
  assert.deepEqual(await combineStored(rule, vectors, f, { watch }), rule.aggregate(vectors, f), label)
  return passes
}

const normals = (random: Random, d: number, scale = 1) =>
  Float32Array.from({ length: d }, () => scale * random.normal())

type Inputs = (random: Random, n: number) => Float32Array[]
const each = (n: number, make: (i: number) => Float32Array) => Array.from({ length: n }, (_, i) => make(i))

test('ordinary gradients need one pass', async () => {
  const passes: number[] = []
  for (let seed = 0; seed < 40; seed++) {
    const random = seededRandom(seed, 'ordinary')
    const n = 5 + (seed % 9)
    const vectors = each(n, (i) => normals(random, 1500, 1 + i))
    passes.push(await countPasses(vectors, Math.floor((n - 1) / 4), `seed ${seed}`))
  }
  assert.ok(passes.filter((count) => count === 1).length >= 36, `${passes}`)
})

const hardInputs: Record<string, Inputs> = {
  // All distances are equal but for the rounding of the scaled vectors.
  'orthogonal vectors': (random, n) =>
    each(n, (i) => normals(random, 4 * n, 1 + i).map((x, k) => (k % n === i ? x : 0))),
  'multiples of one vector': (random, n) => {
    const base = normals(random, 50)
    return each(n, (i) => base.map((x) => x * (1 + i / 3)))
  },
  'vectors that differ in their last bits': (random, n) => {
    const base = normals(random, 50)
    return each(n, () => base.map((x) => x * (1 + 3e-7 * random.normal())))
  },
  'a mirrored pair, and colluders': (random, n) => {
    const [mirrored, forged] = [normals(random, 50), normals(random, 50)]
    const special = [mirrored, mirrored.map((x) => -3 * x), forged, forged.slice()]
    return each(n, (i) => special[i] ?? normals(random, 50))
  },
  'small whole numbers': (random, n) => each(n, () => normals(random, 3).map(Math.round)),
  'subnormal values': (random, n) => each(n, () => normals(random, 4, 4e-45)),
  'huge, tiny and zero vectors': (random, n) =>
    each(n, () => normals(random, 8, [0, 1e-40, 1, 1e37][random.below(4)])),
}

for (const [name, inputs] of Object.entries(hardInputs))
  test(`the result keeps its bits with ${name}`, async () => {
    for (let seed = 0; seed < 60; seed++) {
      const n = 5 + (seed % 6)
      await countPasses(inputs(seededRandom(seed, name), n), 1 + (seed % 2), `seed ${seed}`)
    }
  })
