import assert from 'node:assert/strict'
import { stat } from 'node:fs/promises'
import { test } from 'node:test'
import { keyPath } from '../../../src/daemon/state/key-place.ts'
import { modelShape, readModel } from '../../../src/model/files/model-file.ts'
import { onLoopback } from '../../harness/medoid-process.ts'
import { MedoidProcess, readReport, startSwarm, waitForStatus } from './daemons.ts'

const steps = 10
const settings = [
  `training.steps=${steps}`,
  // Longer than the test may take: if anybody waits for the killed member, the test does not end.
  'synchrony.deadlineMs=600000',
]

test('four daemons join by multiaddr and train; one is killed on the way and the others do not wait for it', async () => {
  const { directory, peers, data } = await startSwarm(4, settings)
  const [, , victim] = peers
  const survivors = [0, 1, 3]

  await waitForStatus(data[0] as string, ({ step }) => step >= 2)
  // The others wait for a halted member, so they are still learning when the status is asked.
  victim?.kill('SIGSTOP')
  const printed = new MedoidProcess(directory, 'status', '--data', 'peer-1')
  await printed.succeeds()
  victim?.kill('SIGKILL')

  for (const i of survivors) await peers[i]?.succeeds()
  const reports = await Promise.all(survivors.map((i) => readReport(data[i] as string)))
  for (const { step, evaluation, modelPath, swarm, members } of reports) {
    assert.equal(members.filter(({ missedBy }) => missedBy?.away).length, 1)
    assert.equal(step, steps)
    // Guessing gets 0.1 right.
    assert.ok((evaluation?.accuracy ?? 0) > 0.6, `accuracy ${evaluation?.accuracy}`)
    const { metadata } = await readModel(modelPath ?? '', modelShape('mlp'))
    assert.equal(metadata.swarm, swarm.id)
    assert.equal(metadata.step, String(steps))
    assert.equal(metadata.accuracy, undefined)
  }

  assert.match(printed.output, /round +\d+ of 10: learning/)
  assert.match(printed.output, /time +compute \d+ %, network \d+ %, rule \d+ %, waiting \d+ %/)
  assert.equal(printed.output.match(/^member /gm)?.length, 4)
  assert.equal((await stat(keyPath(data[0] as string))).mode & 0o777, 0o600)
})

test('a stranger is told how to become a member, and a swarm of another id is not joined', async () => {
  const { directory, peers, join: joining } = await startSwarm(2, ['f=0', 'training.steps=1000000'])
  await peers[0]?.says(/the swarm is complete/)
  // The founder waits for a halted member, and so leaves the processor to the others.
  peers[1]?.kill('SIGSTOP')
  const [flag = '', address = ''] = joining
  const stranger = new MedoidProcess(directory, 'up', flag, address, '--data', 'stranger', ...onLoopback)
  await stranger.says(/until 2 members vote for it.*: medoid members add 12D3/)
  const other = new MedoidProcess(
    directory,
    'up',
    flag,
    address,
    '--data',
    'other',
    ...onLoopback,
    '--swarm-id',
    '0'.repeat(64),
  )
  assert.equal(await other.ended(), 1)
  assert.match(other.errors, /^PEER_WRONG_SWARM: /m)

  // Ctrl-C leaves cleanly: the process ends with the code of an interruption, and the directory is free again.
  peers[0]?.kill('SIGINT')
  assert.equal(await peers[0]?.ended(), 130)
  const status = new MedoidProcess(directory, 'status', '--data', 'peer-1')
  assert.equal(await status.ended(), 1)
  assert.match(status.errors, /^DAEMON_NOT_RUNNING: /m)
})
