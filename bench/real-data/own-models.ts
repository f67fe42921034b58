/**
 * Rehearses unlike sites with real daemons and the settings of `medoid init`, and prints each site's verdict: alone,
 * together, and its own model. It runs `dist/`, so build first.
 *
 *     npx node bench/real-data/own-models.ts office|scanners FOLDER [--seeds 11,12,13] [--attack ATTACK] [--set SETTING=VALUE]...
 *
 * - `office`: FOLDER has Office-Caltech-10, as SITE/CLASS/*.jpg. Each seed draws 30 % of the pictures for testing.
 * - `scanners`: FOLDER has the four packed files of Fashion-MNIST.
 *
 * With `--attack`, f sites attack, and other ones with each seed. So every site is tested.
 */
import { execFile } from 'node:child_process'
import { mkdir, readdir, readFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs, promisify } from 'node:util'
import sharp from 'sharp'
import type { MemberReport, RehearsalReport } from '../../src/commands/rehearsal/report.ts'
import { alignColumns } from '../../src/util/format.ts'
import { permutation, seededRandom } from '../../src/util/prng.ts'
import { inTemporaryFolder } from './run.ts'
import { writeScannerSites } from './scanners.ts'

const { values, positionals } = parseArgs({
  options: {
    seeds: { type: 'string', default: '11,12,13' },
    attack: { type: 'string' },
    set: { type: 'string', multiple: true, default: [] },
  },
  allowPositionals: true,
})
const [task, folder] = positionals
if (folder === undefined || (task !== 'office' && task !== 'scanners'))
  throw new Error('Name the task, office or scanners, and the folder with its data.')
const source = resolve(folder)
const cli = fileURLToPath(new URL('../../dist/cli.js', import.meta.url))
const side = 20
const { sites, f, settings } = {
  office: {
    sites: ['Caltech', 'amazon', 'webcam', 'dslr'],
    f: 1,
    settings: ['model=cnn', `data.height=${side}`, `data.width=${side}`, 'data.channels=3'],
  },
  scanners: { sites: ['1', '2', '3', '4', '5', '6', '7'], f: 2, settings: [] },
}[task]

const listVisible = async (path: string) => (await readdir(path)).filter((name) => name[0] !== '.').sort()

/** Writes a site's pictures at the model's size, so that each is decoded only once. */
async function writeOfficeSite(root: string, site: string, seed: number): Promise<string> {
  for (const kind of await listVisible(join(source, site))) {
    const files = await listVisible(join(source, site, kind))
    const order = permutation(files.length, seededRandom(seed, site, kind))
    for (const [i, file] of files.entries()) {
      const part = join(
        root,
        site,
        Number(order[i]) < Math.round(0.3 * files.length) ? 'test' : 'train',
        kind,
      )
      await mkdir(part, { recursive: true })
      await sharp(join(source, site, kind, file))
        .resize(side, side, { fit: 'fill' })
        .toFile(join(part, `${i}.png`))
    }
  }
  return join(root, site)
}

/** Returns the report of each site. The sites are rotated by `turn`, and the last ones then attack. */
async function rehearse(root: string, seed: number, turn: number): Promise<(MemberReport | undefined)[]> {
  const datasets =
    task === 'office'
      ? await Promise.all(sites.map((site) => writeOfficeSite(root, site, seed)))
      : await writeScannerSites(source, root, sites.length)
  const medoid = (...words: string[]) => promisify(execFile)(process.execPath, [cli, ...words], { cwd: root })
  const set = ['task.data=own', `n=${sites.length}`, `f=${f}`, `seed=${seed}`, ...settings, ...values.set]
  await medoid('init', 'swarm.yaml', ...set.map((setting) => `--set=${setting}`))
  await medoid(
    ...['rehearse', '--swarm=swarm.yaml', '--no-page', '--backend=cpu', '--report=report.json'],
    ...datasets.map((_, i) => `--dataset=${datasets[(i + turn) % sites.length]}`),
    ...(values.attack === undefined ? [] : [`--attack=${values.attack}`, `--byzantine=${f}`]),
  )
  const { peers }: RehearsalReport = JSON.parse(await readFile(join(root, 'report.json'), 'utf8'))
  if (peers.some(({ honest, verdict }) => honest && !verdict?.own))
    throw new Error('A site has no own model.')
  return datasets.map((path) => peers.find(({ dataset, honest }) => honest && dataset === path))
}

const runs: (MemberReport | undefined)[][] = []
for (const [i, seed] of values.seeds.split(',').entries())
  runs.push(await inTemporaryFolder((root) => rehearse(root, Number(seed), values.attack ? i * f : 0)))

const mean = (numbers: readonly number[]) => numbers.reduce((sum, x) => sum + x, 0) / numbers.length
const rows = sites.map((site, i) => {
  const reports = runs.flatMap((run) => run[i] ?? [])
  const [alone = [], together = [], own = []] = (['alone', 'together', 'own'] as const).map((model) =>
    reports.map(({ verdict }) => Number(verdict?.[model]?.accuracy)),
  )
  const intervals = reports.map(({ verdict }) => verdict?.own?.interval ?? [Number.NaN, Number.NaN])
  const details = [
    `${mean(intervals.map(([low = 0, high = 0]) => (high - low) / 2)).toFixed(3)}`,
    own.map((accuracy, k) => (accuracy - Number(alone[k])).toFixed(3)).join(' '),
    reports.map(({ ownModel }) => `${ownModel?.from}+${ownModel?.rounds}`).join(' '),
  ]
  return { site, samples: `${reports[0]?.samples ?? 0}`, means: [alone, together, own].map(mean), details }
})
const means = [0, 1, 2].map((k) => mean(rows.map((row) => Number(row.means[k]))))
const lines = alignColumns([
  ['site', 'test samples', 'alone', 'together', 'own', '+- (95 %)', 'own - alone by seed', 'chosen'],
  ...[...rows, { site: 'mean', samples: '', means, details: [] }].map(({ site, samples, means, details }) => [
    ...[site, samples, ...means.map((accuracy) => accuracy.toFixed(3)), ...details],
  ]),
])
console.log(lines.join('\n'))
