import assert from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { describeActivity } from '../../../src/results/dashboard/progress-line.ts'
import { readReport, startSwarm, waitForStatus } from './daemons.ts'

const script = (...words: readonly (string | number)[]) => [
  '--trainer',
  [
    JSON.stringify(process.execPath),
    JSON.stringify(join(import.meta.dirname, 'paced-script.ts')),
    ...words,
  ].join(' '),
]

test('a script with most of the data is waited for, also in the round before its size is known', async () => {
  const flags = [script(10_000, 'go-1', 'go-2'), ...[300, 200, 100].map((size) => script(size, 0))]
  const { peers, data } = await startSwarm(4, ['training.steps=2'], flags)
  const [large = '', ...others] = data
  const { peer: awaited } = await waitForStatus(large, () => true)
  // test/recovery/patience.test.ts lets such waits outlast the usual deadline, in virtual time.
  for (const round of [1, 2]) {
    for (const other of others)
      await waitForStatus(other, (status) => {
        assert.ok(status.step < round, `round ${round} has ended without the large script`)
        return (
          status.step === round - 1 &&
          `${status.waitingFor}` === awaited &&
          describeActivity(status).includes('still working')
        )
      })
    await writeFile(join(large, `go-${round}`), '')
  }
  for (const peer of peers) await peer.succeeds()
  for (const directory of data) {
    const { members, warnings = [], waitingFor } = await readReport(directory)
    const counts = members.map(({ missed, history }) => [missed, history?.recent.length])
    assert.deepEqual([counts, warnings, waitingFor], [Array(4).fill([0, 2]), [], []])
    assert.equal(await readFile(join(directory, 'rounds'), 'utf8'), '1 2')
  }
})

test('all members name a slow and a failing script with their causes, and the slow one gets the final model', async () => {
  const flags = [script(1, 0, 'go'), script(1, 0, 0, 'fail'), ...Array(5).fill(script(1, 0))]
  // The slow script overruns this limit. Each round needs all five other scripts, so it cannot leave out one of those.
  const settings = ['synchrony.roundLimitMs=5000', 'f=2', 'training.steps=5', 'evaluation.everySteps=1']
  const { peers, data } = await startSwarm(7, settings, flags)
  await peers[0]?.says(/the trainer gets it after its round/)
  await writeFile(join(data[0] ?? '', 'go'), '')
  for (const peer of peers) await peer.succeeds()

  const reports = await Promise.all(data.map(readReport))
  const [slow = assert.fail(), failing = assert.fail()] = reports
  for (const [i, { members }] of reports.entries()) {
    const rows = [slow, failing].map(({ peer }) => members.find((member) => member.peer === peer))
    assert.deepEqual(
      rows.map((row) => row?.missedBy),
      [{ slow: 4 }, { failed: 3 }],
      `${i}`,
    )
    assert.match(
      peers[i]?.output ?? '',
      /^warning .* missed 4 of 5 rounds: in 4 its script was still training/m,
    )
    assert.match(peers[i]?.output ?? '', /^warning .* missed 3 of 5 rounds: in 3 its script had failed/m)
  }
  assert.partialDeepStrictEqual(slow.evaluation, { step: 5, loss: 7, fromScript: 'evaluation' })
  assert.equal(await readFile(join(data[0] ?? '', 'rounds'), 'utf8'), '1 2')
})
