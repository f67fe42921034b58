/**
 * Trains on real tables by the recipe of docs/guides/data.md. bench/results/README.md describes Fed-Heart-Disease.
 *
 *     npx node bench/real-data/tables.ts PATH... [--seeds 11,12,13] [--set SETTING=VALUE]... [--attack ATTACK] [--site NUMBER] [--fedavg]
 *
 * A PATH is the folder of Fed-Heart-Disease, or a CSV file without a header whose last column is the target. With
 * `--attack`, each site of a swarm of four attacks in turn. Figures are over the honest sites' own test rows.
 * `--site` names the one site that attacks, and leaves its test rows out even if nobody does. The attack `left-out`
 * trains without that site.
 */
import { stat } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { parseArgs } from 'node:util'
import type { Evaluation } from '../../src/model/learner.ts'
import { seededRandom } from '../../src/util/prng.ts'
import { heartRows, type Row, readCells, writeSite } from './rows.ts'
import { inTemporaryFolder, overSamples, simulateSites } from './run.ts'

const { values, positionals } = parseArgs({
  options: {
    seeds: { type: 'string', default: '11,12,13' },
    fedavg: { type: 'boolean', default: false },
    set: { type: 'string', multiple: true, default: [] },
    attack: { type: 'string', default: 'none' },
    site: { type: 'string' },
  },
  allowPositionals: true,
})

/** Deals rows to four sites at random, or Adult's to the seven large kinds of employer. 30 % are for testing. */
async function dealtRows(file: string, seed: number): Promise<Row[]> {
  const random = seededRandom(seed, 'rows')
  const rows = (await readCells(file)).map((cells) => ({
    site: (basename(file).startsWith('adult') ? cells[1] : undefined) ?? `${random.below(4)}`,
    isTest: random.below(10) < 3,
    cells,
  }))
  return [...Map.groupBy(rows, ({ site }) => site).values()].filter(({ length }) => length > 100).flat()
}

async function train(path: string, seed: number, attacker: number | undefined): Promise<Evaluation[]> {
  const rows = (await stat(path)).isDirectory() ? await heartRows(path) : await dealtRows(path, seed)
  const sites = [...Map.groupBy(rows, ({ site }) => site).values()]
  const attacking = attacker === undefined ? [] : sites.splice(attacker, 1)
  const measured = sites.length
  const isLeftOut = values.attack === 'left-out'
  if (!isLeftOut) sites.push(...attacking)
  const attack = isLeftOut ? 'none' : values.attack
  const isNumber = new Set(rows.map(({ cells }) => cells.at(-1))).size > 20
  const recipe = [
    'model=table',
    `n=${sites.length}`,
    'data.kind=table',
    'data.target=outcome',
    `f=${Math.floor((sites.length - 1) / 3)}`,
  ]
  const set = [...recipe, ...(isNumber ? ['data.predict=number'] : []), ...values.set]
  return inTemporaryFolder(async (folder) => {
    const datasets = await Promise.all(sites.map((own, i) => writeSite(join(folder, `${i}`), own)))
    return simulateSites({ task: { datasets }, set, seed, attack, measured, isFedAvg: values.fedavg })
  })
}

function attackers(): (number | undefined)[] {
  if (values.site !== undefined) return [Number(values.site) - 1]
  return values.attack === 'none' ? [undefined] : [0, 1, 2, 3]
}

for (const path of positionals)
  for (const attacker of attackers()) {
    const runs: Evaluation[][] = []
    for (const seed of values.seeds.split(',')) runs.push(await train(path, Number(seed), attacker))
    const figures = Object.entries<(result: Evaluation) => unknown>({
      accuracy: ({ accuracy }) => accuracy,
      AUC: ({ figures }) => figures?.auc,
      loss: ({ loss }) => loss,
      'mean absolute error': ({ figures }) => figures?.meanAbsoluteError,
    }).map(([name, figure]) => [name, overSamples(runs.flat(), figure)] as const)
    const texts = figures.flatMap(([name, value]) =>
      Number.isNaN(value) ? [] : `${name} ${value.toFixed(3)}`,
    )
    const bySite = (runs[0] ?? []).map((_, site) =>
      overSamples(
        runs.flatMap((run) => run[site] ?? []),
        ({ accuracy }) => accuracy,
      ),
    )
    const bySeed = runs.map((run) => overSamples(run, ({ accuracy }) => accuracy))
    const list = (numbers: readonly number[]) => numbers.map((value) => value.toFixed(3)).join(' ')
    const name = `${basename(path)}${attacker === undefined ? '' : `, site ${attacker + 1}, ${values.attack}`}`
    const details = bySeed.some(Number.isNaN) ? '' : `; by site ${list(bySite)}; by seed ${list(bySeed)}`
    console.log(`${name}: ${texts.join(', ')}${details}`)
  }
