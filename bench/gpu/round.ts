/**
 * Where the time of a round goes, when five daemons on loopback train a large transformer on one GPU.
 *
 *     npx node bench/gpu/round.ts [--python python3] [--rounds 6] [--layers 12] [--width 768] [--batches 20]
 *
 * The swarm has the settings of `medoid init --script --learn mda`. `--default-protocol` leaves `--learn` out.
 * `--clone` measures another built clone, and `--profile` writes the founder's CPU profiles to a folder.
 * The first round and the last are left out, because they include the start and the end of the run. Only the
 * time of the rules is the daemon's own mean over all rounds.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import type { DaemonReport } from '../../src/results/status/status.ts'
import { Medoid, onLoopback, setFlags } from '../../test/harness/medoid-process.ts'

const root = join(import.meta.dirname, '../..')
const { values } = parseArgs({
  options: {
    python: { type: 'string', default: 'python3' },
    rounds: { type: 'string', default: '6' },
    layers: { type: 'string', default: '12' },
    width: { type: 'string', default: '768' },
    batches: { type: 'string', default: '20' },
    'default-protocol': { type: 'boolean', default: false },
    clone: { type: 'string', default: root },
    profile: { type: 'string' },
  },
})

/** A line of train.py, with times in milliseconds. */
type RoundTimes = Record<'number' | 'loss' | 'round' | 'training' | 'toDevice' | 'fromDevice', number>

const members = 5
const directory = mkdtempSync(join(tmpdir(), 'medoid-bench-'))
const options = { cli: resolve(values.clone, 'bin/medoid.js'), cwd: directory }
const script = [values.python, join(import.meta.dirname, 'train.py'), join(root, 'docs')]
const trainer = [...script.map((word) => `'${word}'`), values.layers, values.width, values.batches].join(' ')

function startDaemon(member: number, origin: readonly string[]): Medoid {
  const isProfiled = member === 0 && values.profile !== undefined
  const nodeOptions = isProfiled ? ['--cpu-prof', '--cpu-prof-dir', resolve(`${values.profile}`)] : []
  const files = ['--data', `${member}`, '--report', `${member}.json`]
  const args = ['up', ...origin, ...files, '--trainer', trainer, ...onLoopback, '--no-page']
  return new Medoid(args, { ...options, nodeOptions })
}

function figuresOf(member: number) {
  const read = (name: string) => readFileSync(join(directory, name), 'utf8')
  const { scriptDevice, faults, times, step }: DaemonReport = JSON.parse(read(`${member}.json`))
  const lines = read(`${member}/times.jsonl`).trim().split('\n')
  const rounds = lines.slice(1, -1).map((line): RoundTimes => JSON.parse(line))
  const meanSeconds = (part: (round: RoundTimes) => number) =>
    Number((rounds.reduce((sum, round) => sum + part(round), 0) / rounds.length / 1000).toPrecision(3))
  return {
    device: scriptDevice,
    'round s': meanSeconds(({ round }) => round),
    'training s': meanSeconds(({ training }) => training),
    'to device s': meanSeconds(({ toDevice }) => toDevice),
    'from device s': meanSeconds(({ fromDevice }) => fromDevice),
    'medoid s': meanSeconds(
      ({ round, training, toDevice, fromDevice }) => round - training - toDevice - fromDevice,
    ),
    'of that, rules s': Number((times.rule / step / 1000).toPrecision(3)),
    loss: Number(rounds.at(-1)?.loss.toFixed(2)),
    faults: faults.length,
  }
}

process.once('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }))
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))

const protocol = values['default-protocol'] ? [] : ['--learn', 'mda']
const settings = setFlags([`n=${members}`, `training.steps=${values.rounds}`])
await new Medoid(
  ['init', 'swarm.yaml', '--data', '0', '--script', ...protocol, ...settings],
  options,
).succeeds()
const founder = startDaemon(0, ['--swarm', 'swarm.yaml'])
const invitation = await founder.invitation()
const joiners = Array.from({ length: members - 1 }, (_, i) => startDaemon(i + 1, invitation))
await Promise.all([founder, ...joiners].map((daemon) => daemon.succeeds()))
console.table(Array.from({ length: members }, (_, member) => figuresOf(member)))
