/**
 * Measures the time between the tiny runs of a study, and the memory of its supervisors.
 *
 *     npm run build && npx node bench/study.ts [--runs 50] [--sites 2]
 */
import { readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { runPaths } from '../src/study/study-directory.ts'
import { makeConfidentialDirectory } from '../src/util/temporary-directory.ts'
import { builtCli, type Medoid } from '../test/harness/medoid-process.ts'
import { realSites } from '../test/unit/study/real-sites.ts'

const { values } = parseArgs({
  options: { runs: { type: 'string', default: '50' }, sites: { type: 'string', default: '2' } },
})
const numbers = Array.from({ length: Number(values.runs) }, (_, i) => i + 1)
const places = Array.from({ length: Number(values.sites) }, (_, i) => i)

/** Makes a supervisor print its memory after a garbage collection, whenever it gets SIGWINCH. */
const probe = `let count = 0
process.on('SIGWINCH', () => {
  gc()
  console.log('memory', ++count, JSON.stringify(process.memoryUsage()))
})`
const nodeOptions = ['--expose-gc', '--import', `data:text/javascript,${encodeURIComponent(probe)}`]

async function memoryOf(supervisor: Medoid, sample: number): Promise<string> {
  supervisor.kill('SIGWINCH')
  const { heapUsed, rss } = JSON.parse(await supervisor.says(new RegExp(`^memory ${sample} (.*})`, 'm')))
  return `heap ${(heapUsed / 1e6).toFixed(1)} MB, resident ${(rss / 1e6).toFixed(0)} MB`
}

function summarise(times: readonly number[]): string {
  const sorted = times.toSorted((a, b) => a - b).map((ms) => (ms / 1000).toFixed(1))
  return `median ${sorted[sorted.length >> 1]} s, at most ${sorted.at(-1)} s`
}

await using root = await makeConfidentialDirectory('medoid-bench-')
const settings = [
  '--set',
  'training.steps=1',
  '--set',
  `study.runs=${values.runs}`,
  '--vary',
  `config.step=[${numbers}]`,
]
await using sites = await realSites(root.path, places.length, settings, { cli: builtCli, nodeOptions })
const supervisors = await Promise.all(places.map((site) => sites.up(site)))
await sites.medoid(0, 'study', 'add', '--set', `config.step=[${numbers}]`).succeeds()

/** Returns the time of the last site. */
async function latest(number: number, timeOf: (paths: ReturnType<typeof runPaths>) => Promise<number>) {
  return Math.max(...(await Promise.all(places.map((site) => timeOf(runPaths(sites.data(site), number))))))
}

const runsPerSample = 10
const untilStart: number[] = []
const untilTraining: number[] = []
for (const number of numbers) {
  const runs = await Promise.all(places.map((site) => sites.endOf(site, number)))
  for (const { state, cause } of runs)
    if (state !== 'finished') throw new Error(`run ${number} ${state}: ${cause}`)
  if (number === 1) continue
  const endedAt = await latest(number - 1, async ({ report }) => (await stat(report)).mtimeMs)
  const trainedAt = await latest(number, async ({ work }) => {
    const [first = ''] = (await readFile(join(work, 'events'), 'utf8')).split('\n')
    return JSON.parse(first).time
  })
  untilStart.push(Math.max(...runs.map(({ startedAt = Number.NaN }) => startedAt)) - endedAt)
  untilTraining.push(trainedAt - endedAt)
  if (number % runsPerSample !== 0) continue
  const memory = await Promise.all(supervisors.map((one) => memoryOf(one, number / runsPerSample)))
  console.log(`after run ${number}, founder first: ${memory.join('; ')}`)
}
console.log(`from a run's last report until all sites have started the next: ${summarise(untilStart)}`)
console.log(`until all scripts are in its first round: ${summarise(untilTraining)}`)
