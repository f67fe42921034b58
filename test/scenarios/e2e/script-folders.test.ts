/** Where the scripts of simulations and rehearsals work, and what the user is told about their files. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { readJournal } from '../../../src/research/results.ts'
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

test('a simulation names the cache that members share, and member-copies gives each its own', async () => {
  const { at, simulate } = await makeProject({ workdir: ['copy', 'member-copies'] })

  const output = await simulate().succeeds()

  assert.match(output, /warning: arm 1: .* all members share: prepared\. .*workdir: member-copies/)
  assert.doesNotMatch(output, /arms? (?:1, )?2: |have changed/)
  const lines = [...(await readJournal(at('out/runs.jsonl'))).values()]
  const shares = lines.map(({ result }) => [result?.arm, result?.final?.metrics?.own])
  assert.deepEqual(Object.fromEntries(shares), { 1: 0.5, 2: 1 })
  assert.ok(!existsSync(at('prepared')) && !existsSync(at('model')))
})

test('with workdir original, the scripts save into the project', async () => {
  const { at, simulate } = await makeProject({ workdir: 'original' })

  assert.match(await simulate().succeeds(), /can overwrite your files.*all members share: prepared\. /s)
  assert.equal(await readFile(at('model'), 'utf8'), 'trained')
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

test('a rehearsal names the cache that members share, and member-copies gives each its own', async () => {
  const { directory, at } = await makeProject()
  const medoid = (...words: string[]) => new MedoidProcess(directory, ...words).succeeds()
  await medoid('init', 'swarm.yaml', '--script', '--set=n=2', '--set=f=0', '--set=training.steps=2')
  const rehearse = async (...flags: string[]) => {
    const inputs = ['--swarm=swarm.yaml', `--trainer=${trainer}`, '--dataset=a', '--dataset=b']
    const output = await medoid('rehearse', ...inputs, '--no-page', '--report=report.json', ...flags)
    const { peers } = JSON.parse(await readFile(at('report.json'), 'utf8'))
    return { output, own: peers.map(({ metrics }: { metrics: { own: number } }) => metrics.own).sort() }
  }

  const apart = await rehearse('--workdir=member-copies')
  assert.deepEqual(apart.own, [1, 1])
  assert.doesNotMatch(apart.output, /all members share|have changed/)
  assert.ok(!existsSync(at('prepared')))

  const together = await rehearse()
  assert.deepEqual(together.own, [0, 1])
  assert.match(together.output, /all members share: prepared\. .*--workdir member-copies/)
})
