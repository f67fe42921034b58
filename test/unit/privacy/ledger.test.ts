import assert from 'node:assert/strict'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { ledgerDirectory } from '../../../src/privacy/bookmarks.ts'
import { Ledger } from '../../../src/privacy/ledger.ts'
import { budgetForRuns, planRun } from '../../../src/privacy/spending.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'

const runAt = (epsilon: number) => ({
  ...planRun({ swarm: 'next', unit: 'row', epsilon, delta: 1e-5, sampling: 0.1, steps: 400 }),
  counts: [],
})

test('far below the budget, the total is the plain sum with its summed delta', async () => {
  await using directory = await makeTemporaryDirectory('medoid-ledger-')
  const ledger = await Ledger.create(join(directory.path, 'ledger'), { budget: 10 })
  const run = runAt(0.1)
  for (const swarm of 'ab') await ledger.charge({ ...run, swarm }, run.steps, 0.1)
  assert.deepEqual([ledger.total.epsilon.toFixed(3), ledger.total.delta], ['0.200', 2e-5])
})

test('exactly as many runs fit as were announced', async () => {
  await using directory = await makeTemporaryDirectory('medoid-ledger-')
  const run = runAt(3)
  const forThree = budgetForRuns(run, 3)
  for (const [budget, count] of [
    [3, 1],
    [5, 2],
    [forThree - 0.01, 2],
    [forThree, 3],
  ] as const) {
    const ledger = await Ledger.create(join(directory.path, `${budget}`), { budget })
    for (let left = count; left >= 0; left--) {
      assert.equal(ledger.countFitting(run), left)
      assert.equal(await ledger.charge({ ...run, swarm: `${left}` }, run.steps, 3), left > 0)
    }
    assert.ok(ledger.total.epsilon <= budget && ledger.total.delta === 1e-5)
  }
})

test('MEDOID_LEDGERS, then XDG_STATE_HOME, then the home directory decide where ledgers are', () => {
  assert.equal(ledgerDirectory({ MEDOID_LEDGERS: '/own', XDG_STATE_HOME: '/state' }), '/own')
  assert.equal(ledgerDirectory({ XDG_STATE_HOME: '/state' }), '/state/medoid/ledgers')
  assert.equal(ledgerDirectory({}), join(homedir(), '.local/state/medoid/ledgers'))
})
