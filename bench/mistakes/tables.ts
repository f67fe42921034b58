/** The tables of the benchmark of mistakes. Each site trains the built-in model `table`, without ramps. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { openLocalData } from '../../src/data/open-data.ts'
import { memberData } from '../../src/lab/runs/member-datasets.ts'
import { createLearner } from '../../src/model/create/create-learner.ts'
import { learnerSettings } from '../../src/settings/training.ts'
import { permutation, type Random, seededRandom } from '../../src/util/prng.ts'
import { heartRows, type Row, readCells, writeSite } from '../real-data/rows.ts'
import { armOf, type Column, type Mistake, type Task } from './swarm.ts'

/**
 * @param units the factor by which a wrong unit multiplies a column
 * @param settings further values of `--set`
 */
function tableTask(
  mistakes: readonly Mistake[],
  read: (path: string, random: Random) => Promise<Row[]>,
  units: (column: number) => number,
  settings: readonly string[] = [],
): Task {
  return {
    sites: 4,
    mistakes,
    async open(path, run, folder) {
      const random = seededRandom(run.seed, 'sites')
      const all = await read(path, random)
      const classes = [...new Set(all.map(labelOf))].sort()
      const [a = '', b = ''] = Array.from(permutation(classes.length, random), (i) => classes[i])
      const spoil = (row: Row, i: number, rows: readonly Row[]): Row => {
        const label = labelOf(row)
        const labels: Partial<Record<Mistake, string | undefined>> = {
          exchanged: { [a]: b, [b]: a }[label],
          inverted: classes.at(-1 - classes.indexOf(label)),
          shifted: labelOf(rows.at(i - 1) ?? row),
        }
        const inputs = row.cells
          .slice(0, -1)
          .map((cell, k) => `${Number(cell) * (run.mistake === 'units' ? units(k) : 1)}`)
        return { ...row, cells: [...inputs, (run.mistake && labels[run.mistake]) ?? label] }
      }
      const sites = [...Map.groupBy(all, ({ site }) => site)].sort(([x], [y]) => x.localeCompare(y))
      const datasets: string[] = []
      for (const [i, [, sorted]] of sites.entries()) {
        // In a file that is sorted by class, a shift changes hardly any label.
        const rows = Array.from(permutation(sorted.length, random), (k) => sorted[k] as Row)
        datasets.push(await writeSite(join(folder, `${i}`), run.faulty.includes(i) ? rows.map(spoil) : rows))
      }
      // Only a script has a learning rate of its own. Such runs draw their batches as scripts do.
      const isScript = run.mistake === 'dead' || run.name === 'honest, as scripts'
      const set = ['task.data=own', 'model=table:ramps=0', 'data.target=outcome', ...settings]
      const { arm, evaluation } = armOf([...set, ...(isScript ? ['training.batches=uniform'] : [])], run, {
        datasets,
      })
      const columns: Column[][] = []
      const learners = []
      const { model, backend, seed, training } = arm.settings
      for (const [i, data] of (await memberData(arm.settings)).entries()) {
        const { source, facts } = data
        const local = await openLocalData(arm.settings.data, source)
        await local.close()
        columns.push(
          Array.from(local.summary.numbers, ([name, own]) => ({
            name,
            own,
            agreed: facts?.numbers.get(name) ?? own,
          })),
        )
        const rate =
          training.learningRate.rate / (run.mistake === 'dead' && run.faulty.includes(i) ? 1000 : 1)
        const own = learnerSettings({ ...training, learningRate: { ...training.learningRate, rate } })
        const momentum = { momentum: training.momentum, momentumAt: arm.protocol.momentum }
        learners.push(await createLearner({ model, backend, seed, data, ...own, ...momentum }))
      }
      return { arm, evaluation, learners, columns, isScript, layout: learners[0]?.summary.layout ?? [] }
    },
  }
}

const labelOf = ({ cells }: Row) => cells.at(-1) ?? ''

