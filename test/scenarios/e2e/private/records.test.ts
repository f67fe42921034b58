/** A private member's own checks on its records, in a real daemon. */
import assert from 'node:assert/strict'
import { appendFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import type { SwarmInput } from '../../../../src/settings/swarm-file/swarm-schema.ts'
import { founding, LocalSwarm } from '../../../unit/daemon/local-swarm.ts'

const settings = {
  ...{ n: 1, f: 0, model: 'table:layers=0', task: { data: 'own' }, privacy: { epsilon: 3 } },
  data: {
    kind: 'table',
    target: 'ill',
    group: 'patient',
    classes: ['0', '1'],
    scales: { age: [60, 20] },
    levels: { ward: ['east'] },
  },
  ...{ training: { steps: 1 }, agreement: { protocol: 'local-steps:local=2' } },
} satisfies SwarmInput

test('a private member logs no record, and isolates its records also after a restart', async (t) => {
  const swarm = await LocalSwarm.create(t)
  process.env.MEDOID_LEDGERS = join(swarm.directory, 'ledgers')
  const dataset = join(swarm.directory, 'a.csv')
  const rows = Array.from(
    { length: 60 },
    (_, i) => `secret${i >> 1},${40 + i},east,${(i >> 1) % 9 ? 'train' : 'test'},${i % 2}`,
  )
  const odd = ['secret1,secret,secret,train,0', 'secret1,50,east,train,secret', ',50,east,train,1']
  await writeFile(dataset, ['patient,age,ward,split,ill', ...rows, ...odd].join('\n'))
  const options = { learner: undefined, dataset, backend: 'cpu' } as const
  const member = await swarm.start(founding(settings), options)
  assert.equal(await swarm.outcomeOf(member), 'done', member.log)
  for (const said of [/1 rows are left out/, /"age" is not a number/, /1 of the categories/])
    assert.match(member.log, said)
  assert.doesNotMatch(member.log, /secret|earlier release/)

  await appendFile(dataset, '\nsecret\n')
  const again = await swarm.start({ kind: 'resume' }, { ...options, data: member.data })
  assert.equal(await swarm.outcomeOf(again), 'DATA_NOT_ISOLATED', again.log)
  assert.doesNotMatch(again.log, /secret/)
})
