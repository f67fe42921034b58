import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { checkStateFormat, stateFormat } from '../../../../src/daemon/state/format.ts'
import type { DaemonReport } from '../../../../src/results/status/status.ts'
import { restoreDirectory } from '../../../releases/releases.ts'
import { MedoidProcess, temporaryDirectory } from '../daemons.ts'

const listen = '/ip4/127.0.0.1/tcp/0'

test('a run goes on from the key and the model of the preview', async () => {
  const directory = await temporaryDirectory()
  const old = join('.medoid', 'founder')
  await restoreDirectory('8ddb182', 'finished', join(directory, old))
  const shown = new MedoidProcess(directory, 'open')
  const [peer, accuracy] = [await shown.says(/peer +(\S+)\n/), await shown.says(/accuracy (\S+)\n/)]
  // One step at a tiny rate leaves the model as it was.
  const still = ['--set', 'training.steps=1', '--set', 'training.learningRate.rate=0.000000001']
  await new MedoidProcess(directory, 'init', 'next.yaml', '--from', old, ...still).succeeds()
  const up = new MedoidProcess(
    directory,
    'up',
    '--swarm',
    'next.yaml',
    '--listen',
    listen,
    '--backend',
    'cpu',
    '--json',
  )
  await up.succeeds()
  const report: DaemonReport = JSON.parse(up.output.trim().split('\n').at(-1) ?? '')
  assert.equal(report.peer, peer)
  assert.equal(report.evaluation?.accuracy, Number(accuracy))
  assert.equal(await checkStateFormat(join(directory, '.medoid', 'founder-2')), stateFormat)
})
