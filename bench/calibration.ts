/**
 * How well the probabilities of a swarm are calibrated, on a table with a rare class:
 *
 *     npx node bench/calibration.ts FILE.csv [--seeds 1,2,3]
 *
 * FILE.csv has no header, and its last column has two classes. Its rows are dealt at random to four members, which each
 * keep 30 % for testing. The members train as daemons, with the settings of `medoid init`. Each then predicts its own
 * test rows, with and without calibration. ECE is the expected calibration error in ten bins of equal width. AUC ranks
 * the rows of all members together, and memberAUC is the mean of the members' own.
 */
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { permutation, seededRandom } from '../src/util/prng.ts'

interface Case {
  readonly probability: number
  readonly isRare: boolean
}

const members = ['1', '2', '3', '4']
const { values, positionals } = parseArgs({
  options: { seeds: { type: 'string', default: '1,2,3' } },
  allowPositionals: true,
})
const rows = readFileSync(positionals[0] ?? '', 'utf8')
  .trim()
  .split(/\r?\n/)
  .map((line) => line.split(','))
const [[rare] = ['']] = [...Map.groupBy(rows, (row) => row.at(-1))].sort(
  ([, a], [, b]) => a.length - b.length,
)
const header = [...(rows[0] ?? []).slice(0, -1).map((_, i) => `x${i + 1}`), 'outcome']

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0)

function figuresOf(cases: readonly Case[]): Record<string, number> {
  const bins = Map.groupBy(cases, ({ probability }) => Math.min(9, Math.floor(10 * probability)))
  const gaps = [...bins.values()].map((bin) =>
    Math.abs(sum(bin.map((one) => one.probability - Number(one.isRare)))),
  )
  const [positives = [], negatives = []] = [true, false].map((isRare) =>
    cases.filter((one) => one.isRare === isRare),
  )
  const wins = positives.map((a) =>
    sum(negatives.map((b) => (Math.sign(a.probability - b.probability) + 1) / 2)),
  )
  return {
    share: positives.length / cases.length,
    predicted: sum(cases.map(({ probability }) => probability)) / cases.length,
    ECE: sum(gaps) / cases.length,
    AUC: sum(wins) / (positives.length * negatives.length),
  }
}

function measure(seed: number, directory: string): void {
  const medoid = (...words: string[]): string =>
    execFileSync(process.execPath, [join(import.meta.dirname, '../src/cli.ts'), ...words], {
      cwd: directory,
      encoding: 'utf8',
      maxBuffer: 2 ** 28,
    })
  const dealt = Array.from(permutation(rows.length, seededRandom(seed, 'rows')), (i) => rows[i] ?? [])
  const tests = members.map((member, position) => {
    const own = dealt.filter((_, i) => i % members.length === position)
    const test = own.splice(0, Math.round(0.3 * own.length))
    mkdirSync(join(directory, member))
    for (const [name, part] of [
      ['train', own],
      ['test', test],
    ] as const) {
      const lines = part.map((row) => [...row.slice(0, -1), row.at(-1) === rare ? 'rare' : 'common'])
      writeFileSync(join(directory, member, `${name}.csv`), [header, ...lines].join('\n'))
    }
    return test
  })
  const settings = ['model=table', 'task.data=own', 'data.kind=table', 'data.target=outcome', `seed=${seed}`]
  medoid('init', 'swarm.yaml', ...settings.flatMap((setting) => ['--set', setting]))
  medoid(
    'rehearse',
    '--swarm',
    'swarm.yaml',
    '--no-page',
    '--no-baseline',
    '--out',
    'models',
    ...members.flatMap((member) => ['--dataset', member]),
  )
  for (const flags of [[], ['--no-calibration']]) {
    const cases = members.map((member, position) =>
      medoid('predict', join('models', `peer-${member}`), join(member, 'test.csv'), '--json', ...flags)
        .trim()
        .split('\n')
        .map(
          (line, i): Case => ({
            probability: JSON.parse(line).probabilities.rare,
            isRare: tests[position]?.[i]?.at(-1) === rare,
          }),
        ),
    )
    // A member without a rare test row has no AUC.
    const areas = cases.map((own) => figuresOf(own).AUC ?? Number.NaN).filter(Number.isFinite)
    const memberAUC = sum(areas) / areas.length
    const figures = Object.entries({ ...figuresOf(cases.flat()), memberAUC }).map(
      ([name, value]) => `${name} ${value.toFixed(4)}`,
    )
    console.log(`seed ${seed}  ${figures.join('  ')}  ${flags}`)
  }
}

for (const seed of values.seeds.split(',')) {
  const directory = mkdtempSync(join(tmpdir(), 'medoid-calibration-'))
  try {
    measure(Number(seed), directory)
  } finally {
    rmSync(directory, { recursive: true })
  }
}
