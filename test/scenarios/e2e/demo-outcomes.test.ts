import assert from 'node:assert/strict'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import type { RehearsalReport } from '../../../src/lab/rehearsal/report.ts'
import { MedoidProcess, temporaryDirectory } from './daemons.ts'

test('Ctrl-C ends the demo and every process of it', async () => {
  const directory = await temporaryDirectory()
  const demo = new MedoidProcess(
    directory,
    'demo',
    '--peers',
    '2',
    '--byzantine',
    '0',
    '--steps',
    '100000',
    '--keep',
  )
  await demo.says(/2 of 2 members up/)
  demo.kill('SIGINT')
  assert.equal(await demo.ended(), 130)
  const kept = await demo.says(/^kept: (.*)/m)
  const locks = await Promise.all(
    ['peer-1', 'peer-2'].map(async (name) => (await readdir(join(kept, name))).includes('lock')),
  )
  assert.deepEqual(locks, [false, false])
})

test('plain averaging does not withstand one attacker, and the demo reports the accuracy that is left', async () => {
  const directory = await temporaryDirectory()
  const rules = ['--rule', 'average', '--model-rule', 'average', '--attack', 'sign-flip:scale=100']
  const size = ['--peers', '3', '--byzantine', '1', '--steps', '4']
  const demo = new MedoidProcess(directory, 'demo', ...size, ...rules, '--report', 'r.json')
  await demo.succeeds()
  const report: RehearsalReport = JSON.parse(await readFile(join(directory, 'r.json'), 'utf8'))
  assert.equal(report.swarm.f, 0)
  for (const { honest, accuracy } of report.peers)
    if (honest) assert.ok(accuracy !== null && accuracy < 0.5, `accuracy ${accuracy}`)
  assert.match(demo.output, /the 2 honest members got 0\.\d+.* of the test images right/)
})
