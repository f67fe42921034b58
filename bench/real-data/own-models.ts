/**
 * Rehearses unlike sites with real daemons and the settings of `medoid init`, and prints each site's verdict: alone,
 * together, and its own model. It runs `dist/`, so build first.
 *
 *     npx node bench/real-data/own-models.ts office|scanners|TABLE FOLDER [--seeds 11,12,13] [--attack ATTACK]
 *       [--learn RULE] [--set SETTING=VALUE]...
 *
 * - `office`: FOLDER has Office-Caltech-10, as SITE/CLASS/*.jpg. Each seed draws 30 % of the pictures for testing.
 * - `scanners`: FOLDER has the four packed files of Fashion-MNIST.
 * - A table of bench/trees, such as `wine`: FOLDER is that benchmark's DATA.
 *
 * With `--attack`, f sites attack, and other ones with each seed. So every site is tested.
 */
import { execFile } from 'node:child_process'
import { mkdir, readdir, readFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs, promisify } from 'node:util'
import sharp from 'sharp'
import type { MemberVerdict } from '../../src/daemon/baseline/compare-with-swarm.ts'
import type { MemberReport, RehearsalReport } from '../../src/lab/rehearsal/report.ts'
import { alignColumns } from '../../src/util/format.ts'
import { permutation, seededRandom } from '../../src/util/prng.ts'
import { tables } from '../trees/tables.ts'
import { writeSite } from './rows.ts'
import { inTemporaryFolder } from './run.ts'
import { writeScannerSites } from './scanners.ts'

const { values, positionals } = parseArgs({
  options: {
    seeds: { type: 'string', default: '11,12,13' },
    attack: { type: 'string' },
    learn: { type: 'string' },
    set: { type: 'string', multiple: true, default: [] },
  },
  allowPositionals: true,
})
const [task = '', folder] = positionals
const table = tables[task]
if (folder === undefined || (task !== 'office' && task !== 'scanners' && table === undefined))
  throw new Error('Name the task, which is office, scanners or a table, and the folder with its data.')
const source = resolve(folder)
const cli = fileURLToPath(new URL('../../dist/cli.js', import.meta.url))
const side = 20
const tableSites = (await table?.readSites(source, 0)) ?? []
// A site does not reveal the name of a class of which it has few rows.
const classes = [...new Set(tableSites.flat().map(({ cells }) => cells.at(-1)))].sort()
const { sites, f, settings } = {
  office: {
    sites: ['Caltech', 'amazon', 'webcam', 'dslr'],
    f: 1,
    settings: ['model=cnn', `data.height=${side}`, `data.width=${side}`, 'data.channels=3'],
  },
  scanners: { sites: ['1', '2', '3', '4', '5', '6', '7'], f: 2, settings: [] },
}[task] ?? {
  sites: tableSites.map((_, site) => `${site + 1}`),
  f: 1,
  settings: [
    'model=table',
    'data.target=outcome',
    table?.predict === 'class' ? `data.classes=${JSON.stringify(classes)}` : 'data.predict=number',
  ],
}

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

async function writeSites(root: string, seed: number): Promise<string[]> {
  if (task === 'office') return Promise.all(sites.map((site) => writeOfficeSite(root, site, seed)))
  if (table === undefined) return writeScannerSites(source, root, sites.length)
  const rows = await table.readSites(source, seed)
  return Promise.all(rows.map((ofSite, site) => writeSite(join(root, `site-${site}`), ofSite)))
}

/** Returns the report of each site. The sites are rotated by `turn`, and the last ones then attack. */
async function rehearse(root: string, seed: number, turn: number): Promise<(MemberReport | undefined)[]> {
  const datasets = await writeSites(root, seed)
  const medoid = (...words: string[]) => promisify(execFile)(process.execPath, [cli, ...words], { cwd: root })
  const set = ['task.data=own', `n=${sites.length}`, `f=${f}`, `seed=${seed}`, ...settings, ...values.set]
  await medoid(
    'init',
    'swarm.yaml',
    ...set.map((setting) => `--set=${setting}`),
    ...(values.learn ? [`--learn=${values.learn}`] : []),
  )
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
const models = ['alone', 'together', 'own'] as const

/** A cell is the mean of the seeds. `behind` is by how much the own model's accuracy stays below the better other one. */
const rows = sites.map((site, i) => {
  const reports = runs.flatMap((run) => run[i] ?? [])
  const verdicts = reports.flatMap(({ verdict }) => verdict ?? [])
  const meansOf = (
    score: (verdict: MemberVerdict, model: (typeof models)[number]) => number | null | undefined,
  ) =>
    models.map((model) =>
      mean(verdicts.map((verdict) => score(verdict, model) ?? Number.NaN))
        .toFixed(3)
        .replace('NaN', ''),
    )
  const behind = verdicts.map(
    ({ alone, together, own }) =>
      Math.max(Number(alone?.accuracy), Number(together.accuracy)) - Number(own?.accuracy),
  )
  return [
    ...[site, `${reports[0]?.samples ?? 0}`],
    meansOf((verdict, model) => verdict[model]?.accuracy).join(' '),
    `${mean(behind).toFixed(3)} (${Math.max(...behind).toFixed(3)})`,
    meansOf((verdict, model) => verdict[model]?.loss).join(' '),
    meansOf(({ judgement }, model) => (judgement?.metric === 'auc' ? judgement.values[model] : null)).join(
      ' ',
    ),
    reports
      .map(({ ownModel }) => (ownModel?.rounds ? `${ownModel.from} ${ownModel.share}` : 'global'))
      .join(', '),
  ]
})
const titles = [
  'site',
  'test samples',
  'accuracy',
  'behind (worst seed)',
  'loss',
  'AUC, if it decides',
  'chosen',
]
console.log(`Three figures are those of: ${models.join(', ')}.`)
console.log(alignColumns([titles, ...rows]).join('\n'))
