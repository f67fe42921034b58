/** Where the scripts of simulations and rehearsals work, and what the user is told about their files. */

import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { readJournal } from '../../../src/lab/results.ts'
import { quoteWord } from '../../../src/util/shell-command.ts'
import { MedoidProcess, temporaryDirectory } from './daemons.ts'

const trainer = [process.execPath, join(import.meta.dirname, 'caching-site.mjs')].map(quoteWord).join(' ')
const datasets = ['a', 'b']

async function makeProject(fields: object = {}) {
  const directory = await temporaryDirectory()
  const at = (path: string) => join(directory, path)
  for (const site of datasets) {
    await mkdir(at(site))
    await writeFile(at(`${site}/rows`), site)
  }
  const swarm = { n: 2, f: 0, training: { steps: 2 } }
  await writeFile(
    at('s.yaml'),
    JSON.stringify({ name: 's', trainer, task: { datasets }, ...swarm, ...fields }),
  )

  const simulate = () => new MedoidProcess(directory, 'simulate', 's.yaml', '--out=out', '--no-page')
  return { directory, at, simulate }
}

test('each simulated member has a cache of its own, and none writes into the project', async () => {
  const { at, simulate } = await makeProject()

  assert.doesNotMatch(await simulate().succeeds(), /have changed/)

  const lines = [...(await readJournal(at('out/runs.jsonl'))).values()]
  assert.deepEqual(
    lines.map(({ result }) => result?.final?.metrics?.own),
    [1],
  )
  assert.ok(!existsSync(at('prepared')) && !existsSync(at('model')))
})

test('a cache in the data set is named and repeats no run, but new data do', async () => {
  const { at, simulate } = await makeProject({ config: { cache: 'DATA/cache' } })

  assert.match(await simulate().succeeds(), /have changed: a\/cache, b\/cache\. /)
  assert.match(await simulate().succeeds(), /already have results.*count as caches.*a\/cache and 1 more/s)

  await writeFile(at('a/more-rows'), 'c')
  assert.match(await simulate().succeeds(), /1 run is repeated/)
})

test('a simulated script that fails at its end gets no advice for daemons', async () => {
  const sweep = (await makeProject({ config: { model: 'missing/model' } })).simulate()

  assert.equal(await sweep.ended(), 1)
  assert.match(sweep.output, /MODEL_TRAINER_BAD_END.*simulate again/)
  assert.doesNotMatch(sweep.output, /Start the member again/)
})

async function rehearse(directory: string, ...flags: string[]): Promise<string> {
  const medoid = (...words: string[]) => new MedoidProcess(directory, ...words).succeeds()
  await medoid('init', 'swarm.yaml', '--script', '--set=n=2', '--set=f=0', '--set=training.steps=2')
  const inputs = ['--swarm=swarm.yaml', `--trainer=${trainer}`, '--dataset=a', '--dataset=b']
  return medoid('rehearse', ...inputs, '--no-page', '--report=report.json', ...flags)
}

test("each rehearsed member has a cache of its own, and the user's results stay", async () => {
  const { directory, at } = await makeProject()
  await writeFile(at('model'), 'a real result')

  const output = await rehearse(directory)

  assert.match(output, /files that they save there are not kept/)
  assert.doesNotMatch(output, /have changed/)
  const { peers } = JSON.parse(await readFile(at('report.json'), 'utf8'))
  assert.deepEqual(
    peers.map(({ metrics }: { metrics: { own: number } }) => metrics.own),
    [1, 1],
  )
  assert.ok(!existsSync(at('prepared')))
  assert.equal(await readFile(at('model'), 'utf8'), 'a real result')
})

test("a rehearsal's baseline finds no file of the swarm's run", async () => {
  const { directory } = await makeProject()

  const output = await rehearse(directory, '--baseline', '--set=config.refusesModel=true')

  assert.match(output, /now trains alone/)
  assert.doesNotMatch(output, /no verdict/)
})

test('a cache in a rehearsal or a simulation has the common statistics', async () => {
  const { directory, at, simulate } = await makeProject({ config: { scales: true } })

  await rehearse(directory, '--set=config.scales=true')
  const { peers } = JSON.parse(await readFile(at('report.json'), 'utf8'))
  for (const { metrics } of peers) assert.equal(metrics.own, 1)

  await simulate().succeeds()
  const [line] = (await readJournal(at('out/runs.jsonl'))).values()
  assert.equal(line?.result?.final?.metrics?.own, 1)
})
