import assert from 'node:assert/strict'
import { test } from 'node:test'
import { assertNoFaults, MedoidProcess, readReport, startSwarm, waitForStatus } from './daemons.ts'

const steps = 14

test('without two of four members the swarm waits, and goes on when they are started again; nobody is blamed', async () => {
  const { peers, data, directory, restart } = await startSwarm(4, [
    `training.steps=${steps}`,
    'training.learningRate.rate=1',
    'training.batch=8',
  ])
  const [first = '', second = ''] = data
  await waitForStatus(second, ({ step }) => step >= 3)
  for (const i of [0, 3]) peers[i]?.kill('SIGKILL')
  for (const i of [0, 3]) await peers[i]?.ended()
  // A stall names the members that are away.
  await waitForStatus(second, ({ stalled, waitingFor }) => stalled && waitingFor.length === 2)
  const again = [
    restart(3),
    new MedoidProcess(directory, 'up', '--data', first, '--report', `${first}/report.json`),
  ]
  for (const peer of [peers[1], peers[2], ...again]) await peer?.succeeds()
  const reports = await Promise.all(data.map(readReport))
  for (const report of reports) {
    assert.ok(report.step >= steps && report.modelPath !== undefined)
    assertNoFaults(report)
    assert.ok(report.addresses.every((address) => address.startsWith('/ip4/127.0.0.1/')))
  }
  const accuracies = reports.map(({ evaluation }) => evaluation?.accuracy ?? 0)
  assert.ok(Math.min(...accuracies) > Math.max(0.5, Math.max(...accuracies) - 0.1), accuracies.join())
  assert.ok((await readReport(first)).stepMs.length < steps, 'no step is taken twice')
})
