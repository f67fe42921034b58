/**
 * Turns the texts of a table into cells, in the same way for every format and command. A missing value becomes
 * undefined, and a number gets a decimal point and loses its thousands marks. Where a block has only plain numbers in a
 * column, they become numbers.
 */
import { dataError } from '../errors.ts'
import { type ColumnCells, columnsOfRows, plainNumbersOf, rowsOfColumns } from './column-blocks.ts'
import { isMissingText, isPlaceholder, missingTexts } from './missing.ts'
import { type DecimalMark, parseWrittenNumber } from './numbers.ts'
import type { Cell, TableFile, TableOptions, TableReader } from './table-reader.ts'

/** Numbers that need no rewriting, and that mean the same with either decimal mark. */
const plainNumber = /^-?(?:\d+(?:\.(?:\d{1,2}|\d{4,}))?|0\.\d+)$/

const withThreeDecimals = /^-?\d+\.\d{3}$/

/** The evidence of a column on its decimal mark. */
interface Evidence {
  readonly marks: Set<DecimalMark>
  integers: number
  numbers: number
  texts: number
  /** Whether a number has a decimal mark. 1.234.567 has none, and may as well be an id or an address. */
  hasFraction: boolean
}

const noEvidence = (): Evidence => ({
  marks: new Set(),
  integers: 0,
  numbers: 0,
  texts: 0,
  hasFraction: false,
})

function addEvidence(evidence: Evidence, cell: Cell): void {
  if (typeof cell !== 'string' || missingTexts.has(cell) || isPlaceholder(cell)) return
  const number = parseWrittenNumber(cell)
  evidence[number === undefined ? 'texts' : 'numbers'] += 1
  if (number === undefined || number.mark === 'either') return
  if (number.mark === undefined) evidence.integers += 1
  else {
    evidence.marks.add(number.mark)
    evidence.hasFraction ||= cell.includes(number.mark === 'comma' ? ',' : '.')
  }
}

/** Reads the file until a block proves a mark. Columns that are mostly text prove nothing. */
async function evidenceOfFile(table: TableFile): Promise<ReadonlyMap<string, Evidence>> {
  const found = table.columns.map((column) => [column, noEvidence()] as const)
  const numeric = () => found.filter(([, { numbers, texts }]) => numbers >= texts)
  for await (const block of table.blocks(table.columns)) {
    for (const row of block) for (const [i, [, evidence]] of found.entries()) addEvidence(evidence, row[i])
    if (numeric().some(([, { marks }]) => marks.size > 0)) break
  }
  return new Map(numeric())
}

const onlyMark = (marks: ReadonlySet<DecimalMark>) => (marks.size === 1 ? [...marks][0] : undefined)

/**
 * Returns a function that decides the decimal mark of a number such as 3.900. The other numbers of its column decide,
 * then those of its file, then the setting, then the separator.
 */
function markDecider(table: TableFile, { decimal }: TableOptions) {
  let scan: ReturnType<typeof evidenceOfFile> | undefined
  return async (column: string, value: string, nearby: readonly Cell[]): Promise<DecimalMark> => {
    const near = noEvidence()
    for (const cell of nearby) addEvidence(near, cell)
    const nearMark = onlyMark(near.marks)
    if (nearMark !== undefined) return nearMark
    scan ??= evidenceOfFile(table)
    const columns = await scan
    const own = columns.get(column) ?? near
    if (own.numbers < own.texts) return 'point'
    const ownMark = onlyMark(own.marks)
    if (ownMark !== undefined) return ownMark
    const { file, separator } = table
    const hasPoint = value.includes('.')
    const isOrdinary = separator === ',' && hasPoint
    const others = [...columns.values()].filter(({ hasFraction }) => hasFraction || !isOrdinary)
    const all = new Set(others.flatMap(({ marks }) => [...marks]))
    const proven = onlyMark(all)
    // In an ordinary CSV file, "1,2" in another column can be a list. That is too little to multiply 1.025 by 1,000.
    if (proven === 'comma' && isOrdinary && own.integers === 0) {
      if (decimal !== undefined) return decimal
      throw dataError({ code: 'DATA_AMBIGUOUS_NUMBER', file, column, value })
    }
    if (proven !== undefined) return proven
    // A swarm's setting must not change the ordinary CSV files of its other members.
    if (isOrdinary) return 'point'
    if (decimal !== undefined) return decimal
    const hasFixedDecimals = hasPoint && own.integers === 0 && separator !== ';'
    if (all.size === 0 && (separator === ',' || hasFixedDecimals)) return 'point'
    throw dataError({ code: 'DATA_AMBIGUOUS_NUMBER', file, column, value })
  }
}

