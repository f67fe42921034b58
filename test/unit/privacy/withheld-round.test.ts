import assert from 'node:assert/strict'
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { Ledger } from '../../../src/privacy/ledger.ts'
import { planRun } from '../../../src/privacy/spending.ts'
import { WithheldRound } from '../../../src/privacy/withheld-round.ts'

const run = {
  ...planRun({ swarm: 's', unit: 'row', epsilon: 3, delta: 1e-5, sampling: 0.1, steps: 20 }),
  counts: [],
}

type Event = (withheld: WithheldRound, mark: string) => Promise<void>

/** Pays for three steps in round 1 and two in round 2. Returns how many a new process may compute for free after `event`. */
async function prepaidAfter(event: Event, round = 2): Promise<number> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'medoid-'))
  const ledger = await Ledger.create(join(folder.path, 'ledger'), { budget: 3 })
  const first = new WithheldRound(ledger, run.swarm)
  await ledger.charge(run, 3, 3)
  await first.begin(2)
  await ledger.charge(run, 2, 3)
  await event(first, join(folder.path, 'medoid-withheld-ledger.json'))

  const second = new WithheldRound(ledger, run.swarm)
  await second.reclaim(round)
  let steps = 0
  while (second.takePrepaid(1)) steps += 1
  return steps
}

test('a round whose result has not left the member is paid for once', async () => {
  assert.equal(await prepaidAfter(async () => {}), 2)
})

test('a state directory from a backup cannot use the charges of a released or another round', async () => {
  assert.equal(await prepaidAfter((withheld) => withheld.release()), 0)
  assert.equal(await prepaidAfter(async () => {}, 1), 0)
})

test('a damaged mark pays for nothing', async () => {
  const damage: Event = async (_, mark) =>
    writeFile(mark, `${await readFile(mark)}`.replace('"released":3', '"released":1'))
  assert.equal(await prepaidAfter(damage), 0)
})
