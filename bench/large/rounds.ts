/**
 * What a round of robust local steps or LEARN costs a daemon, beside the floor and gloo. Real daemons run `medoid up` on loopback with the
 * settings of `medoid init`, and a script that costs almost nothing.
 *
 *     npm run bench:rounds -- [--parameters 10e6] [--members 4] [--rounds 5] [--python PATH] [--kill-after ROUND]
 *
 * `--learn median` or `--learn mda` is passed to `medoid init`, and selects LEARN.
 * `--python` names an interpreter with PyTorch, for gloo. `--kill-after` kills one daemon after this round, and starts it again.
 * `--clone` measures another built clone, `--set` changes a setting, `--profile` writes the daemons' profiles to a folder.
 * `--against CLONE` runs a swarm of that clone at the same time, so that both meet the same load, and prints the ratio of
 * their CPU times. `--warm-up` is the number of first rounds that are left out.
 * Exits with 1 unless all daemons finish with the same model and blame nobody.
 */
import { createHash } from 'node:crypto'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { predictCost } from '../../src/daemon/cost/predict-cost.ts'
import type { DaemonReport } from '../../src/results/status/status.ts'
import { resolveSwarm } from '../../src/settings/swarm-file/resolve-swarm.ts'
import { parseSwarmFile } from '../../src/settings/swarm-file/swarm-file.ts'
import { killAll, Medoid, onLoopback, setFlags } from '../../test/harness/medoid-process.ts'
import { measureFloor, measureGloo, measureLearnFloor } from './floor.ts'
import type { Sample } from './probe.ts'

const pathOf = (name: string) => fileURLToPath(new URL(name, import.meta.url))
const { values } = parseArgs({
  options: {
    parameters: { type: 'string', default: '10e6' },
    members: { type: 'string', default: '4' },
    rounds: { type: 'string', default: '5' },
    learn: { type: 'string' },
    python: { type: 'string' },
    'kill-after': { type: 'string' },
    clone: { type: 'string', default: pathOf('../..') },
    against: { type: 'string' },
    'warm-up': { type: 'string', default: '1' },
    set: { type: 'string', multiple: true, default: [] },
    profile: { type: 'string' },
  },
})
const [d, n, rounds] = [Number(values.parameters), Number(values.members), Number(values.rounds)]
const f = Math.floor((n - 1) / 3)
const warmUp = Number(values['warm-up'])
// Rounds in which a member may be away are left out. So is the last one in a comparison, because it is encoded differently.
const lastMeasured = Number(values['kill-after'] ?? (values.against === undefined ? rounds : rounds - 1))
/** The members from n on form the swarm of `--against`. */
const cliOf = (member: number) => resolve((member >= n && values.against) || values.clone, 'bin/medoid.js')
const directory = mkdtempSync(join(tmpdir(), 'medoid-bench-'))
const inside = (name: string) => join(directory, name)
const read = (name: string) => (existsSync(inside(name)) ? readFileSync(inside(name), 'utf8') : '')
const samplesOf = (member: number): Sample[] =>
  read(`${member}.samples`)
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line))

function startDaemon(member: number, origin: readonly string[]): Medoid {
  const profile = values.profile ? ['--cpu-prof', '--cpu-prof-dir', resolve(values.profile, `${member}`)] : []
  const trainer = `"${process.execPath}" "${pathOf('trainer.ts')}" ${d} ${member % n}`
  const up = ['up', ...origin, '--data', `${member}`, '--report', `${member}.json`, '--trainer', trainer]
  return new Medoid([...up, ...onLoopback, '--no-page'], {
    cli: cliOf(member),
    cwd: directory,
    nodeOptions: [...profile, '--import', inside('probe.mjs')],
    env: { ...process.env, PROBE_FILE: inside(`${member}.samples`), PROBE_ROUNDS: `${rounds}` },
  })
}

/** Runs the members `first` to `first + n - 1`. */
async function runSwarm(first: number): Promise<void> {
  const [file, last] = [`swarm-${first}.yaml`, first + n - 1]
  const protocol = values.learn === undefined ? [] : ['--script', '--learn', values.learn]
  const settings = [`n=${n}`, `f=${f}`, `training.steps=${rounds}`, ...values.set]
  await new Medoid(['init', file, '--data', `${first}`, ...protocol, ...setFlags(settings)], {
    cli: cliOf(first),
    cwd: directory,
  }).succeeds()
  const founder = startDaemon(first, ['--swarm', file])
  const joining = await founder.invitation()
  const daemons = [founder, ...Array.from({ length: n - 1 }, (_, i) => startDaemon(first + i + 1, joining))]
  if (values['kill-after'] !== undefined) {
    const isDue = () => samplesOf(last).some(({ step }) => step >= Number(values['kill-after']))
    while (!isDue() && !founder.hasEnded) await sleep(100)
    await killAll(daemons.splice(-1))
    daemons.push(startDaemon(last, joining))
  }
  await Promise.all(daemons.map((daemon) => daemon.succeeds()))
}

