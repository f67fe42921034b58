import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { readReport, startSwarm } from './daemons.ts'

const script = (slowness: number) => [
  '--trainer',
  `${JSON.stringify(process.execPath)} ${JSON.stringify(join(import.meta.dirname, 'tfjs-site.mjs'))} ${slowness}`,
]

test('under LEARN with a limit, every round counts every site, although one is five times slower', async () => {
  const rounds = 2
  const learn = ['agreement.protocol=learn', 'agreement.rule=median', 'agreement.modelRule=trmean']
  const settings = [...learn, 'synchrony.roundLimitMs=10min', `training.steps=${rounds}`]
  const { peers, data } = await startSwarm(4, settings, [1, 1, 1, 5].map(script))
  for (const peer of peers) await peer.succeeds()
  for (const directory of data) {
    const { members } = await readReport(directory)
    const counts = members.map(({ missed, history }) => [missed, history?.recent.length])
    assert.deepEqual(counts, Array(4).fill([0, rounds]))
  }
})
