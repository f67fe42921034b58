/**
 * What a round of robust local steps costs a daemon, beside the floor and gloo. Real daemons run `medoid up` on loopback with the
 * settings of `medoid init`, and a script that costs almost nothing.
 *
 *     npm run bench:rounds -- [--parameters 10e6] [--members 4] [--rounds 5] [--python PATH] [--kill-after ROUND]
 *
 * `--python` names an interpreter with PyTorch, for gloo. `--kill-after` kills one daemon after this round, and starts it again.
 * `--clone` measures another built clone, `--set` changes a setting, `--profile` writes the daemons' profiles to a folder.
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
import type { DaemonReport } from '../../src/daemon/status/status.ts'
import { updateBytes } from '../../src/protocols/local-steps/updates.ts'
import { killAll, Medoid, onLoopback, setFlags } from '../../test/medoid-process.ts'
import { measureFloor, measureGloo } from './floor.ts'
import type { Sample } from './probe.ts'

const pathOf = (name: string) => fileURLToPath(new URL(name, import.meta.url))
const { values } = parseArgs({
  options: {
    parameters: { type: 'string', default: '10e6' },
    members: { type: 'string', default: '4' },
    rounds: { type: 'string', default: '5' },
    python: { type: 'string' },
    'kill-after': { type: 'string' },
    clone: { type: 'string', default: pathOf('../..') },
    set: { type: 'string', multiple: true, default: [] },
    profile: { type: 'string' },
  },
})
const [d, n, rounds] = [Number(values.parameters), Number(values.members), Number(values.rounds)]
const cli = resolve(values.clone, 'bin/medoid.js')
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
  const trainer = `"${process.execPath}" "${pathOf('trainer.ts')}" ${d} ${member}`
  const up = ['up', ...origin, '--data', `${member}`, '--report', `${member}.json`, '--trainer', trainer]
  return new Medoid([...up, ...onLoopback, '--no-page'], {
    cli,
    cwd: directory,
    nodeOptions: [...profile, '--import', inside('probe.mjs')],
    env: { ...process.env, PROBE_FILE: inside(`${member}.samples`), PROBE_ROUNDS: `${rounds}` },
  })
}

async function runSwarm(): Promise<void> {
  // Node would load its TypeScript compiler into each daemon, which takes memory.
  writeFileSync(inside('probe.mjs'), stripTypeScriptTypes(readFileSync(pathOf('probe.ts'), 'utf8')))
  const f = Math.floor((n - 1) / 3)
  const settings = [`n=${n}`, `f=${f}`, `training.steps=${rounds}`, ...values.set]
  await new Medoid(['init', 'swarm.yaml', '--data', '0', ...setFlags(settings)], {
    cli,
    cwd: directory,
  }).succeeds()
  const founder = startDaemon(0, ['--swarm', 'swarm.yaml'])
  const joining = await founder.invitation()
  const daemons = [founder, ...Array.from({ length: n - 1 }, (_, i) => startDaemon(i + 1, joining))]
  if (values['kill-after'] !== undefined) {
    const isDue = () => samplesOf(n - 1).some(({ step }) => step >= Number(values['kill-after']))
    while (!isDue() && !founder.hasEnded) await sleep(100)
    await killAll(daemons.splice(-1))
    daemons.push(startDaemon(n - 1, joining))
  }
  await Promise.all(daemons.map((daemon) => daemon.succeeds()))
}

function figuresOf(member: number) {
  const samples = samplesOf(member)
  const report: DaemonReport = JSON.parse(read(`${member}.json`))
  // The first round also allocates and compiles, and is left out. So are the rounds in which a member may be away.
  const lastMeasured = Number(values['kill-after'] ?? rounds)
  const marks = samples.filter(({ event }) => event === 'round')
  const ends = marks.filter(({ step }) => step <= lastMeasured)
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
    'kB beside updates': ((exit?.bytesIn ?? 0) - rounds * (n - 1) * updateBytes(d, { bits: 4 })) / 1e3,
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

process.once('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }))
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))
await runSwarm()
const rows = Array.from({ length: n }, (_, member) => figuresOf(member))
const { parts, positionDigests } = measureFloor(d, n, directory)
const floor = Object.values(parts).reduce((sum, part) => sum + part)
const gloo = values.python === undefined ? Number.NaN : measureGloo(d, n, values.python)
const sorted = (key: keyof (typeof rows)[number]) =>
  Float64Array.from(rows.map((row) => Number(row[key])).filter(Number.isFinite)).sort()
const round = sorted('round CPU s').at(sorted('round CPU s').length >> 1) ?? Number.NaN
const largest = (key: Parameters<typeof sorted>[0]) => sorted(key).at(-1) ?? Number.NaN
console.table(rows.map(shortened))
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
if (new Set(rows.map(({ model }) => model)).size > 1 || largest('faults') > 0) process.exitCode = 1
