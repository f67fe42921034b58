/**
 * Makes a data set from a table. Numbers are scaled to mean 0 and standard deviation 1. Categories are numbered, in the
 * same way at all members. The table is converted once and kept in memory or in a temporary file, so that training can
 * read its rows in any order.
 */

import type { DataSettings } from '../data-settings.ts'
import { inputBound } from '../declared-facts.ts'
import { dataError } from '../errors.ts'
import { ByteStore, readRows, type StoreOptions } from '../formats/byte-source.ts'
import type { LocalDataOptions } from '../local-data.ts'
import { requireColumns } from '../parts/table-parts.ts'
import { type BatchTensor, type Dataset, type Samples, type TensorSpec, takeRows } from '../samples.ts'
import type { DataSummary, Moments } from '../shared-facts.ts'
import { type CellEncoder, categoryEncoder, numberEncoder } from '../tables/cell-encoders.ts'
import { CodeSearch } from '../tables/code-search.ts'
import { numberReader } from '../values/numbers.ts'
import { spellingOf } from '../values/spelling.ts'
import { type Cell, type TableReader, textColumns, textOf } from '../values/table-reader.ts'
import { classMatcher } from '../values/terms.ts'

/** How each column is encoded. */
export interface TableLayout {
  readonly numbers: readonly (Moments & { readonly column: string })[]
  readonly categories: readonly { readonly column: string; readonly terms: readonly string[] }[]
  /** The column to predict. Absent for new data, whose targets are unknown. */
  readonly target?: Target
  readonly settings: DataSettings
  /** The moments of the numeric columns in the training data, also if they are not scaled. */
  readonly moments: DataSummary['numbers']
}

type Target = { readonly column: string } & (
  | { readonly classes: readonly string[] }
  | { readonly scale: Moments }
)

const unscaled: Moments = { mean: 0, deviation: 1 }

/**
 * Decides how each column becomes numbers for the model. The order of the columns in a member's file does not matter.
 *
 * @param facts the column statistics on which the members have agreed, such as means and categories
 * @throws DATA_BAD_TARGET, DATA_NO_INPUTS
 */
export function tableLayout(settings: DataSettings, facts: DataSummary): TableLayout {
  const { target, predict, inputs, normalise } = settings
  const refuse = (reason: string) => dataError({ code: 'DATA_BAD_TARGET', target, reason })
  const listed = new Set(inputs)
  const isInput = ([column]: readonly [string, unknown]) =>
    column !== target && (listed.size === 0 || listed.has(column))
  const scaleOf = ({ mean, deviation }: Moments) =>
    normalise === 'none' ? unscaled : { mean, deviation: deviation > 0 ? deviation : 1 }
  const numbers = [...facts.numbers]
    .filter(isInput)
    .map(([column, moments]) => ({ column, ...scaleOf(moments) }))
  const categories = [...facts.terms].filter(isInput).map(([column, terms]) => ({ column, terms }))
  if (numbers.length + categories.length === 0) throw dataError({ code: 'DATA_NO_INPUTS', target })
  if (predict === 'class') {
    const classes = settings.classes.length > 0 ? settings.classes : (facts.terms.get(target) ?? [])
    if (classes.length < 2)
      throw refuse(
        `it has ${classes.length} classes that members share; list them under data.classes if their names are public`,
      )
    return { numbers, categories, target: { column: target, classes }, settings, moments: facts.numbers }
  }
  const scale = facts.numbers.get(target)
  if (scale === undefined) throw refuse('it contains no numbers; set data.predict to class')
  return {
    numbers,
    categories,
    target: { column: target, scale: scaleOf(scale) },
    settings,
    moments: facts.numbers,
  }
}

export interface EncodedTable {
  readonly samples: Dataset
  /** The row of each sample, counted from 0. */
  readonly rows: readonly number[]
  /** The lines and values that could not be used, in sentences for the user. */
  readonly warnings: readonly string[]
}

/**
 * Makes a data set from the rows of `table`. The rows are copied, so the data set still works after `table` is closed.
 *
 * A missing number becomes the mean. A missing or unknown category becomes 0; known categories are numbered from 1.
 * Rows without a known target are left out.
 *
 * @throws DATA_COLUMN_MISSING, DATA_UNREADABLE, DATA_TABLE_BAD_ROW, DATA_AMBIGUOUS_NUMBER, DATA_MISSING_CODE,
 *   DATA_NO_SPACE
 */
