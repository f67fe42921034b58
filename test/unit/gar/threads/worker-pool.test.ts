import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ownRule } from '../../../../src/gar/own-rule.ts'
import { parseRule } from '../../../../src/gar/pipeline.ts'
import { Arena } from '../../../../src/gar/threads/arena.ts'
import { runOnThreads } from '../../../../src/gar/threads/run-on-threads.ts'
import { type JobRequest, WorkerPool } from '../../../../src/gar/threads/worker-pool.ts'
import { normalVectors } from '../helpers.ts'

const died = { code: 'AGGREGATOR_WORKER_DIED' }
const closed = { code: 'AGGREGATOR_CLOSED' }

function setUp(threads: number) {
  const arena = new Arena()
  const pool = new WorkerPool(threads, { memory: arena.memory, kernels: 'reference' })
  /** Adds up one row of `length` coordinates. */
  const order = (position = 0): JobRequest => {
    const length = 5
    return {
      task: { kind: 'combine', combination: { kind: 'copy', position } },
      mixes: [],
      checked: false,
      rows: [arena.allocate(length * 4)],
      valid: undefined,
      length,
      target: arena.allocate(length * 4),
      counter: arena.allocate(4),
    }
  }
  return { arena, pool, order }
}

/** An invalid row position, which makes the thread throw. */
const nowhere = 99

test('if a thread dies, pending and later jobs are rejected, and close still ends', async () => {
  const { pool, order } = setUp(3)
  const jobs = [pool.run(order()), pool.run(order(nowhere)), pool.run(order())]
  const outcomes = await Promise.allSettled(jobs)
  assert.deepEqual(
    outcomes.slice(1).map((outcome) => outcome.status === 'rejected' && outcome.reason.code),
    [died.code, died.code],
  )
  await assert.rejects(pool.run(order()), died)
  await pool.close()
  await assert.rejects(pool.run(order()), died)
})

test('if a thread dies during a rule, the call is rejected and its memory is released', async () => {
  const { arena, pool } = setUp(2)
  const broken = ownRule({
    name: 'broken',
    // biome-ignore lint/correctness/useYield: a rule that asks nothing
    *run() {
      return { kind: 'copy', position: nowhere }
    },
  })
  const vectors = normalVectors(1, 3, 40_000)
  await assert.rejects(runOnThreads({ ...broken.prepare(vectors, 1), arena, pool }), died)
  assert.equal(arena.usedBytes, 0)
  await pool.close()
})

test('close rejects pending jobs, and may be called again', async () => {
  const { pool, order } = setUp(2)
  const pending = assert.rejects(pool.run(order()), closed)
  const closing = pool.close()
  await assert.rejects(pool.run(order()), closed)
  await Promise.all([pending, closing, pool.close()])
})

test('a call that runs when the pool is closed is rejected after all threads have stopped', async () => {
  const { arena, pool } = setUp(2)
  const vectors = normalVectors(1, 5, 100_000)
  const running = runOnThreads({
    ...parseRule('nnm>trmean').prepare(vectors, 1),
    arena,
    pool,
    windowBytes: 1,
  })
  const rejected = assert.rejects(running, closed)
  await Promise.all([pool.close(), rejected])
  assert.equal(arena.usedBytes, 0)
})

test('an error for a value that is not finite names its position, and the pool stays usable', async () => {
  const { arena, pool } = setUp(2)
  const vectors = normalVectors(1, 5, 100_000)
  const [, second = new Float32Array()] = vectors
  second[70_003] = Number.NaN
  const problem = { position: 1, coordinate: 70_003, value: Number.NaN }
  for (const text of ['median', 'krum', 'geomed'])
    await assert.rejects(
      runOnThreads({ ...parseRule(text).prepare(vectors, 1), arena, pool, windowBytes: 1 }),
      {
        code: 'GAR_NOT_FINITE',
        problem: { code: 'GAR_NOT_FINITE', ...problem },
      },
    )
  second[70_003] = 1
  const result = await runOnThreads({ ...parseRule('median').prepare(vectors, 1), arena, pool })
  assert.equal(result.length, 100_000)
  assert.equal(arena.usedBytes, 0)
  await pool.close()
})
