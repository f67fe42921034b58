/**
 * Compares the built-in model `table`, with and without ramps, with boosted trees. README.md has the results.
 *
 *     npx node bench/trees/trees.ts DATA RUNS.jsonl [--tables NAME,...] [--seeds 111,112,113] [--no-attack]
 *
 * Runs that RUNS.jsonl already has are not repeated. The variable PYTHON names an interpreter with scikit-learn.
 */
import { execFileSync } from 'node:child_process'
import { appendFile, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { defaultRamps } from '../../src/settings/defaults/ramps.ts'
import { writeSite } from '../real-data/rows.ts'
import { inTemporaryFolder } from '../real-data/run.ts'
import { type Column, formatTable, type Line, meanAndWorstSeed, worstSite } from './summary.ts'
import { type SwarmRun, simulateSwarm } from './swarm.ts'
import { tables } from './tables.ts'

const { values, positionals } = parseArgs({
  options: {
    tables: { type: 'string', default: 'phoneme,mammography,heart,wine,adult,abalone' },
    seeds: { type: 'string', default: '111,112,113' },
    attack: { type: 'boolean', default: true },
  },
  allowPositionals: true,
  allowNegative: true,
})
const [data = '', journal = ''] = positionals
if (journal === '') throw new Error('Name the folder with the data sets, and a file for the runs.')

type Method = Omit<SwarmRun, 'seed'> & { readonly title: string }

const swarms = (isAttacked: boolean): Method[] =>
  (['default', 'learn'] as const).flatMap((protocol) =>
    [0, defaultRamps].map((ramps) => ({
      title: `${protocol === 'learn' ? 'LEARN' : protocol}, ${ramps === 0 ? 'plain' : 'ramps'}`,
      protocol,
      model: `table:ramps=${ramps}`,
      isAttacked,
    })),
  )

const nameOf = ({ protocol, model, isAttacked }: Method) =>
  `${protocol} ${model}${isAttacked ? ' attacked' : ''}`

await appendFile(journal, '')
const lines: Line[] = (await readFile(journal, 'utf8'))
  .split('\n')
  .filter(Boolean)
  .map((line) => JSON.parse(line))

/** Runs what the journal lacks of one table and seed. */
async function measure(name: string, seed: number, folder: string): Promise<void> {
  const table = tables[name]
  if (table === undefined)
    throw new Error(`There is no table "${name}". Choose from ${Object.keys(tables).join(', ')}.`)
  const sites = await table.readSites(data, seed)
  const datasets = await Promise.all(sites.map((rows, i) => writeSite(join(folder, `${i}`), rows)))
  const testRows = sites.map((rows) => rows.filter(({ isTest }) => isTest).length)
  const isMissing = (method: string) =>
    !lines.some((line) => line.table === name && line.method === method && line.seed === seed)
  const keep = async (method: string, scores: Line['scores']) => {
    const line = { table: name, method, seed, scores, testRows }
    lines.push(line)
    await appendFile(journal, `${JSON.stringify(line)}\n`)
  }

  const missingTrees = ['alone', 'pooled'].filter(isMissing)
  if (missingTrees.length > 0) {
    const words = [join(import.meta.dirname, 'trees.py'), table.predict, `${seed}`, ...datasets]
    const scores = JSON.parse(execFileSync(process.env.PYTHON ?? 'python3', words, { encoding: 'utf8' }))
    for (const method of missingTrees) await keep(method, scores[method])
  }
  for (const method of [...swarms(false), ...(values.attack ? swarms(true) : [])])
    if (isMissing(nameOf(method)))
      await keep(nameOf(method), await simulateSwarm({ ...method, seed }, table, sites, datasets))
}

const [names, seeds] = [values.tables.split(','), values.seeds.split(',').map(Number)]
for (const name of names)
  for (const seed of seeds) await inTemporaryFolder((folder) => measure(name, seed, folder))

const shown = names.flatMap((name) =>
  lines.filter(({ table, seed }) => table === name && seeds.includes(seed)),
)
const columnsOf = (isAttacked: boolean) => swarms(isAttacked).map((one): Column => [one.title, nameOf(one)])
const unattacked: Column[] = [['trees alone', 'alone'], ['trees pooled', 'pooled'], ...columnsOf(false)]
const printed = [
  formatTable('no attack', shown, unattacked, meanAndWorstSeed),
  formatTable('worst site', shown, unattacked, worstSite),
]
if (values.attack)
  printed.push(
    formatTable('attacked', shown, columnsOf(true), meanAndWorstSeed),
    formatTable('worst site, attacked', shown, columnsOf(true), worstSite),
  )
console.log(printed.join('\n\n'))
