/**
 * Trains `mlp` on Fashion-MNIST with the defaults for own data, at seven sites of which two may attack. docs/reference/RESULTS.md
 * has the figures.
 *
 *     npx node bench/real-data/pictures.ts FOLDER [--seeds 11,12,13] [--split labels|features]... [--attack ATTACK]... [--set SETTING=VALUE]... [--fedavg]
 *
 * - `labels`: each class is divided among the sites by a draw from Dirichlet(0.1). The test has all 10,000 pictures.
 * - `features`: all sites have all classes, and each changes its pictures in its own way, like another scanner. The
 *   first five sites, which are always honest, are tested on 2,000 pictures each, with their own change.
 *
 * The attack `left-out` keeps the last two sites offline.
 */
import { parseArgs } from 'node:util'
import { describeSeeds, inTemporaryFolder, overSamples, type RealRun, simulateSites } from './run.ts'
import { writeScannerSites } from './scanners.ts'

const { values, positionals } = parseArgs({
  options: {
    seeds: { type: 'string', default: '11,12,13' },
    split: { type: 'string', multiple: true, default: ['labels', 'features'] },
    attack: {
      type: 'string',
      multiple: true,
      default: ['none', 'alie', 'ipm:tau=0.5', 'label-flip'],
    },
    fedavg: { type: 'boolean', default: false },
    set: { type: 'string', multiple: true, default: [] },
  },
  allowPositionals: true,
})
const [source = ''] = positionals
const honestSites = 5

async function measure(split: string, task: RealRun['task']): Promise<void> {
  const set = ['n=7', 'f=2', ...values.set]
  for (const attack of values.attack) {
    const accuracies: number[] = []
    for (const seed of values.seeds.split(',').map(Number)) {
      // With one test set, the honest members' models are equal, and one measurement is enough.
      const results = await simulateSites({
        task,
        set,
        seed,
        ...(attack === 'left-out' ? { attack: 'none', offline: [honestSites, honestSites + 1] } : { attack }),
        isFedAvg: values.fedavg,
        measured: split === 'labels' ? 1 : honestSites,
      })
      accuracies.push(overSamples(results, ({ accuracy }) => accuracy))
    }
    console.log(`${split}, ${attack}: ${describeSeeds(accuracies)}`)
  }
}

if (values.split.includes('labels')) await measure('labels', { data: source, split: 'dirichlet', alpha: 0.1 })
if (values.split.includes('features'))
  await inTemporaryFolder(async (folder) => {
    await measure('features', { datasets: await writeScannerSites(source, folder, honestSites) })
  })
