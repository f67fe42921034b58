/** A script of `medoid/client` with facts and common statistics, and what medoid says about its user's mistakes. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { test } from 'node:test'
import { simulateSwarm } from '../../../src/lab.ts'
import { quoteWord } from '../../../src/util/shell-command.ts'
import { onLoopback } from '../../harness/medoid-process.ts'
import { initScriptFile, MedoidProcess, readReport, temporaryDirectory, waitForStatus } from './daemons.ts'

const trainer = [process.execPath, join(import.meta.dirname, 'table-site.mjs')].map(quoteWord).join(' ')

/** The means 2 and 4 are 1 from their median, and the median of the deviations 1 and 2 is 1.5. */
const common = { acc: 0.5, mean: 3, std: Math.fround(Math.hypot(1, 1.5)) }

async function project(n = 2) {
  const directory = await temporaryDirectory()
  await initScriptFile(join(directory, 'swarm.yaml'), `n=${n}`, 'f=0', 'training.steps=2')
  const medoid = (...words: string[]) => new MedoidProcess(directory, ...words)
  const up = (site: string, mistake: string, ...origin: string[]) => {
    const data = join(directory, site)
    const files = ['--data', data, '--report', join(data, 'report.json'), '--no-page']
    return medoid('up', ...origin, ...files, ...onLoopback, '--trainer', `${trainer} ${mistake}`)
  }
  return { directory, medoid, up }
}

test('daemons refuse another vocabulary by name, and scale columns alike', async () => {
  const { directory, up } = await project()
  const founder = up('a', 'none', '--swarm', 'swarm.yaml')
  const invitation = await founder.invitation()

  const misfit = up('b', 'vocabulary', ...invitation)
  assert.notEqual(await misfit.ended(), 0)
  assert.match(misfit.errors, /DAEMON_OTHER_FACT.* "vocabulary" \(here Set\(3\) \{ 'b', 'a', 'c' \}\)/)
  assert.match(misfit.errors, /only the beginning.*compare the whole values/)

  await up('b', 'none', ...invitation).succeeds()
  await founder.succeeds()
  for (const site of ['a', 'b']) {
    const { evaluation } = await readReport(join(directory, site))
    assert.deepEqual([evaluation?.accuracy, evaluation?.metrics], [0.5, common])
  }
})

test('a simulation does the same', async () => {
  const { directory } = await project()
  const simulate = (mistake: string) =>
    simulateSwarm(join(directory, 'swarm.yaml'), { trainer, config: { mistake } }, { directory })

  const { final } = (await simulate('none')).runs[0] ?? assert.fail()
  assert.deepEqual([final?.accuracy, final?.metrics], [0.5, common])
  await assert.rejects(simulate('vocabulary'), /peer 2.*DAEMON_OTHER_FACT.* "vocabulary"/s)
})

test('a simulation warns of members that differ in a fact which the founder does not state', async () => {
  const { directory, medoid } = await project(3)
  const scenario = { name: 'mine', swarm: 'swarm.yaml', trainer: `${trainer} unsigned-vocabulary` }
  await writeFile(join(directory, 's.yaml'), JSON.stringify(scenario))

  const output = await medoid('simulate', 's.yaml', '--no-page').succeeds()

  assert.match(output, /peer 2: .*DAEMON_OTHER_FACT.* that of peer 3 differ in the fact "vocabulary"/)
})

test('a sweep says once, before its first run has ended, that the script has no evaluate', async () => {
  const { directory, medoid } = await project(1)
  const scenario = { name: 'mine', swarm: 'swarm.yaml', trainer: `${trainer} no-evaluate`, seed: [1, 2] }
  await writeFile(join(directory, 'scenario.yaml'), JSON.stringify(scenario))

  const output = await medoid('simulate', 'scenario.yaml', '--no-page').succeeds()

  assert.match(output, /^warning: The script passes no evaluate.*^1 of 2 runs/ms)
  assert.equal(output.match(/Stop with Ctrl-C/g)?.length, 1)
})

test('the status names a script that keeps crashing, until it has been corrected', async () => {
  const { directory, medoid, up } = await project(1)
  const data = join(directory, 'a')
  const daemon = up('a', 'crash', '--swarm', 'swarm.yaml')
  await waitForStatus(data, ({ warnings = [] }) =>
    warnings.some(({ code }) => code.includes('KEEPS_FAILING')),
  )

  const status = await medoid('status', '--data', data).succeeds()
  assert.match(status, /^warning +MODEL_TRAINER_KEEPS_FAILING.*last could train.*no such column/m)
  assert.match(status, /^round .*the trainer keeps failing/m)

  await writeFile(join(directory, 'corrected'), '')
  await daemon.succeeds()
  assert.doesNotMatch(await medoid('status', '--data', data).succeeds(), /keeps.failing/i)
})

test("an empty --join, and the dashboard's address or port, each get their own message", async (t) => {
  const { medoid } = await project()
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.after(() => server.close())
  const { port } = server.address() as AddressInfo
  const peer = '12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA'

  const refusals = [
    [[], /The multiaddr is missing/],
    [[''], /PEER_BAD_ADDRESS.*it is empty/],
    [[`http://127.0.0.1:${port}/token/`], /PEER_BAD_ADDRESS.*such as the dashboard/],
  ] as const
  for (const [words, message] of refusals) {
    const daemon = medoid('up', '--join', ...words, ...onLoopback)
    assert.equal(await daemon.ended(), 2)
    assert.match(daemon.errors, message)
  }

  const address = `/ip4/127.0.0.1/tcp/${port}/p2p/${peer}`
  const doctor = medoid('doctor', '--join', address, ...onLoopback)
  await doctor.ended()
  assert.match(doctor.output.replace(/\s+/g, ' '), /no answer of libp2p.*dashboard/)
})
