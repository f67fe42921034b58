/**
 * Counts how often a site's mistake is found, and how often a sound site is warned. docs/FINDINGS.md names the data.
 *
 *     npx node bench/mistakes/mistakes.ts TASK PATH --out FILE [--seeds 11,12,13] [--only PATTERN] [--one-site]
 *
 * Each site makes each mistake in turn; with `--one-site`, the seed chooses one. FILE gets a line for each run, and runs
 * that it has already are skipped.
 */
import { appendFileSync, readFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { inTemporaryFolder } from '../real-data/run.ts'
import { type Found, findingsOf, type Run, type Task } from './swarm.ts'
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
    yield { name: `attacker: ${attack}`, seed, faulty: [], attacker: { site, attack, fit: 1 } }
  yield {
    name: 'attacker: covers an inversion',
    seed,
    mistake: 'inverted',
    faulty: [next, site],
    attacker: { site, fit: 0 },
  }
}

const lines = readFileSync(values.out, { encoding: 'utf8', flag: 'a+' }).split('\n').filter(Boolean)
const results = lines
  .map((line): { task: string; run: Run; found: Found[] } => JSON.parse(line))
  .filter((one) => one.task === name)
for (const run of values.seeds.split(',').flatMap((seed) => [...runsOf(task, Number(seed))])) {
  if (!run.name.match(values.only) || results.some((one) => JSON.stringify(one.run) === JSON.stringify(run)))
    continue
  const found = await inTemporaryFolder(async (folder) => findingsOf(await task.open(path, run, folder), run))
  results.push({ task: name, run, found })
  appendFileSync(values.out, `${JSON.stringify(results.at(-1))}\n`)
}
console.table(
  Array.from(
    Map.groupBy(results, ({ run }) => run.name),
    ([kind, some]) => {
      const count = (holds: (one: Found, run: Run) => boolean) =>
        some.filter(({ run, found }) => found.some((one) => holds(one, run))).length
      return {
        kind,
        runs: some.length,
        'site told': count(({ by, about }, { faulty }) => about === faulty[0] && by === about),
        'others told': count(
          ({ by, about }, { faulty, attacker }) => about === (faulty[0] ?? attacker?.site) && by !== about,
        ),
        'sound site named': count(
          ({ about }, { faulty, attacker }) => !faulty.includes(about) && about !== attacker?.site,
        ),
      }
    },
  ),
)
// This also closes the input of the Python process, which then ends.
process.exit()