function figuresOf(member: number) {
  const samples = samplesOf(member)
  const report: DaemonReport = JSON.parse(read(`${member}.json`))
  const marks = samples.filter(({ event }) => event === 'round')
  const ends = marks.filter(({ step }) => step >= warmUp && step <= lastMeasured)
  const closing = marks.find(({ step }) => step === rounds)
  const [first, last, exit] = [ends[0], ends.at(-1), samples.at(-1)]
  const between = (key: 'cpu' | 'mainCpu' | 'seconds' | 'bytesIn' | 'step', from?: Sample, to?: Sample) =>
    from && to ? to[key] - from[key] : Number.NaN
  const each = (key: 'cpu' | 'mainCpu' | 'seconds') =>
    between(key, first, last) / between('step', first, last)
  const most = (key: keyof Sample) => Math.max(...samples.map((sample) => Number(sample[key])))
  const closed = samples.find(({ event }) => event === 'closed')
  const model = readFileSync(inside(`${member}/model.safetensors`))
  return {
    'round CPU s': each('cpu'),
    'main thread': each('mainCpu'),
    'round s': each('seconds'),
    'peak MB': most('peakBytes') / 1e6,
    'stall s': most('stall'),
    'stall CPU s': most('stallCpu'),
    'closing CPU s': between('cpu', closing, closed),
    'closing kB': between('bytesIn', closing, exit) / 1e3,
    'received MB': (exit?.bytesIn ?? 0) / 1e6,
    missed: report.members.reduce((sum, { missed }) => sum + missed, 0),
    faults: report.faults.length,
    model: createHash('sha256')
      .update(model.subarray(-4 * d))
      .digest('hex')
      .slice(0, 8),
  }
}

const short = (value: unknown) => (typeof value === 'number' ? Number(value.toPrecision(3)) : value)
const shortened = (row: object) => Object.fromEntries(Object.entries(row).map(([key, x]) => [key, short(x)]))

type Figures = ReturnType<typeof figuresOf>

const sorted = (rows: readonly Figures[], key: keyof Figures) =>
  Float64Array.from(rows.map((row) => Number(row[key])).filter(Number.isFinite)).sort()

function medianRound(rows: readonly Figures[]): number {
  const seconds = sorted(rows, 'round CPU s')
  return seconds.at(seconds.length >> 1) ?? Number.NaN
}

const glooSeconds = (task: Parameters<typeof measureGloo>[3]) =>
  values.python === undefined ? Number.NaN : measureGloo(d, n, values.python, task)

function compareLearnWithFloor(rows: readonly Figures[]): void {
  const swarm = resolveSwarm({ ...parseSwarmFile(read('swarm-0.yaml')).settings, model: d })
  const parts = measureLearnFloor(d, n, f, [swarm.plan.rule.text, swarm.plan.modelRule.text])
  const floor = parts.hashing + parts.cipher + parts.rules
  const [round, gather, median] = [medianRound(rows), glooSeconds('all_gather'), glooSeconds('median')]
  console.table(
    shortened({
      ...parts,
      'all_gather, CPU s': gather,
      'all_gather and torch.median, CPU s': median,
      'round, CPU s': round,
      'round / (hashing + cipher + rules)': round / floor,
      'round / (all_gather and torch.median)': round / median,
      'peak MB': sorted(rows, 'peak MB').at(-1),
      'predicted peak MB': predictCost(swarm).memory.peak / 1e6,
    }),
  )
}

function compareWithFloor(rows: readonly Figures[]): void {
  const { parts, positionDigests } = measureFloor(d, n, directory)
  const floor = Object.values(parts).reduce((sum, part) => sum + part)
  const [round, gloo] = [medianRound(rows), glooSeconds('all_reduce')]
  const largest = (key: keyof Figures) => sorted(rows, key).at(-1) ?? Number.NaN
  console.table(
    shortened({
      ...parts,
      'floor, CPU s': floor,
      'digests of positions, CPU s': positionDigests,
      'gloo, CPU s': gloo,
      'round, CPU s': round,
      'round / floor': round / floor,
      'round / (floor + digests of positions)': round / (floor + positionDigests),
      'round / gloo': round / gloo,
      '(peak - 250 MB) / model': (1e6 * (largest('peak MB') - 250)) / (4 * d),
      'closing bytes / model, %': (1e5 * largest('closing kB')) / (4 * d),
    }),
  )
}

function compareSwarms(own: readonly Figures[], other: readonly Figures[]): void {
  const meanOf = (rows: readonly Figures[]) => rows.reduce((sum, row) => sum + row['round CPU s'], 0) / n
  const [time, otherTime] = [meanOf(own), meanOf(other)]
  console.log(
    `rounds ${warmUp + 1} to ${lastMeasured}: ${short(time)} against ${short(otherTime)} CPU s, ratio ${short(time / otherTime)}`,
  )
  console.log(
    `the final models of the two swarms ${own[0]?.model === other[0]?.model ? 'are equal' : 'differ'}`,
  )
}

const hasFailed = (rows: readonly Figures[]) =>
  rows.some(({ model, faults }) => model !== rows[0]?.model || faults > 0)

process.once('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }))
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))
// Node would load its TypeScript compiler into each daemon, which takes memory.
writeFileSync(inside('probe.mjs'), stripTypeScriptTypes(readFileSync(pathOf('probe.ts'), 'utf8')))
const founders = values.against === undefined ? [0] : [0, n]
await Promise.all(founders.map(runSwarm))
const rows = Array.from({ length: n * founders.length }, (_, member) => figuresOf(member))
const [own, other] = [rows.slice(0, n), rows.slice(n)]
console.table(rows.map(shortened))
if (other.length > 0) compareSwarms(own, other)
else if (values.learn === undefined) compareWithFloor(own)
else compareLearnWithFloor(own)
if (hasFailed(own) || hasFailed(other)) process.exitCode = 1
