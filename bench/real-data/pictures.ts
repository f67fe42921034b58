/**
 * Trains `mlp` on Fashion-MNIST with the defaults for own data, at seven sites of which two may attack. docs/RESULTS.md
 * has the figures.
 *
 *     npx node bench/real-data/pictures.ts FOLDER [--seeds 11,12,13] [--split labels|features]... [--attack ATTACK]... [--set SETTING=VALUE]...
 *
 * - `labels`: each class is divided among the sites by a draw from Dirichlet(0.1). The test has all 10,000 pictures.
 * - `features`: all sites have all classes, and each changes its pictures in its own way, like another scanner. The
 *   first five sites, which are always honest, are tested on 2,000 pictures each, with their own change.
 *
 * The attack `average` stands for a plain average without attackers.
 */
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { gunzipSync } from 'node:zlib'
import { inTemporaryFolder, overSamples, type RealRun, simulateSites } from './run.ts'

const { values, positionals } = parseArgs({
  options: {
    seeds: { type: 'string', default: '11,12,13' },
    split: { type: 'string', multiple: true, default: ['labels', 'features'] },
    attack: {
      type: 'string',
      multiple: true,
      default: ['average', 'none', 'alie', 'ipm:tau=0.5', 'label-flip'],
    },
    set: { type: 'string', multiple: true, default: [] },
  },
  allowPositionals: true,
})
const [source = ''] = positionals
const side = 28
const honestSites = 5

/** Each returns a site's grey level, from 0 to 1, in the column x of a row of the original picture. */
const scanners: readonly ((row: (x: number) => number, x: number) => number)[] = [
  (row, x) => row(x),
  (row, x) => row(x) / 2,
  (row, x) => Math.sqrt(row(x)),
  (row, x) => (x < 3 ? 0 : row(x - 3)),
  (row, x) => 0.3 + 0.4 * row(x),
  (row, x) => row(side - 1 - x),
  (row, x) => row(x) ** 2,
]

/** Writes a site's part of each of the four IDX files. */
async function writeSite(folder: string, site: number, scan: (typeof scanners)[number]): Promise<string> {
  await mkdir(folder)
  for (const name of await readdir(source)) {
    const file = gunzipSync(await readFile(join(source, name)))
    const [headerBytes, size] = name.includes('images') ? [16, side * side] : [8, 1]
    const parts = name.startsWith('train') ? scanners.length : honestSites
    const count = Math.floor(file.readUInt32BE(4) / parts)
    file.writeUInt32BE(count, 4)
    const own = file.subarray(headerBytes + (site % parts) * count * size).subarray(0, count * size)
    const scanned = (k: number) => scan((x) => Number(own[k - (k % side) + x]) / 255, k % side)
    const content = size === 1 ? own : Uint8Array.from(own, (_, k) => Math.round(255 * scanned(k)))
    await writeFile(join(folder, name.replace(/\.gz$/, '')), [file.subarray(0, headerBytes), content])
  }
  return folder
}

async function measure(split: string, task: RealRun['task']): Promise<void> {
  for (const name of values.attack) {
    const plain = ['f=0', 'agreement.rule=average', 'agreement.modelRule=average']
    const set = ['n=7', 'f=2', ...(name === 'average' ? plain : []), ...values.set]
    const attack = name === 'average' ? 'none' : name
    const accuracies: number[] = []
    for (const seed of values.seeds.split(',').map(Number)) {
      // With one test set, the honest members' models are equal, and one measurement is enough.
      const results = await simulateSites({
        task,
        set,
        seed,
        attack,
        measured: split === 'labels' ? 1 : honestSites,
      })
      accuracies.push(overSamples(results, ({ accuracy }) => accuracy))
    }
    const mean = accuracies.reduce((sum, accuracy) => sum + accuracy, 0) / accuracies.length
    console.log(
      `${split}, ${name}: ${mean.toFixed(3)}; by seed ${accuracies.map((x) => x.toFixed(3)).join(' ')}`,
    )
  }
}

if (values.split.includes('labels')) await measure('labels', { data: source, split: 'dirichlet', alpha: 0.1 })
if (values.split.includes('features'))
  await inTemporaryFolder(async (folder) => {
    const datasets = scanners.map((scan, site) => writeSite(join(folder, `${site}`), site, scan))
    await measure('features', { datasets: await Promise.all(datasets) })
  })
