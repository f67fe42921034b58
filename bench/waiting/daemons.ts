/**
 * Eight daemons with the settings of `medoid init`, whose scripts take time in proportion to their sizes, give or take a
 * fifth. Exits with 1 unless every member trains in every round, and all members count it. Needs a build.
 *
 *     npx node bench/waiting/daemons.ts [--seconds 30] [--rounds 10] [--seeds 3] [--set SETTING=VALUE]
 *
 * `--seconds` is the round of the largest site.
 */
import { execFile } from 'node:child_process'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { parseArgs, promisify } from 'node:util'
import type { DaemonReport } from '../../src/results/status/status.ts'
import { alignColumns } from '../../src/util/format.ts'

const sizes = [17_834, 5200, 3900, 2800, 2100, 1500, 900, 190]
const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '30' },
    rounds: { type: 'string', default: '10' },
    seeds: { type: 'string', default: '3' },
    set: { type: 'string', multiple: true, default: [] },
  },
})
const bin = join(import.meta.dirname, '../../bin/medoid.js')
const script = `${process.env.PYTHON ?? 'python3'} '${join(import.meta.dirname, 'train.py')}'`
const rounds = Number(values.rounds)

async function addressIn(output: Readable): Promise<string> {
  for await (const line of createInterface({ input: output }))
    if (line.startsWith('listen ')) return line.slice('listen '.length).trim()
  throw new Error('the founder has ended')
}

/** Returns each site's report, and the number of rounds that its script has trained; 0 without a final model. */
async function run(seed: number, cwd: string, signal: AbortSignal) {
  const medoid = (...args: string[]) =>
    promisify(execFile)(process.execPath, [bin, ...args], { cwd, signal, maxBuffer: 2 ** 28 })
  const up = (i: number, ...origin: string[]) =>
    medoid(
      ...['up', ...origin, '--data', `${i}`, '--report', `${i}.json`, '--no-page', '--threads', '1'],
      ...['--listen', '/ip4/127.0.0.1/tcp/0'],
      ...['--trainer', `${script} ${sizes[i]} ${Number(values.seconds) / Math.max(...sizes)} ${seed}-${i}`],
    )
  const first = (3 * (seed - 1)) % sizes.length
  const settings = ['n=8', 'f=2', `seed=${seed}`, `training.steps=${rounds}`, ...values.set]
  await medoid('init', 'swarm.yaml', '--data', `${first}`, ...settings.flatMap((text) => ['--set', text]))
  const founder = up(first, '--swarm', 'swarm.yaml')
  const output = founder.child.stdout as Readable
  const address = await addressIn(output)
  output.resume()
  await Promise.all(sizes.map((_, i) => (i === first ? founder : up(i, '--join', address))))
  return Promise.all(
    sizes.map(async (_, i) => ({
      report: JSON.parse(await readFile(join(cwd, `${i}.json`), 'utf8')) as DaemonReport,
      trained: Number(await readFile(join(cwd, `${i}`, 'trained'), 'utf8').catch(() => 0)),
    })),
  )
}

async function rowOf(seed: number): Promise<string[]> {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-waiting-'))
  const end = new AbortController()
  const sites = await run(seed, directory, end.signal).finally(() => {
    end.abort()
    return rm(directory, { recursive: true, force: true, maxRetries: 5 })
  })
  const seen = sites.flatMap(({ report }) => report.members)
  const missed = Math.max(...seen.map(({ missed }) => missed))
  for (const [i, { report }] of sites.entries()) {
    const say = (text: string) => console.log(`seed ${seed}, site of ${sizes[i]}: ${text}`)
    for (const { message } of report.warnings ?? []) say(message)
    for (const { size, missedBy, history } of report.members)
      if (missedBy) say(`missed the site of ${size}: ${JSON.stringify(missedBy)} ${history?.recent}`)
  }
  const stepMs = sites[0]?.report.stepMs ?? []
  if (missed > 0 || sites.some(({ trained }) => trained !== rounds)) process.exitCode = 1
  return [
    ...[`${seed}`, sites.map(({ trained }) => trained).join(' '), `${missed}`],
    `${Math.max(...seen.map(({ history }) => history?.ignored ?? 0))}`,
    `${sites.flatMap(({ report }) => report.warnings ?? []).length}`,
    `${(stepMs.reduce((sum, ms) => sum + ms, 0) / stepMs.length / 1000).toFixed(1)} s`,
  ]
}

// The scripts sleep, so the swarms can run side by side.
const rows = await Promise.all(Array.from({ length: Number(values.seeds) }, (_, i) => rowOf(i + 1)))
const titles = [
  'seed',
  'rounds trained, by site',
  'missed, as any member counts',
  'ignored',
  'warnings',
  'a round',
]
console.log(alignColumns([titles, ...rows]).join('\n'))
