/**
 * The tables that this thread has parsed. A member checks its data, summarises them, and trains and measures on them,
 * in several threads. All of these steps share one reading of each file.
 */
import type { Cell } from '../values/table-reader.ts'

/** The cells of one column in one block. Threads share `values`. */
export interface KeptCells {
  /** The numbers, with NaN for a missing value, or else the position of each cell in `distinct`. */
  readonly values: Float64Array
  readonly distinct?: readonly Cell[]
}

export interface KeptBlock {
  readonly rows: number
  /** The columns that have been read with their numbers converted. */
  readonly converted: ReadonlyMap<string, KeptCells>
  /** The columns whose cells have kept their spelling. */
  readonly texts: ReadonlyMap<string, KeptCells>
}

/** What a reader has yielded, as plain data that another thread can receive. */
export interface KeptRows {
  readonly columns: readonly string[]
  readonly indexColumns: readonly string[]
  readonly warnings: readonly string[]
  readonly overruledColumns: readonly string[]
  readonly blocks: readonly KeptBlock[]
  readonly bytes: number
}

export interface KeptTable {
  /** Changes whenever the file does. */
  readonly version: string
  /** Everything that the reader has decided about the file's layout and its cells. */
  readonly decisions: string
  /** The options that are known to lead to `decisions`. */
  readonly options: Set<string>
  /** Undefined if the table is too large or has an error, so that each step must read the file. */
  readonly rows: KeptRows | undefined
}

/** The limit for all tables together. A cell takes eight bytes, and a text more. */
export const maxKeptBytes = 2 ** 28

/** By the path of each file. Empty unless somebody has called `keepTables`. */
export const keptTables = new Map<string, KeptTable>()

let keepers = 0

/**
 * Keeps the tables that are opened, until the result and those of all other calls are disposed of.
 *
 * @param inherited the `keptTables` of another thread
 */
export function keepTables(inherited: ReadonlyMap<string, KeptTable> = new Map()): Disposable {
  keepers += 1
  for (const [file, table] of inherited) keptTables.set(file, table)
  return {
    [Symbol.dispose]() {
      keepers -= 1
      if (keepers === 0) keptTables.clear()
    },
  }
}

/**
 * Returns memory for kept cells. V8 does not count shared memory, and so frees it late. So it is shared only if a caller
 * keeps the tables beyond their opening, and can pass them to another thread.
 */
export const allocateKept = (bytes: number): ArrayBufferLike =>
  keepers > 1 ? new SharedArrayBuffer(bytes) : new ArrayBuffer(bytes)
