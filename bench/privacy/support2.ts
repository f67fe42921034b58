/**
 * Predicts death in hospital from the table SUPPORT2, by a logistic model: together, alone, and without privacy. Prints
 * the AUC on 2,000 other patients. README.md has the table.
 *
 *     npx node bench/privacy/support2.ts FILE [--records N]... [--seed N]... [--keep FILE] [--plot FILE.svg]
 *
 * FILE is auton_survival/datasets/support2.csv of https://github.com/autonlab/auton-survival.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { drawLines, type Panel } from '../../src/results/plots/charts.ts'
import { permutation, seededRandom } from '../../src/util/prng.ts'
import { Cells, members, printRow, type Run, scoreOf, settingsFor } from './runs.ts'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    records: { type: 'string', multiple: true, default: ['200', '800'] },
    seed: { type: 'string', multiple: true, default: ['11', '12', '13'] },
    keep: { type: 'string' },
    plot: { type: 'string' },
  },
})
const [file] = positionals
if (file === undefined) throw new Error('Name the file support2.csv.')

/** Only what is known on the third day, without the study's own predictions. The scales are round clinical values. */
const data: Run['data'] = {
  kind: 'table',
  target: 'hospdead',
  classes: ['0', '1'],
  encoding: 'one-hot',
  scales: {
    age: [60, 15],
    'num.co': [2, 1.5],
    scoma: [10, 25],
    hday: [5, 10],
    meanbp: [85, 30],
    wblc: [12, 10],
    hrt: [100, 30],
    resp: [24, 10],
    temp: [37, 1.5],
    pafi: [240, 100],
    alb: [3, 1],
    bili: [2, 5],
    crea: [2, 2],
    sod: [138, 6],
    ph: [7.4, 0.1],
    adlsc: [2, 2],
  },
  levels: {
    sex: ['female', 'male'],
    ca: ['metastatic', 'no', 'yes'],
    dzgroup: [
      'ARF/MOSF w/Sepsis',
      'CHF',
      'COPD',
      'Cirrhosis',
      'Colon Cancer',
      'Coma',
      'Lung Cancer',
      'MOSF w/Malig',
    ],
  },
}

const [header, ...patients] = readFileSync(file, 'utf8').trim().split(/\r?\n/)
const shuffled = Array.from(permutation(patients.length, seededRandom(0)), (row) => patients[row])
const tested = 2000
const asText = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value))

const epsilons = [8, 3, 1]

/** The columns of the table, and their names in the plot. */
const legend = {
  none: 'together',
  'ipm:tau=0.5': 'two sites attack by ipm',
  'in-noise': 'two sites attack by in-noise',
  alone: 'each site alone',
}
const columns = Object.keys(legend)

/** The columns that the plot also shows without privacy. */
const references = { none: 'together, without privacy', alone: 'alone, without privacy' }

const cellName = (records: number, epsilon: number | undefined, column: string): string =>
  `${records}, ${epsilon}, ${column}`

async function printRows(folder: string, records: number): Promise<void> {
  const write = (name: string, rows: readonly unknown[]) =>
    writeFileSync(join(folder, name), [header, ...rows].join('\n'))
  write('test.csv', shuffled.slice(0, tested))
  write('train.csv', shuffled.slice(tested, tested + members * records))
  for (const epsilon of [undefined, ...epsilons]) {
    const stated = Object.entries(data ?? {}).map(([name, value]) => `data.${name}=${asText(value)}`)
    const settings = settingsFor(['model=table:layers=0', ...stated], epsilon, records)
    const task = { data: folder, split: 'dirichlet', alpha: 5 } as const
    const row = [records, epsilon ?? 'no privacy']
    for (const column of columns) {
      const run = column === 'alone' ? { rule: column } : { attack: column }
      const measure = (seed: number) =>
        scoreOf(settings, { task, ...run, seed }, ({ figures }) => figures?.auc ?? Number.NaN)
      row.push(await cells.mean(cellName(records, epsilon, column), measure))
    }
    printRow(row)
  }
}

function panelOf(records: number): Panel {
  const series = Object.entries(legend).map(([column, name]) => ({
    name,
    x: epsilons,
    seeds: cells.bySeed(epsilons.map((epsilon) => cellName(records, epsilon, column))),
  }))
  // The same cell at every epsilon gives a horizontal line.
  const withoutPrivacy = Object.entries(references).map(([column, name]) => ({
    name,
    x: epsilons,
    seeds: cells.bySeed(epsilons.map(() => cellName(records, undefined, column))),
  }))
  return { title: `${records} records at each site`, series: [...series, ...withoutPrivacy] }
}

const cells = new Cells(values.keep, values.seed)
printRow(['records a member', 'epsilon', ...columns])
for (const records of values.records) {
  const folder = mkdtempSync(join(tmpdir(), 'medoid-support2-'))
  try {
    await printRows(folder, Number(records))
  } finally {
    rmSync(folder, { recursive: true })
  }
}
if (values.plot !== undefined) {
  const plot = await drawLines({
    title: 'What differential privacy costs',
    subtitle: 'Seven simulated sites predict death in hospital from SUPPORT2.',
    x: { title: 'epsilon (smaller is more private)' },
    y: { title: 'AUC (0.5 is chance)', range: [0.5, 0.85] },
    panels: values.records.map(Number).map(panelOf),
  })
  writeFileSync(values.plot, plot)
}
