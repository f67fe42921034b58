/** The interface of readers for tables. Each of the `tableFormats` has one. */

import type { DataSettings, ReaderSettings } from '../data-settings.ts'
import type { StoreOptions } from '../formats/byte-source.ts'
import { firstMissingTexts } from './missing.ts'

/** The value of a cell; undefined if it is missing. */
export type Cell = string | number | Uint8Array | undefined

export interface TableReader {
  readonly file: string
  readonly columns: readonly string[]
  /** The columns that only name or number the rows, such as the index that pandas writes. */
  readonly indexColumns?: readonly string[]
  /**
   * Yields all rows in blocks, from first to last. A row has the cells of `columns`, in the order of `columns`.
   *
   * @param asText the columns whose cells keep their spelling, even if they look like numbers
   */
  blocks(columns: readonly string[], asText?: readonly string[]): AsyncGenerator<Cell[][], void, undefined>
  /** Returns what the reader has skipped or assumed, in sentences for the user. Complete once all rows are read. */
  warnings?(): readonly string[]
  /** With `isolated`: the columns whose other numbers show another decimal mark than the one that was used. */
  overruledColumns?(): readonly string[]
  close(): Promise<void>
}

/** The reader of one file. */
export interface TableFile extends TableReader {
  /** For text files: the character between two cells. */
  readonly separator?: string
  /** For text files and workbooks: where the header and the rows were found, which can depend on the options. */
  readonly layout?: string
}

/** The data settings tell a reader which columns to expect, and decide what a file leaves open. */
export interface TableOptions extends StoreOptions, Partial<ReaderSettings> {
  /** Whether each byte of a text file is a character. That reads any file, but misspells its words. @default false */
  readonly isLatin1?: boolean
}

/** The number of rows that a reader yields at a time. */
export const blockRows = 1024

/** Returns the names of the columns that the settings mention. */
export function expectedColumns({
  target,
  inputs = [],
  categories = [],
  exact = [],
  scales,
  levels,
  group,
}: TableOptions): string[] {
  const declared = Object.keys({ ...scales, ...levels })
  return [...new Set([target, ...inputs, ...categories, ...exact, ...declared, group])].filter(
    (name) => name !== undefined,
  )
}

/** Returns the columns whose cells are names, even if they look like numbers. */
export function textColumns({
  categories,
  exact = [],
  levels = {},
  target,
  predict,
}: DataSettings): string[] {
  return [...categories, ...exact, ...Object.keys(levels), ...(predict === 'class' ? [target] : [])]
}

/** Converts text to a cell as reading 1 does: trimmed, or undefined if it stands for a missing value. */
export function firstCellOf(text: string): string | undefined {
  const trimmed = text.trim()
  return firstMissingTexts.has(trimmed) ? undefined : trimmed
}

const numberPattern = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i

/** Returns the number in a cell; undefined if the cell contains anything else. */
export function numberOf(cell: Cell): number | undefined {
  if (typeof cell === 'number') return cell
  return typeof cell === 'string' && numberPattern.test(cell) ? Number(cell) : undefined
}

/** Returns the text of a cell, as the name of a category. */
export function textOf(cell: Cell): string {
  return typeof cell === 'string' ? cell : String(cell)
}
