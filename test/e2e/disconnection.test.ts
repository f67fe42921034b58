import assert from 'node:assert/strict'
import { test } from 'node:test'
import { askStatus } from '../../src/daemon/status/control-socket.ts'
import { readReport, startSwarm, waitForStatus } from './daemons.ts'

/** Halts a process until `others` is true of the others, as a laptop does whose lid is closed. */
async function asleep(
  peer: { kill(signal: NodeJS.Signals): void } | undefined,
  until: () => Promise<unknown>,
) {
  peer?.kill('SIGSTOP')
  try {
    await until()
  } finally {
    peer?.kill('SIGCONT')
  }
}

test('a peer that hangs is done without after the deadline, and catches up within the window when it is back', async () => {
  const steps = 40
  const { peers, data } = await startSwarm(4, [
    ...['f=1', `training.steps=${steps}`, 'synchrony.deadlineMs=1000', 'synchrony.missLimit=1000'],
    ...['limits.window=16'],
  ])
  const [first = '', , sleeper = ''] = data
  await waitForStatus(first, ({ step }) => step >= 5)
  const before = await askStatus(first)
  await asleep(peers[2], () => waitForStatus(first, ({ step }) => step >= before.step + 4))
  for (const peer of peers) await peer.succeeds()
  const { members, step } = await readReport(first)
  assert.equal(step, steps)
  const record = members.find(({ missed }) => missed > 0)
  assert.ok(record !== undefined, 'somebody was missing for a while')
  assert.equal(record.lastHeardStep, steps, 'and was heard again')
  assert.equal((await readReport(sleeper)).step, steps)
})

test('a peer that is away for longer than the window returns with the model of the others', async () => {
  const { peers, data } = await startSwarm(4, [
    ...['f=1', 'training.steps=60', 'synchrony.deadlineMs=500', 'synchrony.missLimit=1', 'limits.window=2'],
    'training.batch=8',
  ])
  const [first = ''] = data
  await waitForStatus(first, ({ step }) => step >= 5)
  const before = await askStatus(first)
  await asleep(peers[2], () => waitForStatus(first, ({ step }) => step >= before.step + 20))
  for (const peer of peers) await peer.succeeds()
  assert.match(peers[2]?.errors ?? '', /DAEMON_RETURNED /)
  for (const directory of data) assert.ok((await readReport(directory)).step >= 60)
})

test('a swarm in which too few answer says so, and goes on by itself when they return', async () => {
  const steps = 30
  const { peers, data } = await startSwarm(4, [
    ...['f=1', `training.steps=${steps}`, 'synchrony.deadlineMs=1000', 'synchrony.missLimit=1000'],
  ])
  const [first = ''] = data
  await waitForStatus(first, ({ step }) => step >= 5)
  await asleep(peers[2], () => asleep(peers[3], () => waitForStatus(first, ({ stalled }) => stalled)))
  for (const peer of peers) await peer.succeeds()
  const stalls = peers[0]?.errors.match(
    /DAEMON_STALLED Step \d+ is stalled: fewer than 3 members answer\. Missing: 12D3.*/g,
  )
  assert.equal(stalls?.length, 1, peers[0]?.errors)
  assert.equal((await readReport(first)).step, steps)
})
