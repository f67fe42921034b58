/** Scripts that cache their data at a start whose partition or statistics are provisional. */
import assert from 'node:assert/strict'
import { existsSync, globSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import type { DaemonStatus } from '../../../src/status/status.ts'
import { onLoopback } from '../../harness/medoid-process.ts'
import { initScriptFile, MedoidProcess, readReport, temporaryDirectory, waitForStatus } from './daemons.ts'

/** It keeps its prepared data in the folder of its first argument, and waits in its loop until `go` exists. */
const script = `import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import * as medoid from '${new URL('../../../src/client.ts', import.meta.url)}'
const [place, scales] = process.argv.slice(2)
const rows = Array.from({ length: 20 }, (_, i) => [100 + (i % 2)])
const mean = scales ? (await medoid.commonStatistics(rows, ['x'])).mean[0] : 0
const cache = place + '/cache'
if (!existsSync(cache)) {
  mkdirSync(cache)
  writeFileSync(cache + '/prepared.json', JSON.stringify({ partition: medoid.partition, mean }))
}
const model = { w: new Float32Array(1) }
const swarm = await medoid.join(model)
while (await swarm.receive()) {
  writeFileSync(medoid.stateDirectory + '/used.json', readFileSync(cache + '/prepared.json'))
  while (!existsSync(import.meta.dirname + '/go')) await setTimeout(20)
  model.w[0] += 1
  await swarm.send({ samples: 20 })
}`

/** Starts an open swarm of three, whose members have working directories of their own. */
async function startMembers(scriptArguments: string) {
  const directory = await temporaryDirectory()
  await writeFile(join(directory, 'train.mjs'), script)
  await initScriptFile(join(directory, 'swarm.yaml'), 'n=3', 'f=0', 'training.steps=2')

  const sites = await Promise.all([1, 2, 3].map(temporaryDirectory))
  const data = sites.map((site) => join(site, 'state'))
  const trainer = `'${process.execPath}' '${join(directory, 'train.mjs')}' ${scriptArguments}`
  const options = ['--data', 'state', '--report', 'state/report.json', '--trainer', trainer, ...onLoopback]
  for (const state of data) {
    await mkdir(state)
    await writeFile(join(state, 'input.txt'), 'of the operator')
  }

  const [first = '', ...others] = sites
  const founder = new MedoidProcess(first, 'up', '--swarm', join(directory, 'swarm.yaml'), ...options)
  const invitation = await founder.invitation()
  const peers = [founder, ...others.map((site) => new MedoidProcess(site, 'up', ...invitation, ...options))]
  return {
    directory,
    data,
    async finish() {
      await writeFile(join(directory, 'go'), '')
      await Promise.all(peers.map((peer) => peer.succeeds()))
      const read = async (state: string) => JSON.parse(await readFile(join(state, 'used.json'), 'utf8'))
      return { used: await Promise.all(data.map(read)), reports: await Promise.all(data.map(readReport)) }
    },
  }
}

const provisionalWarnings = ({ warnings = [] }: Pick<DaemonStatus, 'warnings'>) =>
  warnings.filter(({ code }) => code === 'MODEL_TRAINER_PROVISIONAL_FILES')

test('each member trains on the partition that medoid members shows, and on the common statistics', async () => {
  const { directory, data, finish } = await startMembers('"$MEDOID_STATE" scales')
  const [founder = ''] = data
  await waitForStatus(founder, ({ phase }) => phase === 'learning')
  const list = await new MedoidProcess(directory, 'members', '--data', founder).succeeds()
  const { used, reports } = await finish()

  assert.deepEqual(used.map(({ partition }) => partition).sort(), [1, 2, 3])
  // Every site has the values 100 and 101. The placeholder is 0.
  assert.deepEqual(
    used.map(({ mean }) => mean),
    [100.5, 100.5, 100.5],
  )
  for (const [i, { peer }] of reports.entries())
    assert.match(list, new RegExp(`${peer} .* partition ${used[i].partition} `))
  assert.deepEqual(reports.flatMap(provisionalWarnings), [])
  assert.ok(data.every((state) => existsSync(join(state, 'input.txt'))))
  assert.equal(globSync('medoid-first-start-*/cache/prepared.json', { cwd: founder }).length, 1)
})

test('a cache of a guessed partition in the working directory gets a warning', async () => {
  const { used, reports } = await (await startMembers('.')).finish()
  const warned = reports.flatMap(provisionalWarnings)

  // The guess is right for one of the two joiners.
  assert.deepEqual(
    used.map(({ partition }) => partition),
    [1, 2, 2],
  )
  assert.equal(warned.length, 1)
  assert.match(warned[0]?.message ?? '', /guessed number and partition: cache\/prepared.json/)
})

test('doctor warns of a cache that its trial has left in the working directory, unless the number is known', async () => {
  const directory = await temporaryDirectory()
  await writeFile(join(directory, 'train.mjs'), script)
  await writeFile(join(directory, 'go'), '')
  await initScriptFile(join(directory, 'swarm.yaml'), 'n=3', 'f=0')
  const trainer = `'${process.execPath}' '${join(directory, 'train.mjs')}' .`
  const options = ['--data', 'state', '--trainer', trainer, ...onLoopback]
  const origin = ['--swarm', join(directory, 'swarm.yaml')]
  const founder = new MedoidProcess(await temporaryDirectory(), 'up', ...origin, ...options)
  const doctor = async (...origin: readonly string[]) =>
    new MedoidProcess(await temporaryDirectory(), 'doctor', ...origin, ...options).succeeds()

  const ofJoiner = await doctor(...(await founder.invitation()))
  assert.match(ofJoiner.replace(/\s+/g, ' '), /guessed number and partition: cache\/prepared.json/)
  assert.doesNotMatch(await doctor(...origin), /MODEL_TRAINER_PROVISIONAL_FILES/)
})

test('doctor warns a founder and a joiner of a cache that its trial has made with placeholder statistics', async () => {
  const directory = await temporaryDirectory()
  await writeFile(join(directory, 'train.mjs'), script)
  await writeFile(join(directory, 'go'), '')
  await initScriptFile(join(directory, 'swarm.yaml'), 'n=3', 'f=0')
  const trainer = `'${process.execPath}' '${join(directory, 'train.mjs')}' . scales`
  const options = ['--data', 'state', '--trainer', trainer, ...onLoopback]
  const origin = ['--swarm', join(directory, 'swarm.yaml')]
  const founder = new MedoidProcess(await temporaryDirectory(), 'up', ...origin, ...options)
  const doctor = async (...origin: readonly string[]) => {
    const output = await new MedoidProcess(
      await temporaryDirectory(),
      'doctor',
      ...origin,
      ...options,
    ).succeeds()
    return output.replace(/\s+/g, ' ')
  }

  assert.match(
    await doctor(...origin),
    /ran with placeholders for the common statistics: cache\/prepared.json/,
  )
  assert.match(
    await doctor(...(await founder.invitation())),
    /partition, and with placeholders for the common statistics: cache\/prepared.json/,
  )
})

test("doctor warns of a cache that its trial's round has made with this site's own statistics", async () => {
  const directory = await temporaryDirectory()
  const cachesInLoop = `import { writeFileSync } from 'node:fs'
import * as medoid from '${new URL('../../../src/client.ts', import.meta.url)}'
const { mean } = await medoid.commonStatistics(Array.from({ length: 20 }, (_, i) => [i]), ['x'])
const model = { w: new Float32Array(1) }
const swarm = await medoid.join(model)
while (await swarm.receive()) {
  writeFileSync('scaled.json', JSON.stringify(mean))
  model.w[0] += 1
  await swarm.send({ samples: 20 })
}`
  await writeFile(join(directory, 'train.mjs'), cachesInLoop)
  await initScriptFile(join(directory, 'swarm.yaml'), 'n=3', 'f=0')
  const options = ['--swarm', 'swarm.yaml', '--trainer', `'${process.execPath}' train.mjs`, ...onLoopback]

  const output = await new MedoidProcess(directory, 'doctor', ...options).succeeds()
  assert.match(output.replace(/\s+/g, ' '), /statistics: scaled.json\./)
})
