/**
 * Plots the accuracy by round on Fashion-MNIST, under medoid's defaults and under FedAvg, with and without an attack.
 * The seven sites are those of `--split labels` in pictures.ts. The README shows the plot.
 *
 *     npx node bench/real-data/curves.ts FOLDER [--seeds 11,12,13] [--plot docs/pictures/accuracy-by-round.svg]
 */
import { writeFile } from 'node:fs/promises'
import { parseArgs } from 'node:util'
import { drawLines, type Panel, type Series } from '../../src/lab/report/charts.ts'
import type { ArmResult } from '../../src/lab/run/run-arm.ts'
import { runArm } from '../../src/lab.ts'
import { armOf, describeSeeds } from './run.ts'

const { values, positionals } = parseArgs({
  options: {
    seeds: { type: 'string', default: '11,12,13' },
    plot: { type: 'string', default: 'accuracy-by-round.svg' },
  },
  allowPositionals: true,
})
const [data] = positionals
if (data === undefined) throw new Error('Name the folder with the files of Fashion-MNIST.')

const task = { data, split: 'dirichlet', alpha: 0.1 } as const
const evaluation = { everySteps: 2, samples: 10_000, members: 1 }
const attacks = { 'Nobody attacks': 'none', 'Two of the seven sites attack': 'oppose:target=all,claim=huge' }

async function measure(name: 'medoid' | 'FedAvg', attack: string): Promise<Series> {
  const runs: ArmResult[] = []
  for (const seed of values.seeds.split(',').map(Number)) {
    const isFedAvg = name === 'FedAvg'
    const run = await runArm(
      armOf({ task, set: ['n=7', 'f=2'], seed, attack, isFedAvg, scenario: { evaluation } }),
    )
    if (run.outcome !== 'done' && run.outcome !== 'diverged') throw new Error(`${run.sentence}`)
    runs.push(run)
  }
  const curves = runs.map(({ curve, final, steps }) =>
    final ? [...curve, { ...final, step: steps }] : curve,
  )
  // The line is a mean over the seeds, so it ends where the first seed diverges.
  const shortest = curves.reduce((a, b) => (b.length < a.length ? b : a))
  const x = shortest.map(({ step }) => step)
  const diverged = runs.filter(({ outcome }) => outcome === 'diverged').length
  const lastAccuracies = curves.map((curve) => curve.at(-1)?.accuracy ?? Number.NaN)
  console.log(`${name}, ${attack}: ${describeSeeds(lastAccuracies)}; ${diverged} diverged`)
  return {
    name,
    x,
    seeds: curves.map((curve) => curve.slice(0, x.length).map(({ accuracy }) => accuracy)),
    marks: diverged > 0 ? [{ x: Math.max(...x), text: 'diverges' }] : [],
  }
}

const panels: Panel[] = []
for (const [title, attack] of Object.entries(attacks))
  panels.push({ title, series: [await measure('medoid', attack), await measure('FedAvg', attack)] })
const plot = await drawLines({
  title: 'medoid and FedAvg on Fashion-MNIST',
  subtitle: 'Seven simulated sites with non-IID data. The attackers oppose the honest updates.',
  x: { title: 'round' },
  y: { title: 'test accuracy', range: [0, 1] },
  panels,
})
await writeFile(values.plot, plot)