export interface ColumnBlock {
  readonly rows: number
  /** @throws DATA_AMBIGUOUS_NUMBER */
  cellsOf(column: string): Promise<ColumnCells>
  /** Returns the cells with their spelling, even if they look like numbers. */
  textsOf(column: string): readonly Cell[]
}

export interface ValueTable extends TableFile {
  /** Readers of one file yield the same cells if this text is the same. */
  readonly decisions: string
  /** Like `blocks`, but converts each column on request. */
  columnBlocks(columns: readonly string[]): AsyncGenerator<ColumnBlock, void, undefined>
}

export const isValueTable = (table: TableReader): table is ValueTable => 'columnBlocks' in table

/**
 * Returns `table` with its texts turned into cells. Its `blocks` throws DATA_AMBIGUOUS_NUMBER.
 *
 * @param table yields trimmed texts, and undefined for an empty cell
 */
export function withCellValues(table: TableFile, options: TableOptions): ValueTable {
  const decide = markDecider(table, options)
  const marks = new Map<string, DecimalMark>()
  const { target, classes = [], merge = {}, isolated, decimal } = options
  const overruled = new Set<string>()
  const missingClasses = [...classes, ...Object.values(merge).flat()].filter(isMissingText)

  /** With `isolated`, the setting decides. Without it, the number's own mark is a decimal mark, or it is refused. */
  const ownMark = (column: string, value: string): DecimalMark => {
    const written = value.includes(',') ? 'comma' : 'point'
    const mark = decimal === undefined || (table.separator === ',' && written === 'point') ? written : decimal
    if (mark === marks.get(column)) return mark
    if (decimal === undefined)
      throw dataError({ code: 'DATA_AMBIGUOUS_NUMBER', file: table.file, column, value })
    overruled.add(column)
    return mark
  }

  const withoutMissing = (cells: readonly Cell[], column: string) => {
    const listed: readonly Cell[] = column === target ? missingClasses : []
    const isMissing = (cell: Cell) => isMissingText(cell) && !listed.includes(cell)
    return cells.some(isMissing) ? cells.map((cell) => (isMissing(cell) ? undefined : cell)) : cells
  }

  /** Returns `texts` itself if no cell changes. */
  const rewrite = async (texts: readonly Cell[], column: string) => {
    const words = new Set<string>()
    let cells: Cell[] | undefined
    for (let row = 0; row < texts.length; row++) {
      const text = texts[row]
      if (typeof text !== 'string' || words.has(text) || plainNumber.test(text)) continue
      if (!isolated && marks.get(column) === 'point' && withThreeDecimals.test(text)) continue
      const number = parseWrittenNumber(text)
      if (number === undefined) {
        words.add(text)
        continue
      }
      if (number.mark === 'either' && !marks.has(column)) marks.set(column, await decide(column, text, texts))
      const mark = isolated && number.mark === 'either' ? ownMark(column, text) : marks.get(column)
      cells ??= [...texts]
      cells[row] = number.rewrite(mark ?? 'point')
    }
    return cells ?? texts
  }

  async function* columnBlocks(columns: readonly string[]): AsyncGenerator<ColumnBlock, void, undefined> {
    const places = new Map(columns.map((column, place) => [column, place]))
    const isOverruled = isolated && decimal === 'comma' && table.separator !== ','
    for await (const block of table.blocks(columns)) {
      const written = columnsOfRows(block, columns.length)
      const writtenIn = (column: string) => written[places.get(column) ?? -1] ?? []
      const textsOf = (column: string) => withoutMissing(writtenIn(column), column)
      const cellsOf = async (column: string) => {
        if (column === target && missingClasses.length > 0) return rewrite(textsOf(column), column)
        const numbers = plainNumbersOf(writtenIn(column), marks.get(column) === 'point' && !isOverruled)
        if (numbers !== undefined) return numbers
        const cells = await rewrite(textsOf(column), column)
        return plainNumbersOf(cells, true) ?? cells
      }
      yield { rows: block.length, cellsOf, textsOf }
    }
  }

  const { columns, separator, layout } = table
  return {
    ...table,
    decisions: JSON.stringify({ columns, separator, layout, target, missingClasses, isolated, decimal }),
    columnBlocks,
    async *blocks(wanted, asText = []) {
      const named = new Set(asText)
      for await (const { rows, cellsOf, textsOf } of columnBlocks(wanted)) {
        const cells: ColumnCells[] = []
        for (const column of wanted) cells.push(named.has(column) ? textsOf(column) : await cellsOf(column))
        yield rowsOfColumns(cells, rows)
      }
    },
    overruledColumns: () => [...overruled],
  }
}
