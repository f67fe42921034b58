import assert from 'node:assert/strict'
import { test } from 'node:test'
import { combineStored } from '../../../../src/agreement/combine-stored.ts'
import { type AgreementRule, parseAgreementRule } from '../../../../src/agreement/rule.ts'
import { explain } from '../../../../src/gar/explain.ts'
import { parseRule } from '../../../../src/gar/pipeline.ts'
import { seededRandom } from '../../../../src/util/prng.ts'
import {
  readLength,
  type ScratchSpace,
  storeBytes,
  storedVector,
  type Vector,
} from '../../../../src/util/stored-data.ts'
import { bytesOf } from '../../../../src/util/typed-array.ts'
import { scratchFor } from '../../../harness/scratch.ts'

const f = 2

function withRound(
  rule: AgreementRule,
  round: Iterable<[number, Vector]>,
  scratch?: ScratchSpace,
): AgreementRule {
  const work = rule.withRound?.(new Map(round), f, scratch)
  assert.ok(work)
  for (let next = work.next(); ; next = work.next()) if (next.done) return next.value
}

/** Five noisy honest vectors around 0, and two quiet ones that push along the first axis by `push` honest lengths. */
function noisyRound(seed: number, d: number, push: number): Float32Array[] {
  const random = seededRandom(seed)
  const honest = Array.from({ length: 5 }, () =>
    Float32Array.from({ length: d }, () => random.normal() / Math.sqrt(d)),
  )
  return [...honest, ...[0, 1].map(() => new Float32Array(d).fill(push, 0, 1))]
}

function assertClose(found: Float32Array, expected: ArrayLike<number>): void {
  for (const [k, x] of found.entries()) assert.ok(Math.abs(x - Number(expected[k])) < 1e-4, `${x} at ${k}`)
}

test('history follows its formula over rounds in which members are absent, idle or huge', () => {
  const d = 12
  const sums = new Map<number, number[]>()
  let rule = parseAgreementRule('history')
  for (let round = 1; round <= 8; round++) {
    const all = noisyRound(round, d, [0.4, 0, 1e30][round % 3] ?? 0)
    const present = [...all.entries()].filter(([member]) => member !== round % 5 || round % 2 === 0)
    const radius = Number(present.map(([, x]) => Math.hypot(...x)).sort((a, b) => b - a)[f])
    const clipped = present.map(([, x]) =>
      [...x].map((value) => value * Math.min(1, radius / Math.hypot(...x))),
    )
    for (const [j, [member]] of present.entries())
      sums.set(
        member,
        (clipped[j] ?? []).map((y, k) => 0.9 * (sums.get(member)?.[k] ?? 0) + y / radius),
      )
    const judged = present.map(([member]) => sums.get(member) ?? [])
    const floor = Number(judged.map((sum) => Math.hypot(...sum)).sort((a, b) => b - a)[f])
    // Raising a diagonal entry of the Gram matrix is the same as giving that sum a coordinate of its own.
    const padded = judged.map((sum, j) => {
      const extra = Math.sqrt(Math.max(0, floor ** 2 - Math.hypot(...sum) ** 2))
      return Float32Array.of(...sum, ...judged.map((_, i) => (i === j ? extra : 0)))
    })
    const { weights = [] } = explain(padded, { rule: 'caf', f })
    const expected = Array.from({ length: d }, (_, k) =>
      clipped.reduce((sum, y, j) => sum + Number(weights[j]) * Number(y[k]), 0),
    )
    rule = withRound(rule, present)
    assertClose(
      rule.aggregate(
        present.map(([, x]) => x),
        f,
      ),
      expected,
    )
  }
})

test('without a memory, history treats the vectors as a first round', () => {
  const rule = parseAgreementRule('history')
  for (const push of [0, 0.5, 1, 3, 1e30]) {
    const vectors = noisyRound(1, 50, push)
    assertClose(rule.aggregate(vectors, f), withRound(rule, vectors.entries()).aggregate(vectors, f))
  }
})

test('a lasting push that hides in the noise moves arc>caf, and history only at first', () => {
  let rule = parseAgreementRule('history')
  const pushed = { history: 0, caf: 0 }
  for (let round = 1; round <= 20; round++) {
    const vectors = noisyRound(round, 2000, 0.5)
    rule = withRound(rule, vectors.entries())
    pushed.history += Number(rule.aggregate(vectors, f)[0])
    pushed.caf += Number(parseRule('arc>caf').aggregate(vectors, f)[0])
  }
  assert.ok(pushed.caf > 2.5 && pushed.history < 0.5, JSON.stringify(pushed))
})

test('if all but f vectors are 0, the result is 0 and the memory stays usable', () => {
  const idle = noisyRound(1, 8, 5).map((x, j) => (j < 5 ? new Float32Array(8) : x))
  const rule = withRound(parseAgreementRule('history'), idle.entries())
  assertClose(rule.aggregate(idle, f), new Float32Array(8))
  const vectors = noisyRound(2, 8, 5)
  assertClose(
    withRound(rule, vectors.entries()).aggregate(vectors, f),
    parseAgreementRule('history').aggregate(vectors, f),
  )
})

test('vectors and sums in files give the same bits, and the clamp keeps the honest range', async (t) => {
  const scratch = scratchFor(t)
  let inMemory = parseAgreementRule('history>clamp')
  let inFiles = inMemory
  for (const round of [1, 2]) {
    const vectors = noisyRound(round, readLength + 5, 0.3)
    const stored = vectors.map((vector) => storedVector(storeBytes(scratch, bytesOf(vector))))
    inMemory = withRound(inMemory, vectors.entries())
    inFiles = withRound(inFiles, stored.entries(), scratch)
    const result = inMemory.aggregate(vectors, f)
    assert.deepEqual(await combineStored(inFiles, stored, f), result)
    assert.ok(Number(result[0]) <= Math.max(...vectors.slice(0, 5).map((x) => Number(x[0]))))
  }
})

test('the error says where history belongs', () => {
  assert.throws(
    () => parseAgreementRule('nnm>history'),
    /GAR_NEEDS_ROUNDS: .*under local-steps, without a pre-aggregator/,
  )
})
