import assert from 'node:assert/strict'
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { type RehearseFlags, rehearse } from '../../../../src/cli/swarm/rehearse.ts'
import { Screen } from '../../../../src/util/terminal/terminal.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-rehearse-'))
after(() => rm(directory, { recursive: true }))
const swarm = join(directory, 'swarm.yaml')
const own = 'task: { data: own }\ndata: { kind: table, target: y }\nmodel: table'

async function refusal(settings: string, flags: Partial<RehearseFlags>): Promise<string> {
  await writeFile(swarm, `synchrony: { late: 0 }\n${settings}`)
  const out = join(directory, 'out')
  const context = { screen: new Screen({ write: () => {} }), signal: AbortSignal.abort() }
  return rehearse(
    { swarm, dataset: [], backend: 'auto', page: false, keep: false, out, ...flags },
    context,
  ).then(
    () => assert.fail('it ran'),
    (error: Error) => error.message,
  )
}

test('each member needs one data set, unless the swarm trains on MNIST or with a script', async () => {
  assert.match(await refusal(own, {}), /^COMMAND_DATASET_COUNT: .* is 0, .* is 4\./)
  assert.match(await refusal('', { trainer: 'true', dataset: ['a'] }), /^COMMAND_DATASET_COUNT: .* is 1, /)
  const dataset = Array(4).fill(swarm)
  assert.match(
    await refusal(`${own}\nagreement: { protocol: aggregathor }`, { dataset }),
    /is 5\. .*servers come first/,
  )
  assert.match(
    await refusal(own, { dataset: dataset.with(2, 'c.csv') }),
    /--dataset is "c\.csv" and must be an existing/,
  )
})

test('a swarm without a proof, an attack that a script would escape, and no threads are refused before anything starts', async () => {
  assert.match(await refusal('n: 3', {}), /^AGREEMENT_OUTSIDE_PROOF/)
  assert.match(await refusal('', { trainer: 'true', attack: 'label-flip' }), /cannot poison data/)
  assert.match(await refusal('', { threads: 0 }), /--threads is "0"/)
  assert.deepEqual(await readdir(join(directory, 'out')), [])
})

test('models never go to a directory that has files', async () => {
  assert.match(await refusal('', { out: directory }), /--out .* must be a new or empty directory/)
})
