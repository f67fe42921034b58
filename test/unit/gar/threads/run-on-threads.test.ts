import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { defaultKernels } from '../../../../src/gar/kernels/default-kernels.ts'
import { stripeLength } from '../../../../src/gar/kernels/kernels.ts'
import { Arena } from '../../../../src/gar/threads/arena.ts'
import { runOnThreads } from '../../../../src/gar/threads/run-on-threads.ts'
import { WorkerPool } from '../../../../src/gar/threads/worker-pool.ts'
import { bits } from '../helpers.ts'
import { caseFor, everyRule } from './helpers.ts'

/** A small size, so that a few stripes already need several windows. */
const windowBytes = 1

for (const threads of [1, 2, 3]) {
  const arena = new Arena()
  const pool = new WorkerPool(threads, { memory: arena.memory, kernels: defaultKernels().name })
  after(() => pool.close())
  /** Three windows on one thread, so that the memory of the first is reused; otherwise two. */
  const last = (threads === 1 ? 9 : 4 * threads + 1) * stripeLength + 5

  for (const text of everyRule)
    test(`${threads} threads, ${text}: the result has the same bits as from a single call on this thread`, async () => {
      for (const d of threads === 2 ? [1, stripeLength - 1, stripeLength, stripeLength + 1, last] : [last]) {
        const { pipeline, vectors, f, given } = caseFor(text, d)
        const expected = bits(pipeline.aggregate(vectors, f, given()))
        const there = vectors.map((vector) => {
          const view = arena.floats(arena.allocate(4 * d), d)
          view.set(vector)
          return view
        })
        const into = arena.floats(arena.allocate(4 * d), d)
        // All vectors allocated, all in ordinary arrays, or some of each.
        for (const rows of [
          there,
          vectors,
          vectors.map((vector, i) => (i % 2 ? vector : (there[i] ?? vector))),
        ]) {
          const prepared = pipeline.prepare(rows, f, given())
          assert.deepEqual(bits(await runOnThreads({ ...prepared, arena, pool, windowBytes })), expected)
        }
        const prepared = pipeline.prepare(there, f, given())
        assert.equal(await runOnThreads({ ...prepared, arena, pool, windowBytes, into }), into)
        assert.deepEqual(bits(into), expected)
        for (const view of [...there, into]) arena.release(view.byteOffset)
        assert.equal(arena.usedBytes, 0)
      }
    })
}
