/** Summarises this member's table. No message quotes a value, because messages go into the log. */
import { badValueError } from './errors.ts'
import { isTfTensor, type TfTensor } from './tf-engine.ts'
import { withSoundDevice } from './webgpu-device.ts'

/** A tensor with two axes, or a list of rows. */
export type Features = TfTensor | readonly ArrayLike<number | boolean | null | undefined>[]

/** The field `statistics` of `hello`. The daemon's type would make a script's compiler read the declarations of zod. */
export interface ColumnMoments {
  readonly columns: string[]
  readonly mean: number[]
  readonly std: number[]
  readonly count?: number[]
}

/** The result of `commonStatistics` and `loadStatistics`. Each list has one value for each column. */
export interface Statistics {
  /** The median of the members' means. */
  readonly mean: number[]
  /** The standard deviation within and between members, or 1 if that is 0. It is 1e29 if the column has one value at all members, and 1e30 if too few report it. Such a column then has no influence. */
  readonly std: number[]
}

interface Table {
  readonly height: number
  readonly width: number
  at(row: number, column: number): unknown
}

/** medoid refuses more columns and longer names. */
const maxColumns = 10_000
const maxNameLength = 256

/** Members combine their statistics as float32. */
const maxValue = 3.4e38

/** @throws CLIENT_BAD_VALUE */
export async function summariseColumns(features: unknown, names: unknown): Promise<ColumnMoments> {
  const table = isTfTensor(features) ? await tableOfTensor(features) : tableOfRows(features)
  if (table.width === 0 || table.width > maxColumns)
    throw badValueError(`The features have ${table.width} columns`, `Pass 1 to ${maxColumns}`)

  const columns = namesOf(table, names)
  const moments = columns.map((name, column) => momentsOf(valuesIn(table, column, name)))
  return {
    columns,
    mean: moments.map(({ mean }) => mean),
    std: moments.map(({ std }) => std),
    count: moments.map(({ count }) => count),
  }
}

const noTable = (subject: string) =>
  badValueError(
    subject,
    'Pass commonStatistics one row for each sample, with equally many numbers in each row',
  )

async function tableOfTensor(tensor: TfTensor): Promise<Table> {
  const shape: readonly number[] = Reflect.get(tensor, 'shape')
  const [height = 0, width = 0] = shape
  if (shape.length !== 2) throw noTable(`The features have the shape [${shape}]`)

  const values = await withSoundDevice(() => tensor.data())
  return { height, width, at: (row, column) => values[row * width + column] }
}

function tableOfRows(features: unknown): Table {
  const isRow = (row: unknown): row is ArrayLike<unknown> => Array.isArray(row) || ArrayBuffer.isView(row)
  if (!Array.isArray(features) || !features.every(isRow))
    throw noTable('The features are no tensor and no list of lists')

  const rows: readonly ArrayLike<unknown>[] = features
  const width = rows[0]?.length
  if (width === undefined) throw noTable('The features have no rows')
  if (rows.some(({ length }) => length !== width)) throw noTable('The rows of the features differ in length')
  return { height: rows.length, width, at: (row, column) => rows[row]?.[column] }
}

function namesOf({ width }: Table, names: unknown): string[] {
  if (names === undefined) return Array.from({ length: width }, (_, i) => `${i}`)

  const isName = (name: unknown) => typeof name === 'string' && name.length <= maxNameLength
  if (Array.isArray(names) && names.length === width && names.every(isName)) return [...names]
  const remedy = `Pass a list of ${width} names, each of at most ${maxNameLength} characters`
  throw badValueError('The names of the columns do not fit the features', remedy)
}

/** Leaves out missing values. */
function valuesIn({ height, at }: Table, column: number, name: string): number[] {
  const values: number[] = []
  for (let row = 0; row < height; row++) {
    const value = at(row, column) ?? Number.NaN
    // A text is refused, because `Number` would read an empty cell as 0.
    if (typeof value !== 'number' && typeof value !== 'boolean')
      throw badValueError(
        `The column ${name} has a value that is no number`,
        'Convert it, or replace it by NaN',
      )
    if (Math.abs(Number(value)) > maxValue)
      throw badValueError(`The column ${name} has a value that is infinite as float32`, 'Replace it by NaN')
    if (!Number.isNaN(value)) values.push(Number(value))
  }
  return values
}

function momentsOf(values: readonly number[]): { mean: number; std: number; count: number } {
  const count = values.length
  const [first = 0] = values
  // Rounding would give a constant column a tiny deviation.
  if (values.every((value) => value === first)) return { mean: first, std: 0, count }

  const mean = first + values.reduce((sum, value) => sum + (value - first), 0) / count
  const squares = values.reduce((sum, value) => sum + (value - mean) ** 2, 0)
  return { mean, std: Math.sqrt(squares / count), count }
}
