/** Looks for codes such as -999 in the numeric columns of new data, which a model would take for measurements. */
import { dataError } from '../errors.ts'
import type { Reading } from '../reading.ts'
import type { Moments } from '../shared-facts.ts'
import { numberReader } from '../values/numbers.ts'
import type { Cell } from '../values/table-reader.ts'
import { MissingCodes, nearby } from './missing-codes.ts'

interface SearchedColumn {
  readonly column: string
  readonly place: number
  readonly trained: Moments
  readonly seen: MissingCodes
}

export class CodeSearch {
  readonly #columns: readonly SearchedColumn[]
  readonly #numberIn: (cell: Cell) => number | undefined

  /**
   * @param columns the names of a row's cells
   * @param moments those of the numeric columns in the training data
   */
  constructor(columns: readonly string[], moments: ReadonlyMap<string, Moments>, reading: Reading) {
    this.#numberIn = numberReader(reading)
    this.#columns = columns.flatMap((column, place) => {
      const trained = moments.get(column)
      return trained ? { column, place, trained, seen: new MissingCodes() } : []
    })
  }

  add(rows: readonly (readonly Cell[])[]): void {
    for (const { place, seen } of this.#columns)
      for (const row of rows) {
        const number = this.#numberIn(row[place])
        if (number !== undefined) seen.add(number)
      }
  }

  errorFor(file: string): Error | undefined {
    for (const { column, trained, seen } of this.#columns) {
      const code = seen.foundBeside(trained)
      if (code !== undefined)
        return dataError({ code: 'DATA_MISSING_CODE', file, column, value: `${code}`, nearby: nearby(code) })
    }
    return undefined
  }
}
