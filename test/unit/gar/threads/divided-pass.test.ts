import assert from 'node:assert/strict'
import { tmpdir } from 'node:os'
import { type TestContext, test } from 'node:test'
import { combineStored } from '../../../../src/agreement/combine-stored.ts'
import { PassThread } from '../../../../src/daemon/state/pass-thread.ts'
import { ScratchFiles } from '../../../../src/daemon/state/scratch-files.ts'
import { rowLength } from '../../../../src/gar/kernels/block-memory.ts'
import { leewayPass, watchClamp, withLeeway } from '../../../../src/gar/leeway.ts'
import { parseRule } from '../../../../src/gar/pipeline.ts'
import { squaredDistancesTo } from '../../../../src/gar/spread.ts'
import {
  dividedPass,
  leastThreadRange,
  type Range,
  type RangeWork,
} from '../../../../src/gar/threads/divided-pass.ts'
import { difference } from '../../../../src/protocols/vectors.ts'
import { finishPass, type PassThreads } from '../../../../src/util/block-pass.ts'
import { seededRandom } from '../../../../src/util/prng.ts'
import { loadVector, storeBytes, storedVector } from '../../../../src/util/stored-data.ts'
import { bytesOf } from '../../../../src/util/typed-array.ts'

/** Its terms are the first coordinates of its rows. */
const listRows: RangeWork<undefined> = {
  name: 'list',
  *run(_, { start, end }, onTerm) {
    for (let from = start; from < end; from += rowLength) yield onTerm(Float64Array.of(from))
    return true
  },
}

const rowsPass = dividedPass('rows', function* ({ range, width }: { range: Range; width: number }) {
  const rows: number[] = []
  yield { work: listRows, input: undefined, range, width, onTerm: (term) => rows.push(...term) }
  return rows
})

for (const [length, width, threadsUsed] of [
  [0, 1, 0],
  [2 * leastThreadRange - 1, 25, 1],
  [3 * leastThreadRange + 5, 25, 3],
  [30 * leastThreadRange + 5, 10_000, 4],
] as const)
  test(`${length} coordinates go to ${threadsUsed} of 4 threads, and their terms keep their order`, async () => {
    const used = new Set<number>()
    const threads: PassThreads = {
      count: 4,
      async run(pass, input, thread) {
        used.add(thread)
        const terms = finishPass(pass, input)
        // A row has four stripes, and so would have four terms.
        assert.ok(4 * (terms as unknown[]).length * width <= 1.1 * 2 ** 22, 'too many terms wait in memory')
        return terms
      },
    }
    const input = { range: { start: 7, end: 7 + length }, width }
    assert.deepEqual(await rowsPass.runOnThreads?.(input, threads), finishPass(rowsPass, input))
    assert.equal(used.size, threadsUsed)
  })

const d = 2 * leastThreadRange + 12_345

/** A short pattern with a prime length repeats, because drawing all values would take longer than the rules. */
function drawVector(seed: number): Float32Array {
  const random = seededRandom(seed, 'divided')
  const pattern = Float32Array.from({ length: 10_007 }, () => random.normal() * 10 ** random.normal())
  const vector = new Float32Array(d)
  for (let from = 0; from < d; from += pattern.length) vector.set(pattern.subarray(0, d - from), from)
  return vector
}

function openFiles(t: TestContext, vectors: readonly Float32Array[]) {
  const scratch = new ScratchFiles(tmpdir(), assert.ifError, 2)
  t.after(() => scratch.close())
  const calls = t.mock.method(PassThread.prototype, 'run').mock
  return {
    scratch,
    stored: vectors.map((vector) => storedVector(storeBytes(scratch, bytesOf(vector)))),
    into: new Float32Array(scratch.allocate(4 * d)),
    threadsUsed: () => new Set(calls.calls.map((call) => call.this)).size,
    passesOnThreads: () => new Set(calls.calls.map((call) => call.arguments[0])),
  }
}

const assertSameBits = (found: Float32Array, expected: Float32Array) =>
  assert.equal(Buffer.compare(bytesOf(found), bytesOf(expected)), 0)

test("two threads give the bits of LEARN's rule in memory, with its distances and a table's leeway", async (t) => {
  const [vectors, strict] = [[0, 1, 2, 3, 4].map(drawVector), parseRule('normalise>nnm>mda>clamp')]
  const { scratch, stored, into, threadsUsed, passesOnThreads } = openFiles(t, vectors)
  const { rule, roundOf } = watchClamp(strict)
  const onDistances = t.mock.fn<(squared: Float64Array) => void>()
  await combineStored(rule, stored, 1, { scratch, into, onDistances })
  const clamped = strict.aggregate(vectors, 1)
  assertSameBits(into, clamped)
  assert.deepEqual(onDistances.mock.calls[0]?.arguments, [squaredDistancesTo(clamped, vectors)])
  assert.equal(threadsUsed(), 2)

  const leeway = { tables: [{ name: 'rows', start: 3, end: d - 100 }], n: 5 }
  // As in a daemon, the member's own gradient lies in memory that no other thread can read.
  const round = { ...(roundOf(stored, into, vectors[0]) ?? assert.fail()), ...leeway }
  assert.deepEqual(
    await scratch.run(leewayPass, round),
    finishPass(leewayPass, { ...round, result: clamped }),
  )
  assertSameBits(into, withLeeway(strict, leeway)(vectors, 1))
  assert.ok(passesOnThreads().has('part of measure') && passesOnThreads().has('part of widen'))
})

test("two threads give the bits of the default protocol's rule on differences from one model", async (t) => {
  const { scratch, stored, into, threadsUsed } = openFiles(t, [0, 1, 2, 3].map(drawVector))
  const model = new Float32Array(scratch.allocate(4 * d))
  model.set(drawVector(9))
  const [updates, rule] = [stored.map((position) => difference(model, position)), parseRule('lenient>clamp')]
  await combineStored(rule, updates, 1, { scratch, into })
  assertSameBits(into, rule.aggregate(updates.map(loadVector), 1))
  assert.equal(threadsUsed(), 2)
})

test("a value that is not finite in the second thread's range is refused", async (t) => {
  const vectors = [0, 1, 2].map(drawVector)
  vectors[1]?.fill(Number.NaN, d - 2, d - 1)
  const { scratch, stored, into } = openFiles(t, vectors)
  await assert.rejects(combineStored(parseRule('median'), stored, 1, { scratch, into }), /finite|NaN/)
})
