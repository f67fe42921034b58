import assert from 'node:assert/strict'
import { test } from 'node:test'
import { askEnd, askStatus } from '../../src/daemon/status/control-socket.ts'
import { updateWindow } from '../../src/protocols/local-steps/positions.ts'
import type { DaemonStatus } from '../../src/status/status.ts'
import { assertNoFaults, readReport, startSwarm, waitForStatus } from './daemons.ts'

test('processes that are halted, as in a laptop whose lid is closed', async (t) => {
  // The run lasts until the members vote, so that no halt comes too late on a busy machine.
  const { peers, data } = await startSwarm(4, [
    ...['training.steps=100000', 'training.batch=8', 'training.learningRate.rate=0.1'],
    ...['synchrony.deadlineMs=500', 'synchrony.missLimit=1000'],
  ])
  const [first = '', , third = ''] = data
  const { peer: sleeper } = await waitForStatus(third, ({ step }) => step >= 1)

  /** Halts the peers at `positions` until `holds` is true of the founder, and waits until it hears all again. */
  const halt = async (positions: readonly number[], holds: (status: DaemonStatus) => boolean) => {
    for (const i of positions) peers[i]?.kill('SIGSTOP')
    const { step } = await waitForStatus(first, holds)
    for (const i of positions) peers[i]?.kill('SIGCONT')
    await waitForStatus(first, ({ members }) => members.every(({ lastHeardStep }) => lastHeardStep > step))
  }

  for (const rounds of [2, updateWindow + 2])
    await t.test(
      `the others do without one for ${rounds} rounds, and then use its updates again`,
      async () => {
        const missed = ({ members }: DaemonStatus) =>
          members.find(({ peer }) => peer === sleeper)?.missed ?? 0
        const before = missed(await askStatus(first))
        await halt([2], (status) => missed(status) >= before + rounds)
      },
    )

  await t.test(
    'without two, the swarm says once that it is stalled, and goes on when they return',
    async () => {
      const logged = peers[0]?.errors.length
      const stalls = () => peers[0]?.errors.slice(logged).match(/DAEMON_STALLED .*/g) ?? []
      const ofSleeper = new RegExp(`fewer than 3 members answer\\. Missing: .*${sleeper}`)
      await halt([2, 3], ({ stalled }) => stalled && stalls().some((line) => ofSleeper.test(line)))
      assert.deepEqual(stalls(), [...new Set(stalls())])
    },
  )

  await t.test('all end with the same accuracy, and blame nobody', async () => {
    for (const one of data.slice(0, 3)) await askEnd(one, true)
    for (const peer of peers) await peer.succeeds()
    const reports = await Promise.all(data.map(readReport))
    for (const report of reports) assertNoFaults(report)
    const accuracies = reports.map(({ evaluation }) => evaluation?.accuracy ?? 0)
    assert.ok(Math.min(...accuracies) > Math.max(0.5, Math.max(...accuracies) - 0.02), accuracies.join())
  })
})
