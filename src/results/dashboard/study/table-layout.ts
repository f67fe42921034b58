/** The form that all tables of a study share. */
import { type ComparedRun, type StudyResults, settingIn, settingNames } from './results.ts'
import { siteListShortener } from './short-lists.ts'

export interface StudyTable {
  readonly title: string
  readonly header: readonly string[]
  /** The positions of the columns that hold varied settings. */
  readonly settingColumns: readonly number[]
  /** The first cell names the row. A column of empty cells need not be shown. */
  readonly rows: readonly { readonly run: ComparedRun | undefined; readonly cells: readonly string[] }[]
  readonly notes: readonly string[]
}

export type StudyColumn<Row> = readonly [
  title: string,
  cell: (row: Row) => ComparedRun['settings'][string] | undefined,
  kind?: 'setting',
]

interface TableContent<Row> {
  readonly title: string
  readonly columns: readonly StudyColumn<Row>[]
  readonly rows: readonly Row[]
  /** Returns the run that a row stands for. */
  readonly runOf?: (row: Row) => ComparedRun
  readonly notes: readonly string[]
}

export function tabulate<Row>(study: StudyResults, content: TableContent<Row>): StudyTable {
  const { title, columns, rows, runOf, notes } = content
  return {
    title,
    header: columns.map(([name]) => name),
    settingColumns: columns.flatMap(([, , kind], i) => (kind === 'setting' ? i : [])),
    rows: rows.map((row) => ({ run: runOf?.(row), cells: columns.map(([, cell]) => `${cell(row) ?? ''}`) })),
    notes: notes.map(siteListShortener(study)),
  }
}

export function settingColumns<Row extends Pick<ComparedRun, 'settings'>>(
  rows: readonly Row[],
): StudyColumn<Row>[] {
  return settingNames(rows).map((name) => [name, (row) => settingIn(row, name), 'setting'])
}

/** With more settings than this, their columns would push the results off a screen. */
const maxSettingColumns = 3

/** Puts many settings into one column whose text can wrap, and those that all rows share into a note. */
export function withJoinedSettings(table: StudyTable): StudyTable {
  const { header, settingColumns: positions, rows, notes } = table
  const [first] = positions
  if (first === undefined || positions.length <= maxSettingColumns) return table
  const known = rows.filter(({ cells }) => positions.some((i) => cells[i] !== ''))
  const isShared = (i: number) => new Set(known.map(({ cells }) => cells[i])).size <= 1
  // `config.seed` must stay apart from `seed`.
  const shortName = (name: string) => {
    const key = name.replace(/^config\./, '')
    return header.includes(key) ? name : key
  }
  const describe = (cells: readonly string[], shown: readonly number[]) =>
    shown.flatMap((i) => (cells[i] ? `${shortName(header[i] ?? '')}=${cells[i]}` : [])).join(', ')
  const replaced = (cells: readonly string[], joined: string) =>
    cells.toSpliced(first, positions.length, joined)
  const differing = positions.filter((i) => !isShared(i))
  const shared = rows.map(({ cells }) => describe(cells, positions.filter(isShared))).find(Boolean)
  return {
    ...table,
    header: replaced(header, 'settings'),
    settingColumns: [first],
    rows: rows.map((row) => ({ ...row, cells: replaced(row.cells, describe(row.cells, differing)) })),
    notes: shared ? [`All rows have ${shared}.`, ...notes] : notes,
  }
}
