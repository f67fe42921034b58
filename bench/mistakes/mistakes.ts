/**
 * Counts how often a site's mistake is found, and how often a sound site is warned. README.md has the results.
 *
 *     npx node bench/mistakes/mistakes.ts TASK PATH... --out FILE [--seeds 11,12,13] [--only PATTERN] [--one-site]
 *
 * Each site makes each mistake in turn; with `--one-site`, the seed chooses one. FILE gets a line for each run. Runs
 * that it has already are only judged again, with the present thresholds.
 *
 * The daemon's protocol, rule and findings run in the simulator, and a built-in model stands in for a script with
 * labels. Each honest split runs twice, with balanced and with uniform batches, so those runs are not independent.
 *
 * PATH is the folder of the data for `hospitals`, and CSV files for `specialist` and `strata`. Both of these ran on
 * twelve tables from the GitHub repository jbrownlee/Datasets (d20fcb6). The thresholds were tuned on
 * pima-indians-diabetes, haberman, new-thyroid, ecoli, winequality-white and mammography, with seed 11, and with 12 and
 * 13 for further honest runs. The held-out tables, with seed 21, are glass, wheat-seeds, banknote_authentication,
 * ionosphere, phoneme and wine.
 */
import { appendFileSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { isDeepStrictEqual, parseArgs } from 'node:util'
import { inTemporaryFolder } from '../real-data/run.ts'
import { printRates } from './rates.ts'
import { type Run, type Task, type Trace, traceOf } from './swarm.ts'
import { biopsies, digits, hospitals, specialist, strata } from './tables.ts'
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
const tasks: Record<string, Task> = { hospitals, vessels, digits, biopsies, specialist, strata }
const [name = '', ...paths] = positionals
const task = tasks[name]
if (!task || paths.length === 0 || !values.out)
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
const traces = lines.map((line): Trace & { task: string; data: string } =>
  JSON.parse(line, (_, value) => value ?? Number.NaN),
)
const runs = values.seeds.split(',').flatMap((seed) => [...runsOf(task, Number(seed))])
const tracesOf = (path: string) => traces.filter((one) => one.task === name && one.data === basename(path))
for (const run of runs.filter((one) => one.name.match(values.only))) {
  for (const path of paths) {
    if (tracesOf(path).some((one) => isDeepStrictEqual(one.run, run))) continue
    const trace = await inTemporaryFolder(async (folder) => traceOf(await task.open(path, run, folder), run))
    traces.push({ task: name, data: basename(path), ...trace })
    const line = JSON.stringify(traces.at(-1), (_, value) => (value instanceof Float32Array ? [] : value))
    appendFileSync(values.out, `${line}\n`)
  }
}
printRates(paths.flatMap(tracesOf))
// This also closes the input of the Python process, which then ends.
process.exit()
