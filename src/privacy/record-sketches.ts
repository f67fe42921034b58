/** Sketches the records of a data set in several ways, each of which survives other edits. No setting of a swarm affects them. */
import { fingerprintRows, openArrays } from '../data/formats/array-file.ts'
import { fingerprintOf } from '../data/formats/fingerprint.ts'
import { arrayPattern } from '../data/parts/find-files.ts'
import { openTable } from '../data/tables/open-table.ts'
import { plainTablePattern, tablePattern } from '../data/tables/table-formats.ts'
import { parseWrittenNumber } from '../data/values/numbers.ts'
import { type Cell, numberOf } from '../data/values/table-reader.ts'
import { isCodedError } from '../util/coded-error.ts'
import { filesAt } from './content-digests.ts'
import { type RecordSketches, Sketch } from './sketch.ts'

/** A start reads this much at most, however large the data set is. A million cells take about three seconds. */
const [maxFiles, maxBytes, maxCells] = [2 ** 16, 2 ** 30, 2 ** 23]

/** Leaves out the files that cannot be read. */
export async function sketchRecords(dataset: string): Promise<RecordSketches> {
  const sketcher = new Sketcher()
  let files = 0
  for await (const { path, size } of filesAt(dataset)) {
    await sketcher.addFile(path, size).catch((error: unknown) => {
      if (!isCodedError(error)) throw error
    })
    if (++files === maxFiles) break
  }
  return sketcher.finish()
}

class Sketcher {
  readonly #rows = new Sketch()
  readonly #namedRows = new Sketch()
  readonly #measurements = new Sketch()
  readonly #fileSizes = new Sketch()
  #bytes = 0
  #cells = 0

  async addFile(path: string, size: number): Promise<void> {
    this.#fileSizes.add(size)
    if (this.#cells >= maxCells) return
    if (tablePattern.test(path) || plainTablePattern.test(path))
      await this.#addTable(path).catch((error: unknown) => {
        if (!isCodedError(error, 'DATA_WRONG_ENCODING')) throw error
        // A script reads its data itself, in any encoding, and their ledger must still be found.
        return this.#addTable(path, true)
      })
    else if (arrayPattern.test(path) && this.#bytes + size <= maxBytes) {
      this.#bytes += size
      await this.#addArrays(path)
    }
  }

  finish(): RecordSketches {
    return {
      rows: this.#rows.finish(),
      namedRows: this.#namedRows.finish(),
      measurements: this.#measurements.finish(),
      fileSizes: this.#fileSizes.finish(),
    }
  }

  async #addTable(path: string, isLatin1 = false): Promise<void> {
    const table = await openTable(path, { isLatin1 })
    try {
      const columns = table.columns.filter((column) => !table.indexColumns?.includes(column)).sort()
      for await (const block of table.blocks(columns, columns)) {
        for (const row of block) this.#addRow(row)
        this.#cells += block.length * columns.length
        if (this.#cells >= maxCells) return
      }
    } finally {
      await table.close()
    }
  }

  #addRow(row: readonly Cell[]): void {
    const values = row.map(lastingValue).filter((value) => value !== undefined)
    this.#rows.add(fingerprintOf(values.toSorted().join('\0')))
    this.#namedRows.add(fingerprintOf(values.join('\0')))
    const fractions = values.filter((value) => typeof value === 'number' && !Number.isInteger(value))
    // A single number could be a dose or a time, which all sites have.
    if (fractions.length > 1) this.#measurements.add(fingerprintOf(fractions.sort().join()))
  }

  async #addArrays(path: string): Promise<void> {
    const arrays = await openArrays(path)
    try {
      for (const array of arrays) for (const row of await fingerprintRows([array])) this.#rows.add(row)
    } finally {
      for (const array of arrays) await array.close()
    }
  }
}

/** A spreadsheet writes dates in its own way. */
const datePattern = /^(?:\d{1,4}([-./ ])(?:\d{1,2}|\p{L}{3,9})\1\d{1,4}|\p{L}{3,9} \d{1,2}, \d{4})/u

/** Fewer digits than a spreadsheet or a float32 keeps. */
const lastingDigits = 5

/** Returns what remains of a cell when another program saves the table. */
function lastingValue(cell: Cell): string | number | undefined {
  if (cell instanceof Uint8Array) return fingerprintOf(cell)
  const number = numberOf(cell) ?? writtenNumber(`${cell}`)
  if (number !== undefined)
    return Number.isInteger(number) ? number : Number(number.toPrecision(lastingDigits))
  return cell === undefined || datePattern.test(`${cell}`) ? undefined : `${cell}`.toLowerCase()
}

/** The mark in 3,900 counts as a decimal one, as in most measurements. */
const writtenNumber = (text: string): number | undefined =>
  numberOf(parseWrittenNumber(text)?.rewrite(text.includes(',') ? 'comma' : 'point'))
