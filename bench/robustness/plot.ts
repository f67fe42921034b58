/** Draws one task's score by round: without attack, and for each rule under its own worst attack. */
import { drawLines, type Series } from '../../src/results/plots/charts.ts'
import { type Cell, meanCurve, type Row } from './summary.ts'

const names: Readonly<Record<string, string>> = {
  default: 'medoid',
  'rule-only': 'the rule without the defences',
  fedavg: 'FedAvg',
  'left-out': 'FedAvg without those sites',
  trmean: 'trimmed mean',
  krum: 'Krum',
  mda: 'MDA',
}

function seriesOf({ method: { label } }: Row, cell: Cell | undefined): Series[] {
  if (cell === undefined) return []
  const curve = meanCurve(cell)
  const x = curve.map(({ round }) => round)
  const hasFailed = cell.runs.some(({ score }) => score === null)
  return [
    {
      name: names[label] ?? label,
      x,
      seeds: cell.runs.map((_, seed) => curve.map(({ scores }) => scores[seed] ?? null)),
      marks: hasFailed ? [{ x: Math.max(...x), text: 'diverges' }] : [],
    },
  ]
}

/** @param rows the methods of one task, in the order of the legend */
export function drawPlot(rows: readonly Row[]): Promise<string> {
  const isLeftOut = ({ method }: Row) => method.sites === 'honest'
  const unattacked = rows.flatMap((row) => (isLeftOut(row) ? [] : seriesOf(row, row.unattacked)))
  const attacked = rows.flatMap((row) => seriesOf(row, isLeftOut(row) ? row.unattacked : row.attacked[0]))
  const task = rows[0]?.task
  const isFashion = task === 'fashion'
  return drawLines({
    title: `medoid and other rules on ${isFashion ? 'Fashion-MNIST' : task}`,
    subtitle:
      'Simulated sites with non-IID data. Each robust rule meets its own worst attack, with the same defences around it.',
    x: { title: 'round' },
    y: { title: task === 'movielens' ? 'variance explained' : 'test accuracy', range: [0, 1] },
    panels: [
      { title: 'Nobody attacks', series: unattacked },
      { title: isFashion ? 'Two of the seven sites attack' : 'Under attack', series: attacked },
    ],
  })
}
