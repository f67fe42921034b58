import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { LocalSwarm } from '../local-swarm.ts'

/** Runs a founder with the classes a and b, and a joiner that has c too. Returns both. */
async function trainWith(t: TestContext, classes: string[]) {
  const swarm = await LocalSwarm.create(t)
  const dataset = (member: number) => join(swarm.directory, `${member}.csv`)
  for (const member of [0, 1]) {
    const rows = Array.from({ length: 60 }, (_, row) => `${row / 4},${'abc'[row % (2 + member)]}`)
    await writeFile(dataset(member), ['x,label', ...rows].join('\n'))
  }
  const peers = await swarm.gather(
    {
      n: 2,
      f: 0,
      model: 'table:hidden=4',
      task: { data: 'own' },
      data: { kind: 'table', classes },
      training: { steps: 1 },
    },
    (member) => ({ learner: undefined, dataset: dataset(member), backend: 'cpu' }),
  )
  await swarm.until(() => peers.every(({ outcome }) => outcome !== undefined))
  return peers
}

test('all members refuse to train if more than f have a class that the founder lacks', async (t) => {
  for (const { outcome, log } of await trainWith(t, [])) {
    assert.equal(outcome, 'DAEMON_UNFIT_DATA', log)
    assert.match(log, /classes "c", which the founder lacks.*data\.classes/)
  }
})

test('a founder that lists the classes may leave one out', async (t) => {
  for (const { outcome, log } of await trainWith(t, ['a', 'b'])) assert.equal(outcome, 'done', log)
})
