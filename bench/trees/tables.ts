/** The public tables of the comparison with boosted trees, and their division into sites. README.md credits their makers. */
import { join } from 'node:path'
import { seededRandom } from '../../src/util/prng.ts'
import { heartRows, type Row, readCells } from '../real-data/rows.ts'

export interface Table {
  readonly predict: 'class' | 'number'
  /** Returns the rows of each site. The last site is the one that attacks. */
  readSites(data: string, seed: number): Promise<Row[][]>
}

/** Where each of five sites ends. They have 12, 16, 18, 24 and 30 % of the rows. */
const siteEnds = [0.12, 0.28, 0.46, 0.7, 1]

/** The noise on a row's rank, as a share of all rows. With less, the sites would hardly overlap. */
const rankNoise = 0.3

/** Divides rows among sites that differ in `column`. Half of the rows are for testing. */
function divide(rows: readonly string[][], column: number, seed: number): Row[][] {
  const random = seededRandom(seed, 'sites')
  // Shuffling first breaks ties, which the order of a file would break by class.
  const sorted = rows
    .map((cells) => ({ cells, tie: random.uniform() }))
    .sort((a, b) => Number(a.cells[column]) - Number(b.cells[column]) || a.tie - b.tie)
    .map(({ cells }, rank) => ({ cells, place: rank / rows.length + rankNoise * random.normal() }))
    .sort((a, b) => a.place - b.place)
  return siteEnds.map((end, site) =>
    sorted
      .slice(Math.round((siteEnds[site - 1] ?? 0) * rows.length), Math.round(end * rows.length))
      .map(({ cells }) => ({ site: `${site}`, isTest: random.below(2) === 0, cells })),
  )
}

interface CsvOptions {
  readonly predict?: Table['predict']
  /** The numeric column in which the sites differ, counted from 0 after `prepare`. */
  readonly column?: number
  /** Returns a row's inputs, followed by its target. */
  readonly prepare?: (cells: string[]) => string[]
}

function csv(file: string, { predict = 'class', column = 0, prepare }: CsvOptions = {}): Table {
  return {
    predict,
    async readSites(data, seed) {
      const rows = await readCells(join(data, 'tables', file))
      return divide(prepare ? rows.map(prepare) : rows, column, seed)
    },
  }
}

const heart: Table = {
  predict: 'class',
  async readSites(data) {
    const rows = await heartRows(join(data, 'heart'))
    return ['cleveland', 'switzerland', 'va', 'hungarian'].map((name) =>
      rows.filter(({ site }) => site === name),
    )
  },
}

export const tables: Readonly<Record<string, Table>> = {
  // The encoding's details were chosen on these three.
  phoneme: csv('phoneme.csv'),
  mammography: csv('mammography.csv'),
  heart,
  // These three played no part in that.
  wine: csv('winequality-white.csv', {
    prepare: (cells) => [...cells.slice(0, -1), Number(cells.at(-1)) >= 7 ? 'good' : 'plain'],
  }),
  // Capital gains are capped at 99999, which medoid would take for the code of a missing value.
  adult: csv('adult-train.csv', {
    prepare: (cells) => cells.map((cell) => (cell.trim() === '99999' ? '99999.01' : cell)),
  }),
  abalone: csv('abalone.csv', { predict: 'number', column: 1 }),
  // These are small or wide. The horses lose their hospital numbers, and all that is known only after the surgery.
  'horse-colic': csv('horse-colic.csv', {
    column: 1,
    prepare: (cells) => [...cells.slice(0, 2), ...cells.slice(3, 22), cells[23] ?? ''],
  }),
  sonar: csv('sonar.csv'),
  // The first column numbers the satellite images.
  'oil-spill': csv('oil-spill.csv', { prepare: (cells) => cells.slice(1) }),
}