/** Deals each class of one of scikit-learn's files very unequally to four sites, whose instruments differ by `gain`. */
async function dealt(file: string, random: Random, gain: number): Promise<Row[]> {
  const bytes = await readFile(file)
  const lines = (file.endsWith('.gz') ? gunzipSync(bytes) : bytes).toString().trim().split('\n')
  const rows = lines.map((line) => line.split(',').map(Number)).filter((row) => !row.some(Number.isNaN))
  const shares = [0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 1, 2, 2, 3]
  return [...Map.groupBy(rows, (row) => row.at(-1))].flatMap(([label, some]) => {
    const order = permutation(4, random)
    return some.map((row) => {
      const site = Number(order[Number(shares[random.below(shares.length)])])
      const inputs = row.slice(0, -1).map((value) => `${value * (1 + gain * site)}`)
      return { site: `${site}`, isTest: random.below(10) < 3, cells: [...inputs, `class ${label}`] }
    })
  })
}

/** With two classes, an exchange is an inversion. */
const ofTwoClasses = ['inverted', 'shifted', 'units', 'dead'] as const

/** The wrong unit: blood pressure in kPa. */
export const hospitals = tableTask(ofTwoClasses, heartRows, (column) => (column === 3 ? 0.1333 : 1))
/** The wrong unit: pixels up to 256 instead of 16. */
export const digits = tableTask(
  ['exchanged', ...ofTwoClasses],
  (file, random) => dealt(file, random, 0.15),
  () => 16,
)
/** The wrong unit: the radius is ten times too large. */
export const biopsies = tableTask(
  ofTwoClasses,
  (file, random) => dealt(file, random, 0.03),
  (column) => (column === 0 ? 10 : 1),
)

/** A consortium trains for few rounds, and measures the model in each. */
const shortRun = ['training.steps=20', 'evaluation.everySteps=1']
/** More rows would only cost time. */
const maxRows = 1500
const smallSiteRows = 60

/** Reads a CSV file of numbers without a header, whose last column is the class. Three rows in ten are for testing. */
async function shuffledRows(file: string, random: Random): Promise<Row[]> {
  const lines = await readCells(file)
  return Array.from(permutation(lines.length, random).slice(0, maxRows), (i) => {
    const cells = lines[i] ?? []
    return { site: '', isTest: random.below(10) < 3, cells: cells.with(-1, `class ${cells.at(-1)}`) }
  })
}

/** Site 3 is a small specialist clinic: the rarer a class is overall, the more frequent it is there. */
async function withSpecialist(file: string, random: Random): Promise<Row[]> {
  const rows = await shuffledRows(file, random)
  const rarestFirst = [...Map.groupBy(rows, labelOf).values()].sort((a, b) => a.length - b.length)
  let room = Math.min(smallSiteRows, rows.length / 6)
  return rarestFirst.flatMap((some) => {
    const share = some === rarestFirst.at(-1) ? 1 : 0.7
    const taken = Math.floor(share * Math.min(room, some.length))
    room -= taken
    return some.map((row, i) => ({ ...row, site: `${i < taken ? 3 : random.below(3)}` }))
  })
}

/** Cuts the rows along a random column, as age separates a children's hospital from others. Site 3 is the smallest. */
async function cutAlongColumn(file: string, random: Random): Promise<Row[]> {
  const rows = await shuffledRows(file, random)
  const column = random.below(Number(rows[0]?.cells.length) - 1)
  const ends = [0.4, 0.7, 0.9, 1].map((share) => share * rows.length)
  return rows
    .sort((a, b) => Number(a.cells[column]) - Number(b.cells[column]))
    .map((row, i) => ({ ...row, site: `${ends.findIndex((end) => i < end)}` }))
}

/** The wrong unit: the second column is divided by 18, like glucose in mmol/L instead of mg/dL. */
const inMillimoles = (column: number) => (column === 1 ? 1 / 18 : 1)
export const specialist = tableTask(ofTwoClasses, withSpecialist, inMillimoles, shortRun)
export const strata = tableTask(ofTwoClasses, cutAlongColumn, inMillimoles, shortRun)
