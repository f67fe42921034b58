/** Mistakes and accidents around a daemon, with the real command line. */

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { askStatus } from '../../../src/daemon/status/control-socket.ts'
import { testedCli } from '../../harness/medoid-process.ts'
import { MedoidProcess, startSwarm, temporaryDirectory } from './daemons.ts'

const listen = ['--listen', '/ip4/127.0.0.1/tcp/0']

test('a daemon trains on although the reader of its output has left, its log is on a full disk, and it gets SIGHUP', async () => {
  const cwd = await temporaryDirectory()
  const settings = ['n=1', 'f=0', 'training.steps=1000000', 'training.batch=8', 'evaluation.everySteps=0']
  await new MedoidProcess(
    cwd,
    'init',
    'swarm.yaml',
    '--data',
    'peer',
    ...settings.flatMap((one) => ['--set', one]),
  ).succeeds()
  await using full = await open('/dev/full', 'w')
  const words = [
    testedCli,
    'up',
    '--swarm',
    'swarm.yaml',
    '--data',
    join(cwd, 'peer'),
    '--log-level',
    'debug',
    ...listen,
  ]
  const daemon = spawn(process.execPath, words, { cwd, stdio: ['ignore', 'pipe', full.fd] })
  const ended = once(daemon, 'exit')
  daemon.stdout?.destroy()
  const stepAfter = async (before: number) => {
    for (; ; await setTimeout(50)) {
      assert.deepEqual([daemon.exitCode, daemon.signalCode], [null, null])
      const { step } = await askStatus(join(cwd, 'peer')).catch(() => ({ step: 0 }))
      if (step > before) return step
    }
  }
  try {
    await stepAfter(0)
    daemon.kill('SIGHUP')
    await stepAfter((await stepAfter(0)) + 3)
  } finally {
    daemon.kill('SIGKILL')
    await ended
  }
})

test('a joiner with a wrong --dataset or --report ends before it takes a place in the roster', async () => {
  const { directory, data, join: joining } = await startSwarm(1, ['n=2', 'f=0', 'task.split=own'])
  for (const [option, code] of [
    ['--dataset', /DATA_UNREADABLE/],
    ['--report', /COMMAND_NOT_WRITTEN/],
  ] as const) {
    const joiner = new MedoidProcess(directory, 'up', ...joining, ...listen, option, 'missing/file')
    assert.notEqual(await joiner.ended(), 0)
    assert.match(joiner.errors, code)
    assert.equal((await askStatus(data[0] ?? '')).phase, 'admission')
  }
})
