/**
 * The CPU time and memory of `medoid simulate` beside those of its scripts, on Linux:
 *
 *     npm run build && npx node bench/simulation/cost.ts [--python python3] [--rounds 12]
 *
 * The swarms have the settings of `medoid init --script`, apart from the number of rounds. All members do the same work,
 * so one script runs alone, and its time counts n times. medoid's CPU time includes its start.
 */
import { execFileSync } from 'node:child_process'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { parse } from 'yaml'
import { quoteWord } from '../../src/util/shell-command.ts'
import { measureProcesses, type ProcessUsage } from './process-usage.ts'

const option = (value: string) => ({ type: 'string', default: value }) as const
const { values } = parseArgs({ options: { python: option('python3'), rounds: option('12') } })
const rounds = Number(values.rounds)

const root = join(import.meta.dirname, '../..')
const cli = join(root, 'dist/cli.js')
const script = join(import.meta.dirname, 'train.py')
const env = { ...process.env, OMP_NUM_THREADS: '1', PYTHONPATH: join(root, 'python') }

const total = (usages: readonly ProcessUsage[], figure: 'cpuSeconds' | 'peakMB') =>
  usages.reduce((sum, usage) => sum + usage[figure], 0)

async function measureSimulation(flags: readonly string[], aloneSeconds: number, cwd: string): Promise<void> {
  const init = ['init', 'swarm.yaml', '--script', ...flags, `--set=training.steps=${rounds}`]
  execFileSync(process.execPath, [cli, ...init], { cwd })
  const { n } = parse(await readFile(join(cwd, 'swarm.yaml'), 'utf8'))
  const trainer = [values.python, script].map(quoteWord).join(' ')
  await writeFile(join(cwd, 'scenario.yaml'), JSON.stringify({ name: 'cost', swarm: 'swarm.yaml', trainer }))

  const simulate = [cli, 'simulate', 'scenario.yaml', '--no-page', '--out=out']
  const all = await measureProcesses(process.execPath, simulate, { cwd, env })

  // The command starts a process for the run, which starts the scripts.
  const own = all.filter(({ depth }) => depth < 2)
  const [seconds, ownSeconds] = [total(all, 'cpuSeconds'), total(own, 'cpuSeconds')]
  console.log(`init --script ${flags.join(' ')}: ${n} members, ${seconds.toFixed(1)} CPU s`)
  console.log(`  ${(seconds / (n * aloneSeconds)).toFixed(2)} times the scripts alone`)
  console.log(`  ${(seconds / (seconds - ownSeconds)).toFixed(2)} times the scripts within the simulation`)
  console.log(`  medoid: ${(ownSeconds / (n * rounds)).toFixed(2)} CPU s per member and round`)
  console.log(`  medoid: ${total(own, 'peakMB').toFixed(0)} MB, the sum of its processes' resident peaks`)

  const [command, run] = own
  const commonMB = Math.min(command?.codeMB ?? 0, run?.codeMB ?? 0)
  console.log(`  about ${commonMB.toFixed(0)} MB of that sum are Node's own code, counted a second time`)
}

const directory = await mkdtemp(join(tmpdir(), 'medoid-cost-'))
try {
  const aloneOptions = { cwd: directory, env: { ...env, MEDOID_ROUNDS: `${rounds}` } }
  const aloneSeconds = total(await measureProcesses(values.python, [script], aloneOptions), 'cpuSeconds')
  console.log(`one script alone: ${(aloneSeconds / rounds).toFixed(2)} CPU s per round, its start included`)

  for (const flags of [[], ['--learn=mda']])
    await measureSimulation(flags, aloneSeconds, await mkdtemp(join(directory, 'swarm-')))
} finally {
  await rm(directory, { recursive: true })
}
