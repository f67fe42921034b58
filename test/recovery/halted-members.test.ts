/** Processes that are halted, as in a laptop whose lid is closed. Their sockets stay open. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { updateWindow } from '../../src/protocols/local-steps/updates/positions.ts'
import type { DaemonStatus } from '../../src/results/status/status.ts'
import type { Machine } from '../virtual/machine.ts'
import { simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const founderStatus = (swarm: VirtualSwarm) => swarm.at(0).status ?? assert.fail('the founder has no status')

/** Halts `machines` until `holds` is true of the founder, and waits until it hears all members again. */
async function halt(
  swarm: VirtualSwarm,
  machines: readonly Machine[],
  holds: (status: DaemonStatus) => boolean,
): Promise<void> {
  for (const { life } of machines) life.process.sleep()
  await swarm.until(() => holds(founderStatus(swarm)))
  const { step } = founderStatus(swarm)
  for (const { life } of machines) life.process.wake()
  await swarm.until(() => founderStatus(swarm).members.every(({ lastHeardStep }) => lastHeardStep > step))
}

/** Ends the run by vote. `simulateDaemons` checks that nobody is blamed. */
async function assertSameFinalModel(swarm: VirtualSwarm): Promise<void> {
  for (const machine of swarm.machines.slice(0, 3)) await machine.members('end')
  await swarm.finish()
  const [first, ...others] = await Promise.all(swarm.machines.map(({ life }) => life.learner.parameters()))
  for (const other of others) assert.deepEqual(other, first)
  // The model moves from 0 towards 1.
  assert.ok(Number(first?.[0]) > 0.5, `${first}`)
}

async function gather(swarm: VirtualSwarm): Promise<void> {
  await swarm.gather()
  await swarm.until(() => swarm.machines.every(({ step }) => step >= 6))
}

for (const rounds of [2, updateWindow + 2])
  test(`the others do without a halted member for ${rounds} rounds, and then use its updates again`, () =>
    simulateDaemons(1, async (swarm) => {
      await gather(swarm)
      const halted = swarm.at(2)
      const missed = ({ members }: DaemonStatus) =>
        members.find(({ peer }) => peer === halted.id)?.missed ?? 0
      await halt(swarm, [halted], (status) => missed(status) >= rounds)
      await assertSameFinalModel(swarm)
    }))

test('with two halted members, the swarm says once that it is stalled, and goes on when they return', () =>
  simulateDaemons(1, async (swarm) => {
    await gather(swarm)
    const stalls = () => swarm.at(0).life.log.match(/DAEMON_STALLED .*/g) ?? []
    const namesHalted = new RegExp(`fewer than 3 members answer\\. Missing: .*${swarm.at(2).id}`)
    await halt(
      swarm,
      swarm.machines.slice(2),
      ({ stalled }) => stalled && stalls().some((line) => namesHalted.test(line)),
    )
    assert.deepEqual(stalls(), [...new Set(stalls())])
    await assertSameFinalModel(swarm)
  }))