export async function tableDataset(
  table: TableReader,
  layout: TableLayout,
  options: StoreOptions & Pick<LocalDataOptions, 'refusesCodes'> = {},
): Promise<EncodedTable> {
  const { numbers, categories, target, settings } = layout
  const columns = [...numbers, ...categories, ...(target ? [target] : [])].map(({ column }) => column)
  requireColumns(table, columns)
  // Positions of categories below 2^24 are exact in float32.
  const encoders = [
    ...numbers.map((scale) => numberEncoder(scale.column, scale, settings)),
    ...categories.map(({ column, terms }) => categoryEncoder(column, terms, spellingOf(settings, column))),
  ]
  const bound = inputBound(settings)
  const targetOf = target && targetReader(target, settings)
  const codes = options.refusesCodes ? new CodeSearch(columns, layout.moments, settings) : undefined
  const store = new ByteStore(table.file, options)
  const targets: number[] = []
  const rows: number[] = []
  let position = -1
  for await (const block of table.blocks(columns, textColumns(settings))) {
    codes?.add(block)
    const packed = new Float32Array(block.length * encoders.length)
    let length = 0
    for (const row of block) {
      position += 1
      const value = targetOf?.(row[encoders.length])
      if (value !== undefined) targets.push(value)
      else if (targetOf) continue
      rows.push(position)
      for (let i = 0; i < encoders.length; i++) {
        const input = (encoders[i] as CellEncoder).encode(row[i])
        packed[length++] = i < numbers.length ? Math.max(-bound, Math.min(bound, input)) : input
      }
    }
    await store.append(new Uint8Array(packed.buffer, 0, 4 * length))
  }
  const refusal = codes?.errorFor(table.file)
  if (refusal !== undefined) {
    await store.close()
    throw refusal
  }
  const warnings = [
    ...(position < 0 ? [`${table.file} has no rows.`] : []),
    ...(table.warnings?.() ?? []),
    ...encoders.flatMap((one) => one.warnings(table.file)),
  ]
  return { samples: packedDataset(store, layout, { size: rows.length, targets }), rows, warnings }
}

/** Returns a data set without samples, which shows the inputs and the target that a table with `layout` has. */
export const emptyTableDataset = (layout: TableLayout): Dataset =>
  packedDataset(new ByteStore(''), layout, { size: 0, targets: [] })

function targetReader(target: Target, settings: DataSettings): (cell: Cell) => number | undefined {
  if ('classes' in target) {
    const classOf = classMatcher({ ...settings, classes: [...target.classes] })
    const index = new Map<string | undefined, number>(target.classes.map((name, i) => [name, i]))
    return (cell) => (cell === undefined ? undefined : index.get(classOf(textOf(cell))))
  }
  const { mean, deviation } = target.scale
  const numberIn = numberReader(settings)
  return (cell) => {
    const value = numberIn(cell)
    return value === undefined ? undefined : (value - mean) / deviation
  }
}

function packedDataset(
  store: ByteStore,
  layout: TableLayout,
  { size, targets: values }: { readonly size: number; readonly targets: readonly number[] },
): Dataset {
  const { numbers, categories, target, settings } = layout
  const width = numbers.length + categories.length
  const cardinalities = categories.map(({ terms }) => terms.length + 1)
  const isOneHot = settings.encoding === 'one-hot'
  const oneHotWidth = isOneHot ? cardinalities.reduce((sum, count) => sum + count, 0) : 0
  const numbersSpec: TensorSpec = { name: 'numbers', type: 'float32', shape: [numbers.length + oneHotWidth] }
  const categoriesSpec: TensorSpec = {
    name: 'categories',
    type: 'int32',
    shape: [categories.length],
    cardinalities,
  }
  const inputs = [numbersSpec, ...(isOneHot ? [] : [categoriesSpec])].filter(({ shape }) => shape[0] !== 0)
  const targets = target && targetTensor(target, values)

  /** Converts `size` stored rows to the model's input tensors. A row holds its numbers, then its category indices. */
  const unpack = (packed: Float32Array, size: number): BatchTensor[] => {
    const floatWidth = numbers.length + oneHotWidth
    const floats = new Float32Array(size * floatWidth)
    const positions = new Int32Array(isOneHot ? 0 : size * cardinalities.length)
    for (let row = 0; row < size; row++) {
      const start = row * width
      floats.set(packed.subarray(start, start + numbers.length), row * floatWidth)
      let hot = row * floatWidth + numbers.length
      for (const [i, cardinality] of cardinalities.entries()) {
        const position = packed[start + numbers.length + i] ?? 0
        if (isOneHot) floats[hot + position] = 1
        else positions[row * cardinalities.length + i] = position
        hot += cardinality
      }
    }
    const all: BatchTensor[] = [
      { name: 'numbers', type: 'float32', shape: [size, floatWidth], data: floats },
      { name: 'categories', type: 'int32', shape: [size, cardinalities.length], data: positions },
    ]
    return all.filter(({ name }) => inputs.some((input) => input.name === name))
  }

  return {
    size,
    inputs,
    ...(target &&
      targets && {
        target: {
          name: target.column,
          type: targets.type,
          shape: [],
          ...('classes' in target ? { classes: target.classes } : { scale: target.scale }),
        },
      }),
    async read(indices): Promise<Samples> {
      const bytes = await readRows(store, 4 * width, indices)
      return {
        size: indices.length,
        inputs: unpack(new Float32Array(bytes.buffer), indices.length),
        ...(targets && { target: takeRows(targets, indices) }),
      }
    },
    readTargets: async (indices) => targets && takeRows(targets, indices),
    close: () => store.close(),
  }
}

function targetTensor(target: Target, values: readonly number[]): BatchTensor {
  const common = { name: target.column, shape: [values.length] }
  return 'classes' in target
    ? { ...common, type: 'int32', data: Int32Array.from(values) }
    : { ...common, type: 'float32', data: Float32Array.from(values) }
}
