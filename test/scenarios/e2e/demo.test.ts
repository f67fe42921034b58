import assert from 'node:assert/strict'
import { readdir, readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import type { RehearsalReport } from '../../../src/lab/rehearsal/report.ts'
import { MedoidProcess, temporaryDirectory } from './daemons.ts'

test('the demo trains as separate processes, reports each of them, and leaves nothing behind', async () => {
  const directory = await temporaryDirectory()
  const left = async () => (await readdir(tmpdir())).filter((name) => name.startsWith('medoid-demo-'))
  const before = await left()
  const size = ['--peers', '4', '--byzantine', '1', '--steps', '4', '--seed', '3']
  const demo = new MedoidProcess(
    directory,
    'demo',
    ...size,
    '--attack',
    'sign-flip:scale=3',
    '--report',
    'r.json',
  )
  await demo.succeeds()

  const report: RehearsalReport = JSON.parse(await readFile(join(directory, 'r.json'), 'utf8'))
  assert.deepEqual(report.swarm, {
    n: 4,
    f: 1,
    rule: 'lenient>clamp',
    modelRule: 'trmean',
    protocol: 'local-steps',
    steps: 4,
    model: 'mlp',
  })
  assert.equal(report.peers.length, 4)
  assert.equal(new Set(report.peers.map(({ pid }) => pid)).size, 4)
  assert.equal(new Set(report.peers.map(({ peer }) => peer)).size, 4)
  assert.deepEqual(
    report.peers.map(({ attack }) => attack),
    [null, null, null, 'sign-flip:scale=3'],
  )
  for (const { honest, attack, accuracy, steps, bytesIn, bytesOut, rssBytes } of report.peers) {
    assert.equal(honest, attack === null)
    assert.ok(honest ? Number(accuracy) > 0.5 : accuracy === null, `accuracy ${accuracy}`)
    assert.equal(steps, 4)
    // Each peer sends an update of 41,063 bytes a step, and receives three.
    assert.ok(bytesOut > 4 * 41_063, `${bytesOut} bytes out`)
    assert.ok(bytesIn > 4 * 3 * 41_063, `${bytesIn} bytes in`)
    assert.ok(rssBytes > 0)
  }
  assert.ok(report.spread !== null && report.spread < 0.01, `the models differ by ${report.spread}`)
  assert.match(demo.output, /^1 of 4 members attacked \(sign-flip:scale=3\); .*\.$/m)
  assert.match(demo.output, /^Member 4 forged .*\n {2}(?:Caught|Not caught): /m)
  assert.match(demo.output, /^ {2}Attack sign-flip: sends .*\n {2}Rule lenient>clamp: discounts /m)
  assert.match(demo.output, /^Next, try plain averaging:\n.* demo --rule average /m)
  assert.deepEqual(await left(), before)
})
