/** Reads a table once, and keeps the columns that its check and the training will ask for. */
import { getOrCreate } from '../../util/get-or-create.ts'
import type { ReaderSettings } from '../data-settings.ts'
import { identifiesPersons, mayNamePersons } from '../tables/id-columns.ts'
import { mayDivideRows } from '../tables/split-column.ts'
import type { ValueTable } from '../values/cell-values.ts'
import type { ColumnCells } from '../values/column-blocks.ts'
import { type Cell, textColumns } from '../values/table-reader.ts'
import { allocateKept, type KeptBlock, type KeptCells, type KeptRows } from './kept-tables.ts'

interface NeededColumns {
  readonly converted: readonly string[]
  readonly texts: readonly string[]
}

/** @param firstCells returns the texts of a column in the first block */
function neededColumns(
  columns: readonly string[],
  settings: ReaderSettings,
  firstCells: (column: string) => readonly Cell[],
): NeededColumns {
  const { inputs, target, group } = settings
  const [listed, named] = [new Set([...inputs, target]), new Set(textColumns(settings))]
  const isLearnt = (column: string) =>
    listed.has(column) || (inputs.length === 0 && column !== group && !identifiesPersons(column))
  const isKey = (column: string) =>
    column === group ||
    identifiesPersons(column) ||
    mayNamePersons(column) ||
    mayDivideRows(column, firstCells(column))
  return {
    converted: columns.filter((column) => isLearnt(column) && !named.has(column)),
    texts: columns.filter((column) => named.has(column) || isKey(column)),
  }
}

/** Whether `rows` have all columns that `settings` need. */
export function hasNeededColumns({ columns, blocks }: KeptRows, settings: ReaderSettings): boolean {
  const [first, last] = [blocks[0], blocks.at(-1)]
  const needed = neededColumns(columns, settings, (column) => first?.texts.get(column)?.distinct ?? [])
  return (['converted', 'texts'] as const).every((form) =>
    needed[form].every((column) => last?.[form].has(column)),
  )
}

/**
 * Returns undefined if the rows need more than `maxBytes`. The first block has the texts of all columns, because they
 * show which column divides the rows.
 *
 * @throws what reading the table throws
 */
export async function keepRows(
  table: ValueTable,
  settings: ReaderSettings,
  maxBytes: number,
): Promise<KeptRows | undefined> {
  const { columns, indexColumns = [] } = table
  const blocks: KeptBlock[] = []
  let needed: NeededColumns | undefined
  let bytes = 0
  for await (const { rows, cellsOf, textsOf } of table.columnBlocks(columns)) {
    needed ??= neededColumns(columns, settings, textsOf)
    const converted = new Map<string, ColumnCells>()
    for (const column of needed.converted) converted.set(column, await cellsOf(column))
    if (blocks.length === 0) {
      // A founder lists the columns of words under `data.categories`, and then reads them as texts.
      const words = needed.converted.filter((column) => Array.isArray(converted.get(column)))
      needed = { ...needed, texts: [...new Set([...needed.texts, ...words])] }
    }
    const texts = new Map((blocks.length === 0 ? columns : needed.texts).map((name) => [name, textsOf(name)]))
    const packer = new Packer(rows, new Set([...converted.values(), ...texts.values()]).size)
    blocks.push({ rows, converted: packer.pack(converted), texts: packer.pack(texts) })
    bytes += packer.bytes
    if (bytes > maxBytes) return undefined
  }
  const [warnings, overruledColumns] = [table.warnings?.() ?? [], table.overruledColumns?.() ?? []]
  return { columns, indexColumns, warnings, overruledColumns, blocks, bytes }
}

/** What V8 needs for a text or a number in an array, apart from its characters. */
const cellBytes = 32

/** Puts the columns of one block into one piece of memory. */
class Packer {
  bytes: number
  readonly #rows: number
  /** The texts of a column of words are also its converted cells. */
  readonly #packed = new Map<ColumnCells, KeptCells>()
  #free: Float64Array

  constructor(rows: number, columns: number) {
    this.#rows = rows
    this.bytes = Float64Array.BYTES_PER_ELEMENT * rows * columns
    this.#free = new Float64Array(allocateKept(this.bytes))
  }

  pack(columns: ReadonlyMap<string, ColumnCells>): Map<string, KeptCells> {
    const packOnce = (cells: ColumnCells) => getOrCreate(this.#packed, cells, () => this.#packCells(cells))
    return new Map(Array.from(columns, ([column, cells]) => [column, packOnce(cells)]))
  }

  #packCells(cells: ColumnCells): KeptCells {
    const values = this.#free.subarray(0, this.#rows)
    this.#free = this.#free.subarray(this.#rows)
    if (cells instanceof Float64Array) {
      values.set(cells)
      return { values }
    }
    const positions = new Map<Cell, number>()
    for (let row = 0; row < cells.length; row++) {
      const position = positions.get(cells[row]) ?? positions.size
      if (position === positions.size) positions.set(cells[row], position)
      values[row] = position
    }
    // A part of a string keeps the whole piece of the file alive, and its clone does not.
    const distinct = structuredClone([...positions.keys()])
    for (const cell of distinct)
      this.bytes += cellBytes + (typeof cell === 'number' ? 0 : (cell?.length ?? 0))
    return { values, distinct }
  }
}

export function unpackCells({ values, distinct }: KeptCells): ColumnCells {
  if (distinct === undefined) return values
  const cells = new Array<Cell>(values.length)
  for (let row = 0; row < values.length; row++) cells[row] = distinct[values[row] as number]
  return cells
}
