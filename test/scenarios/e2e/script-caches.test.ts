/** Scripts that cache their prepared data, while their partition or the common statistics are not yet known. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { killAll, onLoopback } from '../../harness/medoid-process.ts'
import { initScriptFile, MedoidProcess, readReport, temporaryDirectory, waitForStatus } from './daemons.ts'

/** It keeps its prepared data in the folder of its first argument, and waits in its loop until `go` exists. */
const script = `import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import * as medoid from '${new URL('../../../src/client.ts', import.meta.url)}'
const [place, scales] = process.argv.slice(2)
appendFileSync(import.meta.dirname + '/starts', medoid.member + '/' + medoid.members + '\\n')
const rows = Array.from({ length: 20 }, (_, i) => [100 + (i % 2)])
const mean = scales ? (await medoid.commonStatistics(rows, ['x'])).mean[0] : 0
const cache = place + '/cache-' + medoid.name
if (!existsSync(cache)) writeFileSync(cache, JSON.stringify({ partition: medoid.partition, mean }))
const model = { w: new Float32Array(1) }
const swarm = await medoid.join(model)
while (await swarm.receive()) {
  writeFileSync(medoid.stateDirectory + '/used.json', readFileSync(cache))
  while (!existsSync(import.meta.dirname + '/go')) await setTimeout(20)
  model.w[0] += 1
  await swarm.send({ samples: 20 })
}`

/** The script lies outside the members' working directories. @param argumentsIn returns its arguments */
async function prepareSwarm(argumentsIn: (directory: string) => string, ...settings: readonly string[]) {
  const directory = await temporaryDirectory()
  await writeFile(join(directory, 'train.mjs'), script)
  await initScriptFile(join(directory, 'swarm.yaml'), 'n=3', 'f=0', 'training.steps=2', ...settings)
  const trainer = `'${process.execPath}' '${join(directory, 'train.mjs')}' ${argumentsIn(directory)}`
  return {
    directory,
    origin: ['--swarm', join(directory, 'swarm.yaml')],
    options: ['--data', 'state', '--trainer', trainer, ...onLoopback],
  }
}

/** Starts an open swarm, whose members have working directories of their own. */
async function startMembers(argumentsIn: (directory: string) => string, n = 3, f = 0) {
  const { directory, origin, options } = await prepareSwarm(argumentsIn, `n=${n}`, `f=${f}`)
  const sites = await Promise.all(Array.from({ length: n }, () => temporaryDirectory()))
  const data = sites.map((site) => join(site, 'state'))
  for (const state of data) await mkdir(state)

  const [first = '', ...others] = sites
  const up = (site: string, words: readonly string[]) =>
    new MedoidProcess(site, 'up', ...words, ...options, '--report', 'state/report.json')
  const founder = up(first, origin)
  const invitation = await founder.invitation()
  const peers = [founder, ...others.map((site) => up(site, invitation))]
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

for (const place of ['"$MEDOID_STATE"', '.', 'SCRIPTS'])
  test(`a cache in ${place} has the partition that medoid members shows, and the common statistics`, async () => {
    const { directory, data, finish } = await startMembers(
      (scripts) => `${place.replace('SCRIPTS', `'${scripts}'`)} scales`,
    )
    const [founder = ''] = data
    await waitForStatus(founder, ({ phase }) => phase === 'learning')
    const list = await new MedoidProcess(directory, 'members', '--data', founder).succeeds()
    const { used, reports } = await finish()

    assert.deepEqual(used.map(({ partition }) => partition).sort(), [1, 2, 3])
    // Every site has the values 100 and 101.
    assert.deepEqual(
      used.map(({ mean }) => mean),
      [100.5, 100.5, 100.5],
    )
    for (const [i, { peer }] of reports.entries())
      assert.match(list, new RegExp(`${peer} .* partition ${used[i].partition} `))
  })

test('each script starts once, with its own number, so a cache by an absolute path is right', async () => {
  const { directory, finish } = await startMembers((directory) => `'${directory}'`, 5, 1)
  const { used, reports } = await finish()

  assert.deepEqual(used.map(({ partition }) => partition).sort(), [1, 2, 3, 4, 5])
  assert.equal(
    (await readFile(join(directory, 'starts'), 'utf8')).trim().split('\n').sort().join(),
    '1/5,2/5,3/5,4/5,5/5',
  )
  for (const { scriptFunctions } of reports) assert.deepEqual(scriptFunctions, [])
})

test("doctor refuses a cache of the member's own statistics by an absolute path", async () => {
  const { directory, origin, options } = await prepareSwarm((directory) => `'${directory}' scales`)
  const refused = new MedoidProcess(await temporaryDirectory(), 'doctor', ...origin, ...options)
  assert.notEqual(await refused.ended(), 0)
  assert.match(refused.output + refused.errors, /CLIENT_LEFT_COPY/)
  assert.deepEqual((await readdir(directory)).sort(), ['starts', 'swarm.yaml', 'train.mjs'])
})

test("doctor's trial leaves no cache in the working directory", async () => {
  const { directory, origin, options } = await prepareSwarm(() => '. scales')
  await writeFile(join(directory, 'go'), '')
  const site = await temporaryDirectory()

  assert.match(await new MedoidProcess(site, 'doctor', ...origin, ...options).succeeds(), /a round takes/)
  assert.deepEqual(await readdir(site), [])
})

for (const scales of ['', 'scales'])
  test(`doctor guesses no number for a joiner${scales && ' that asks for statistics'}`, async () => {
    const { directory, origin, options } = await prepareSwarm(() => `. ${scales}`)
    await writeFile(join(directory, 'go'), '')
    const founder = new MedoidProcess(await temporaryDirectory(), 'up', ...origin, ...options)
    const invitation = await founder.invitation()
    await writeFile(join(directory, 'starts'), '')

    const output = await new MedoidProcess(
      await temporaryDirectory(),
      'doctor',
      ...invitation,
      ...options,
    ).succeeds()
    assert.match(output, /as the only member.*MEDOID_MEMBER.*a round takes/s)
    assert.match(await readFile(join(directory, 'starts'), 'utf8'), /^(1\/1\n)+$/)
    await killAll([founder])
  })

test('the provisional cache of an earlier release is refused, and stays', async () => {
  const { origin, options } = await prepareSwarm(() => '.')
  const site = await temporaryDirectory()
  await mkdir(join(site, 'state'))
  await writeFile(join(site, 'state/cache'), 'of partition 2')
  const note = { member: 2, partition: 2, files: { cache: '14 0' }, folders: [], staying: {} }
  await writeFile(join(site, 'state/medoid-provisional.json'), JSON.stringify(note))

  const refused = new MedoidProcess(site, 'up', ...origin, ...options)
  assert.notEqual(await refused.ended(), 0)
  assert.match(refused.output + refused.errors, /MODEL_TRAINER_OLD_CACHE/)
  assert.ok(existsSync(join(site, 'state/cache')))
})
