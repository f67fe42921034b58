/**
 * Counts how often a site's mistake is found, and how often a sound site is warned. docs/FINDINGS.md names the data.
 *
 *     npx node bench/mistakes/mistakes.ts TASK PATH --out FILE [--seeds 11,12,13] [--only PATTERN] [--one-site]
 *
 * Each site makes each mistake in turn; with `--one-site`, the seed chooses one. FILE gets a line for each run. Runs
 * that it has already are only judged again, with the present thresholds.
 */
import { appendFileSync, readFileSync } from 'node:fs'
import { isDeepStrictEqual, parseArgs } from 'node:util'
import { inTemporaryFolder } from '../real-data/run.ts'
import { printRates } from './rates.ts'
import { type Run, type Task, type Trace, traceOf } from './swarm.ts'
import { biopsies, digits, hospitals } from './tables.ts'
import { vessels } from './vessels.ts'

const { values, positionals } = parseArgs({
  options: {
    out: { type: 'string' },
    seeds: { type: 'string', default: '11,12,13' },
    only: { type: 'string', default: '' },
    'one-site': { type: 'boolean', default: false },
  },
  allowPositionals: true,
})
const tasks: Record<string, Task> = { hospitals, vessels, digits, biopsies }
const [name = '', path] = positionals
const task = tasks[name]
if (!task || !path || !values.out)
  throw new Error(`Pass one of ${Object.keys(tasks)}, its path, and --out FILE.`)

function* runsOf(task: Task, seed: number): Generator<Run> {
  yield { name: 'honest', seed, faulty: [] }
  if (task !== vessels) yield { name: 'honest, as scripts', seed, faulty: [] }
  for (const [i, mistake] of task.mistakes.entries())
    for (let site = 0; site < task.sites; site++)
      if (!values['one-site'] || site === (seed + i) % task.sites)
        yield { name: mistake, seed, mistake, faulty: [site] }
  const [site, next] = [seed % task.sites, (seed + 1) % task.sites]
  for (const attack of ['sign-flip', 'alie'])
    yield { name: `attacker: ${attack}`, seed, faulty: [], attacker: { site, attack } }
  yield {
    name: 'attacker: covers an inversion',
    seed,
    mistake: 'inverted',
    faulty: [next, site],
    attacker: { site },
  }
}

const lines = readFileSync(values.out, { encoding: 'utf8', flag: 'a+' }).split('\n').filter(Boolean)
const traces = lines.map((line): Trace & { task: string } =>
  JSON.parse(line, (_, value) => value ?? Number.NaN),
)
for (const run of values.seeds.split(',').flatMap((seed) => [...runsOf(task, Number(seed))])) {
  const isDone = traces.some((one) => one.task === name && isDeepStrictEqual(one.run, run))
  if (isDone || !run.name.match(values.only)) continue
  const trace = await inTemporaryFolder(async (folder) => traceOf(await task.open(path, run, folder), run))
  traces.push({ task: name, ...trace })
  const line = JSON.stringify(traces.at(-1), (_, value) => (value instanceof Float32Array ? [] : value))
  appendFileSync(values.out, `${line}\n`)
}
printRates(traces.filter((one) => one.task === name))
// This also closes the input of the Python process, which then ends.
process.exit()
