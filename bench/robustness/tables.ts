/** Formats the summary as Markdown tables. An empty cell was not measured with all seeds. */
import { type Cell, doubtsAbout, meanOf, overTasks, type Row, roundsToReach } from './summary.ts'

/** The method with whose mean harm the others are compared. */
const reference = 'rule-only'

const fixed = (value: number | undefined) => value?.toFixed(3) ?? ''

const furtherFigures = [
  ['auc', 'AUC'],
  ['calibrationError', 'ECE'],
  ['siteCalibrationError', 'calibrated ECE'],
] as const

function describe(cell: Cell | undefined): string {
  if (cell === undefined) return ''
  const { mean, low, high, runs } = cell
  const figures = furtherFigures.map(([field, name]) => {
    const value = meanOf(runs.map((run) => run[field] ?? Number.NaN))
    return Number.isNaN(value) ? '' : `, ${name} ${fixed(value)}`
  })
  const range = runs.length > 1 ? ` (${fixed(low)} to ${fixed(high)})` : ''
  const flag = runs.some((run) => doubtsAbout(run).length > 0) ? ' **!**' : ''
  return `${fixed(mean)}${range}${figures.join('')}${flag}`
}

function markdown(title: string, header: readonly string[], lines: readonly (readonly string[])[]): string[] {
  if (lines.length === 0) return []
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`
  return [
    [`## ${title}`, '', line(header), `|${'---|'.repeat(header.length)}`, ...lines.map(line)].join('\n'),
  ]
}

const labelsOf = (rows: readonly Row[]) => [...new Set(rows.map(({ method }) => method.label))]

/** Returns a line for each task, with a cell for each method. */
function byTask(rows: readonly Row[], text: (row: Row, ofTask: readonly Row[]) => string): string[][] {
  return [...Map.groupBy(rows, ({ task }) => task)].map(([task, own]) => [
    task,
    ...own.map((row) => text(row, own)),
  ])
}

function unattackedTable(rows: readonly Row[]): string[] {
  const labels = labelsOf(rows)
  const means = labels.map((label) => fixed(overTasks(rows, label, ({ unattacked }) => unattacked?.mean)))
  const lines = byTask(rows, ({ unattacked }) => describe(unattacked))
  return markdown('Without attack', ['task', ...labels], [...lines, ['mean', ...means]])
}

function roundsTable(rows: readonly Row[]): string[] {
  if (!labelsOf(rows).includes('fedavg')) return []
  const lines = byTask(rows, ({ unattacked }, ofTask) => {
    const target = ofTask.find(({ method }) => method.label === 'fedavg')?.unattacked
    return unattacked && target ? `${roundsToReach(unattacked, target) ?? 'never'}` : ''
  })
  return markdown("Rounds to FedAvg's final score", ['task', ...labelsOf(rows)], lines)
}

function attacksTable(rows: readonly Row[]): string[] {
  const lines = rows.flatMap(({ task, method, attacked }) =>
    attacked.map((cell) => {
      const seconds = meanOf(cell.runs.map(({ cpuSeconds }) => cpuSeconds))
      return [task, method.label, `\`${cell.attack}\``, describe(cell), seconds.toFixed(1)]
    }),
  )
  return markdown('All attacks', ['task', 'method', 'attack', 'score', 'CPU seconds of a run'], lines)
}

function worstTable(rows: readonly Row[]): string[] {
  const lines = rows.flatMap(({ task, method, attacked, attacked: [worst], harm }) =>
    worst
      ? [[task, method.label, `\`${worst.attack}\``, `${attacked.length}`, describe(worst), fixed(harm)]]
      : [],
  )
  return markdown('Worst attacks', ['task', 'method', 'worst attack', 'of', 'score', 'harm'], lines)
}

function harmTable(all: readonly Row[]): string[] {
  const rows = all.filter(({ method }) => !method.isBaseline)
  if (rows.every(({ harm }) => harm === undefined)) return []
  const labels = labelsOf(rows)
  const meanHarm = (label: string) => overTasks(rows, label, ({ harm }) => harm)
  const ratio = (label: string) => {
    const [own, other] = [meanHarm(label), meanHarm(reference)]
    return own === undefined || other === undefined ? '' : (own / other).toFixed(2)
  }
  const lines = [
    ...byTask(rows, ({ harm }) => fixed(harm)),
    ['mean', ...labels.map((label) => fixed(meanHarm(label)))],
    [`ratio to ${reference}`, ...labels.map(ratio)],
  ]
  return markdown('Harm', ['task', ...labels], lines)
}

function doubtsTable(rows: readonly Row[]): string[] {
  const lines = rows.flatMap(({ task, method, unattacked, attacked }) =>
    [unattacked ?? [], attacked]
      .flat()
      .flatMap(({ attack, runs }) =>
        runs.flatMap((run) =>
          doubtsAbout(run).map((doubt) => [task, method.label, attack, `${run.seed}`, doubt]),
        ),
      ),
  )
  return markdown('Runs marked with !', ['task', 'method', 'attack', 'seed', 'reason'], lines)
}

export function formatTables(rows: readonly Row[]): string {
  const tables = [unattackedTable, roundsTable, attacksTable, worstTable, harmTable, doubtsTable]
  return tables.flatMap((table) => table(rows)).join('\n\n')
}
