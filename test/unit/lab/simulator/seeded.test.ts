import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { runUnderSeed, seedsIn, seedsUpTo } from './seeded.ts'
import { exchangeNames, swarm } from './small-swarm.ts'

test('the error of a failing test names the seed and ends with the last lines of the trace', async () => {
  const failing = runUnderSeed(42, async ({ seed, watch }) => {
    await exchangeNames(watch(swarm({ n: 2, seed })))
    throw new Error('not as expected')
  })
  await assert.rejects(failing, ({ message }: Error) => {
    assert.match(
      message,
      /^not as expected\nto repeat it: SEED=42 npx node --test test\/unit\/lab\/simulator\/seeded.test.ts\n/,
    )
    assert.match(message, /\d+\.\d{3} p000>p001 p000 1\/note\/value\/2 0 4/)
    return true
  })
})

test('a run that reports its trace through onTrace shows the last forty lines', async () => {
  const failing = runUnderSeed(42, async ({ onTrace }) => {
    for (let line = 1; line <= 100; line++) onTrace(`line ${line}`)
    throw new Error('not as expected')
  })
  await assert.rejects(failing, ({ message }: Error) => {
    assert.deepEqual(message.split('\n').slice(2, 4), ['the last deliveries:', 'line 61'])
    assert.match(message, /line 100$/)
    return true
  })
})

test('SEED in the environment replaces the seeds of a test', () => {
  assert.deepEqual(seedsIn({ SEED: '7' }, [1, 2, 3]), [7])
  assert.deepEqual(seedsIn({}, [1, 2, 3]), [1, 2, 3])
  assert.deepEqual(seedsIn({ SEED: '4294967295' }, [1]), [4294967295])
  assert.deepEqual(seedsUpTo(3), [1, 2, 3])
  for (const SEED of ['abc', '', ' ', '-1', '1.5', '1e3', '0x7', '4294967296', '99999999999'])
    assert.throws(() => seedsIn({ SEED }, [1]), {
      message: `SEED is "${SEED}" and must be a whole number from 0 to 4294967295`,
    })
})

/** Returns the output of a failing test file that runs in this environment. */
function outputWith(environment: Readonly<Record<string, string>>): string {
  const file = fileURLToPath(new URL('./fails-under-seed-5.ts', import.meta.url))
  // With the variables of the test runner, the child would report to it and print nothing.
  const { NODE_TEST_CONTEXT: _, SEED: __, ...inherited } = process.env
  const { stdout } = spawnSync(process.execPath, ['--test-reporter=spec', file], {
    encoding: 'utf8',
    env: { ...inherited, ...environment },
  })
  return stdout
}

test('a failing test prints its seed, and the same seed reproduces the failure with the same trace', () => {
  const first = outputWith({})
  const [, seed = ''] = /SEED=(\d+)/.exec(first) ?? []
  assert.equal(seed, '5', first)
  const trace = /the last of \d+ deliveries, trace [0-9a-f]{16}:\n(?:.*p\d{3}>p\d{3}.*\n)+/
  const [deliveries] = trace.exec(first) ?? []
  assert.ok(deliveries !== undefined && deliveries.split('\n').length > 10, first)
  assert.equal(trace.exec(outputWith({ SEED: seed }))?.[0], deliveries)
  assert.doesNotMatch(outputWith({ SEED: '6' }), /SEED=/)
  assert.match(outputWith({ SEED: 'abc' }), /SEED is "abc" and must be a whole number/)
})
