/**
 * The CPU time of medoid's work on a table, beside pandas, ONNX Runtime and PyTorch:
 *
 *     npx node bench/tables/tables.ts [data] [predict] [step] [round] [--python python3] [--rows 500000] [--runs 3]
 *
 * The table has 16 numeric columns, three of categories, and a target. Each figure is the median of `--runs` processes
 * on one thread, with their start. The two sides take turns, so other load on the machine affects both. Needs a build,
 * and a Python with pandas, onnxruntime and torch.
 */
import { spawnSync } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { seededRandom } from '../../src/util/prng.ts'
import { makeTemporaryDirectory } from '../../src/util/temporary-directory.ts'

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    python: { type: 'string', default: 'python3' },
    rows: { type: 'string', default: '500000' },
    runs: { type: 'string', default: '3' },
  },
})
const jobs = positionals.length > 0 ? positionals : ['data', 'predict', 'step', 'round']
const beside = (path: string) => fileURLToPath(new URL(path, import.meta.url))
const medoid = [process.execPath, beside('../../bin/medoid.js')]
const yardstick = [flags.python, beside('yardsticks.py')]

/** The steps of a round under the default protocol. */
const stepsPerRound = 10
/** The cost of a step is the difference between runs of these many rounds. */
const [fewRounds, manyRounds] = [40, 400]

await using folder = await makeTemporaryDirectory('medoid-bench-')
writeTable('large.csv', Number(flags.rows))
writeTable('small.csv', 5000)

if (jobs.includes('data')) {
  init('swarm.yaml')
  const pandas = () => cpuSeconds(...yardstick, 'check', 'large.csv')
  const data = (...options: string[]) => cpuSeconds(...medoid, 'data', 'large.csv', ...options)
  compare('data', 's', () => data('--set', 'target=outcome'), pandas)
  compare('data --swarm', 's', () => data('--swarm', 'swarm.yaml'), pandas)
}
if (jobs.includes('predict')) {
  train(1)
  compare(
    'predict',
    's',
    () => cpuSeconds(...medoid, 'predict', 'state', 'large.csv', '--out', 'ours.csv'),
    () => cpuSeconds(...yardstick, 'predict', 'large.csv', 'state/model.onnx', 'theirs.csv'),
  )
}

const msPerStep = (run: (rounds: number) => number) => () =>
  (1000 * (run(manyRounds) - run(fewRounds))) / (stepsPerRound * (manyRounds - fewRounds))
const torch = (rounds: number) => cpuSeconds(...yardstick, 'train', 'small.csv', `${stepsPerRound * rounds}`)
if (jobs.includes('step')) {
  const alone = (rounds: number) =>
    cpuSeconds(process.execPath, beside('steps.ts'), 'small.csv', `${rounds}`, `${stepsPerRound}`)
  compare('a step of the model table', 'ms', msPerStep(alone), msPerStep(torch))
}
if (jobs.includes('round')) {
  compare('a step in up, with its share of a round', 'ms', msPerStep(train), msPerStep(torch))
}

function compare(job: string, unit: string, ours: () => number, theirs: () => number): void {
  const pairs = Array.from({ length: Number(flags.runs) }, () => [ours(), theirs()] as const)
  const [here, there] = [median(pairs.map(([own]) => own)), median(pairs.map(([, other]) => other))]
  const figures = `${here.toFixed(2)} ${unit}, yardstick ${there.toFixed(2)} ${unit}`
  console.log(`${job}: ${figures}, ratio ${(here / there).toFixed(1)}`)
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN
}

function writeTable(name: string, rows: number): void {
  const random = seededRandom(1, name)
  const times = (length: number, cell: (i: number) => string) => Array.from({ length }, (_, i) => cell(i))
  const header = [...times(16, (i) => `x${i}`), ...times(3, (i) => `c${i}`), 'outcome']
  const row = () =>
    [
      ...times(16, () => random.normal().toFixed(3)),
      ...times(3, () => `ward ${'abcdefgh'[random.below(8)]}`),
      random.below(2) === 0 ? 'no' : 'yes',
    ].join()
  writeFileSync(join(folder.path, name), `${[header.join(), ...times(rows, row)].join('\n')}\n`)
}

function init(file: string, ...more: string[]): void {
  const settings = ['model=table', 'task.data=own', 'data.target=outcome', ...more]
  rmSync(join(folder.path, file), { force: true })
  cpuSeconds(...medoid, 'init', file, '--data', 'state', ...settings.flatMap((setting) => ['--set', setting]))
}

/** Trains a swarm of one in the folder `state`, and returns the CPU seconds. */
function train(rounds: number): number {
  rmSync(join(folder.path, 'state'), { recursive: true, force: true })
  init('one.yaml', 'n=1', 'f=0', `training.steps=${rounds}`)
  const quiet = ['--no-baseline', '--no-page', '--listen', '/ip4/127.0.0.1/tcp/0']
  return cpuSeconds(
    ...medoid,
    'up',
    '--swarm',
    'one.yaml',
    '--data',
    'state',
    '--dataset',
    'small.csv',
    ...quiet,
  )
}

/** Runs a command, and returns the CPU seconds of all its threads and children. */
function cpuSeconds(...command: string[]): number {
  const timed = 'TIMEFORMAT="%U %S"; time "$@" > output.log 2>&1 || { cat output.log >&2; exit 1; }'
  const env = { OMP_NUM_THREADS: '1', OPENBLAS_NUM_THREADS: '1', MEDOID_LEDGERS: join(folder.path, 'keys') }
  const { status, stderr } = spawnSync('bash', ['-c', timed, 'bash', ...command], {
    cwd: folder.path,
    env: { ...process.env, ...env, LC_NUMERIC: 'C' },
    encoding: 'utf8',
  })
  if (status !== 0) throw new Error(`${command.join(' ')} failed:\n${stderr}`)
  return stderr.split(' ').reduce((sum, seconds) => sum + Number(seconds), 0)
}
