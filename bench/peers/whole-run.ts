/**
 * The time and the bytes with which LEARN and hivemind fine-tune one pretrained model to the same accuracy.
 * fine_tuning.py has the task, and peers.ts says what the machine needs.
 *
 *     PYTHON=python3 npx node bench/peers/whole-run.ts BANKING77 [--seeds 1,2,3] [--rounds 16] [--ranks 4,32]
 *
 * The variable PYTHON names an interpreter with PyTorch and transformers, and `--python` one of Python 3.11.
 * `--out` is the folder for the results. A run that it has is not repeated.
 *
 * A round's time is that of its exchange, plus the CPU time of the slowest site's training. Tests do not count, nor do
 * the start and hivemind's search for a group.
 */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { addressOf, Lines } from '../../test/scenarios/hosts/lines.ts'
import { TestNetwork } from '../../test/scenarios/hosts/namespaces.ts'
import { type Contender, fastest, learn, powerSgd } from './contenders.ts'
import { install } from './environment.ts'
import { type Task, withRun } from './measure.ts'
import { startMbit, timeRound } from './on-lines.ts'
import { short } from './report.ts'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seeds: { type: 'string', default: '1' },
    rounds: { type: 'string', default: '16' },
    ranks: { type: 'string', default: '4,32' },
    accuracies: { type: 'string', default: '0.7,0.75,0.8' },
    python: { type: 'string', default: 'python3' },
    out: { type: 'string', default: 'results/whole-run' },
    verbose: { type: 'boolean', default: false },
  },
})
const [banking] = positionals
if (banking === undefined) throw new Error("Name the folder with Banking77's train.csv and test.csv.")
const numbers = (list: string) => list.split(',').map(Number)
const [sites, rounds, line] = [6, Number(values.rounds), { mbit: 10, roundTripMs: 30 }]

/** The state after a round. The time and the bytes are sums over all rounds so far. */
type Progress = Record<'round' | 'seconds' | 'trainingSeconds' | 'bytes' | 'accuracy', number>

async function measure(task: Task): Promise<Progress[]> {
  const network = await TestNetwork.create()
  const lines = await Lines.create(network, sites + 1, 'cubic')
  await lines.set({ ...line, mbit: startMbit })
  const { hosts } = lines
  const addresses = [...hosts.keys()].map(addressOf)

  return withRun(task, { network, hosts, addresses, rounds }, async (run) => {
    await lines.set(line)
    const curve: Progress[] = []
    const totals = { seconds: 0, trainingSeconds: 0, bytes: 0 }
    const sumOf = (key: 'correct' | 'tested') => run.trainings().reduce((sum, site) => sum + site[key], 0)
    for (let round = 1; round <= rounds; round++) {
      const training = Math.max(...run.trainings().map(({ trainingSeconds }) => trainingSeconds))
      const exchange = await timeRound(run, task, lines, () => line.mbit)
      totals.seconds += training + exchange.seconds
      totals.trainingSeconds += training
      totals.bytes += exchange.bytes
      curve.push({ round, ...totals, accuracy: sumOf('correct') / sumOf('tested') })
    }
    return curve
  })
}

async function curveOf(contender: Contender, seed: number, file: string): Promise<Progress[]> {
  const saved = join(values.out, `${contender.name}, ${rounds} rounds, seed ${seed}.json`)
  if (existsSync(saved)) return JSON.parse(readFileSync(saved, 'utf8'))

  const directory = mkdtempSync(join(tmpdir(), 'medoid-bench-'))
  const curve = await measure({
    ...contender,
    environment: install('hivemind', values.python).folder,
    fineTuning: { file, seed },
    sites,
    parameters: 1_804_109,
    samples: rounds,
    silenceMs: 300_000,
    directory,
    verbose: values.verbose,
  }).finally(() => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }))
  writeFileSync(saved, JSON.stringify(curve, undefined, 2))
  return curve
}

const describe = (state: Progress | undefined): string =>
  state ? `round ${state.round}, ${short(state.seconds)} s, ${short(state.bytes / 1e6)} MB` : 'not reached'

mkdirSync(values.out, { recursive: true })
const file = resolve(values.out, 'fine-tuning.pt')
const prepare = [join(import.meta.dirname, 'prepare_fine_tuning.py'), banking, file]
if (!existsSync(file)) execFileSync(process.env.PYTHON ?? 'python3', prepare, { stdio: 'inherit' })

for (const seed of numbers(values.seeds))
  for (const contender of [learn, fastest.hivemind, ...numbers(values.ranks).map(powerSgd)]) {
    const curve = await curveOf(contender, seed, file)
    console.log(`${contender.name}, seed ${seed}`)
    for (const goal of numbers(values.accuracies))
      console.log(`  accuracy ${goal}: ${describe(curve.find(({ accuracy }) => accuracy >= goal))}`)
    console.log(`  accuracy ${curve.at(-1)?.accuracy.toFixed(3)} at the end: ${describe(curve.at(-1))}`)
  }
